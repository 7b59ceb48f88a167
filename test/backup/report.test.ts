import assert from "node:assert/strict";
import { test } from "node:test";
import { BackupError, type JobReport, parseJobReport } from "../../src/backup/index.ts";
import {
  encodeReport,
  encodeWithFacts,
  failureReport,
  messageField,
  reportBytesMax,
  reportedMessage,
  warningField,
} from "../../src/backup/report.ts";
import {
  type Choice,
  joined,
  option,
  parseWording,
  say,
  Wording,
  wordingOf,
} from "../../src/backup/wording.ts";
import { quoinVersion } from "../../src/lib/version.ts";
import { madeManifest } from "./made-manifest.ts";

const report = (message: string): JobReport => ({
  outcome: "Failed",
  reason: "SnapshotFailed",
  message,
  seconds: { total: 1.5 },
});

test("encodeReport() keeps a report within what Kubernetes keeps, and it can be read back", () => {
  for (const message of ["short", "x".repeat(9000), "ü€😀".repeat(2000), '\\"\n'.repeat(3000)]) {
    const text = encodeReport(report(message));
    assert.ok(Buffer.byteLength(text) <= reportBytesMax, `${Buffer.byteLength(text)} bytes`);
    const back = parseJobReport(text);
    const blank = { message: "", features: [] };
    assert.deepEqual({ ...back, ...blank }, { ...report(""), version: quoinVersion, ...blank });
    const start = back?.message.replace(/\.\.\.$/, "") ?? "?";
    assert.ok(message.startsWith(start), "the message is the beginning of what was said");
    assert.ok(message.length < 1000 || start.length > 500, "no more is cut than must be");
  }
});

test("a report lists the feature without which the operator of 0.16 starts a side unclaimed", () => {
  const { features } = JSON.parse(encodeReport(report(""))) as { features: string[] };
  assert.ok(features.includes("turns"));
});

test("parseJobReport() takes nothing but a report", () => {
  for (const text of ["", "Killed", "{}", "[]", "null", '{"outcome":"Succeeded"}', '"x"']) {
    assert.equal(parseJobReport(text), undefined, text);
  }
});

test("failureReport() names the reason of failures it knows", () => {
  const known = failureReport(new BackupError("BucketMissing", "no bucket"), { total: 1 });
  assert.deepEqual([known.outcome, known.reason], ["Failed", "BucketMissing"]);
  assert.equal(failureReport(new TypeError("a bug"), {}).reason, "Unexpected");
});

test("a report that is too long keeps the sizes of its backup", () => {
  const sizes = { sequence: 1, liveBytes: 2, quotaBytes: 3 };
  const manifest = madeManifest("2026-01-01T00:00:00Z", { origin: { ...sizes, parents: ["p"] } });
  const text = encodeReport({ ...report("x".repeat(reportBytesMax)), manifest });
  assert.ok(Buffer.byteLength(text) <= reportBytesMax);
  assert.deepEqual(parseJobReport(text)?.manifest?.origin, sizes);
});

const choice = (value: string, loses?: string): Choice => ({
  text: [`For ${"ü".repeat(200)}`],
  set: { option: "history", value },
  ...(loses && { loses }),
});

test("a report that must shrink keeps each choice whole, and the safe ones longest", () => {
  const choices = [choice("x", "all"), choice("a"), choice("y", "some"), choice("b")];
  const safeFirst = [choices[1], choices[3], choices[0], choices[2]];
  const counts = new Set<number>();
  for (let taken = 0; taken < reportBytesMax; taken += 97) {
    const facts = [{ option: "key", value: "k" }, '😀"'.repeat(taken), { option: "cluster" }];
    // The URI is never cut, so it leaves ever less room.
    const sent = {
      ...report(""),
      ...messageField(new Wording(facts, choices)),
      uri: "u".repeat(taken),
    };
    if (Buffer.byteLength(encodeReport(sent)) > reportBytesMax) break;
    const text = encodeWithFacts(sent);
    assert.ok(Buffer.byteLength(text) <= reportBytesMax, `${Buffer.byteLength(text)} bytes`);
    const back = parseJobReport(text) ?? assert.fail(text);
    const kept = wordingOf(reportedMessage(back)).choices;
    assert.deepEqual(kept, safeFirst.slice(0, kept.length));
    counts.add(kept.length);
    if (back.message.includes("--history=x")) assert.match(back.message, /=b.*loss of all/);
  }
  assert.deepEqual([...counts].sort(), [0, 1, 2, 3, 4]);
});

