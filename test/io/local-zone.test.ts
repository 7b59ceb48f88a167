import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { localZone } from "../../src/io/index.ts";
import { type LocalZone, parseTime } from "../../src/lib/text/moment.ts";

const text = "2025-07-26 14:05";
const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-zones-"));
after(() => folder.remove());

function assertMeans(zone: LocalZone, utc: string, given = text): void {
  const found = parseTime(given, zone, "");
  assert.equal(typeof found === "string" ? found : found.ms, Date.parse(`2025-07-26T${utc}Z`));
}

function assertRefused(zone: LocalZone, cause: string): void {
  const problem = String(parseTime(text, zone, ""));
  assert.ok(problem.includes(cause) && problem.includes("set TZ"), problem);
  assertMeans(zone, "05:05", `${text}+09:00`);
}

/** Only the last line of a zone's file is read, so the test needs no tzdata. */
function writeZone(name: string, rule: string): string {
  const path = join(folder.path, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `TZif2\n${rule}\n`);
  return path;
}

function linkTo(target: string): string {
  symlinkSync(target, `${target}.link`);
  return `${target}.link`;
}

test("TZ names the zone of a local time", () => {
  const times = { UTC: "14:05", "Asia/Kolkata": "08:35", "Etc/GMT+3": "17:05", CET: "12:05" };
  for (const [TZ, utc] of Object.entries(times)) assertMeans(localZone({ TZ }), utc);
});

test("any other TZ refuses a local time, and only that", () => {
  const rules = ["JST-9", "GMT+3", "CET-1CEST,M3.5.0,M10.5.0/3"];
  const files = [":Asia/Tokyo", ":/etc/localtime"];
  for (const TZ of ["", ...rules, ...files, "IST", "+03:00", "Asia/tokyo", "Nowhere/X"])
    assertRefused(localZone({ TZ }), `TZ="${TZ}"`);
});

test("without TZ, the link /etc/localtime names the zone", () => {
  assertMeans(localZone({}, linkTo(writeZone("zoneinfo/Asia/Tokyo", "JST-9"))), "05:05");
});

test("without TZ, a machine without /etc/localtime or with a copy of UTC is in UTC", () => {
  assertMeans(localZone({}, join(folder.path, "absent")), "14:05");
  assertMeans(localZone({}, writeZone("utc", "UTC0")), "14:05");
});

test("without TZ, a copy of another zone refuses a local time, also if it is mounted over UTC", () => {
  const copy = writeZone("shanghai", "CST-8");
  const mounted = linkTo(writeZone("zoneinfo/Etc/UTC", "JST-9"));
  for (const file of [copy, mounted]) assertRefused(localZone({}, file), file);
});