test("the facts cost no part of the manifest, and stdout has none of them", () => {
  const ancestors = Array.from({ length: 16 }, (_, at) => `${at}`.padEnd(60, "a"));
  const warning = joined(ancestors.map((it) => say`Or ${option("lineage", it)}.`));
  const sent = {
    ...report(""),
    ...messageField(warning),
    ...warningField([warning]),
    manifest: { ...madeManifest(0), ancestors },
  };
  const [plain, whole] = [encodeReport(sent), encodeWithFacts(sent)].map(parseJobReport);
  assert.deepEqual([plain?.facts, plain?.warningFacts], [undefined, undefined]);
  assert.deepEqual(whole?.manifest, plain?.manifest);
  assert.deepEqual(whole?.warningFacts?.[1], { option: "lineage", value: ancestors[0] });
});

test("a warning is not cut for the facts of the message, which do not repeat it", () => {
  const warning = "w".repeat(600);
  const long = say`${"m".repeat(5000)} ${option("history", "h1")}`;
  const back = parseJobReport(encodeWithFacts({ ...report(""), ...messageField(long), warning }));
  assert.equal(back?.warning, warning);
  assert.ok(back.facts);
});

test("parseJobReport() refuses a warning that is no text", () => {
  for (const warning of [5, {}, ["a"]])
    assert.equal(parseJobReport(JSON.stringify({ ...report(""), warning })), undefined);
});

test("parseWording() bounds what a pod has sent, and refuses all of it for one malformed choice", () => {
  const many = [choice("x", "all"), ...Array.from({ length: 50 }, (_, at) => choice(`${at}`))];
  const parsed = parseWording(Array(10_000).fill("a"), many) ?? assert.fail();
  assert.deepEqual(parsed.choices, many.slice(1, 9));
  assert.ok(parsed.facts.join("").length < 4100);
  for (const bad of [
    null,
    { text: "a" },
    { ...choice("a"), loses: true },
    { text: [], loses: "all" },
    { text: [], set: { option: "key" } },
    choice("a".repeat(2000)),
  ])
    assert.equal(parseWording([], [choice("x", "all"), bad]), undefined, JSON.stringify(bad));
});

test("a full report gives up its texts before the used names of restores, and then the last names", () => {
  const usedRestores = Array.from({ length: 100 }, (_, at) => `${100_000_000 + at}`).join(",");
  const namesWith = (recipientCount: number): string => {
    const recipients = Array.from({ length: recipientCount }, () => "k".repeat(62));
    const ancestors = Array.from({ length: 16 }, (_, at) => `${at}`.padEnd(32, "a"));
    const origin = { sequence: 1, usedRestores };
    const manifest = madeManifest(0, { ancestors, origin, encryption: { recipients } });
    const text = encodeWithFacts({
      ...report("m".repeat(5000)),
      warning: "w".repeat(5000),
      manifest,
    });
    assert.ok(Buffer.byteLength(text) <= reportBytesMax);
    return parseJobReport(text)?.manifest?.origin?.usedRestores ?? "";
  };
  assert.equal(namesWith(8), usedRestores);
  const fewer = namesWith(25);
  assert.ok(fewer.length > 0 && usedRestores.startsWith(`${fewer},`));
});
