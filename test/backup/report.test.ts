import assert from "node:assert/strict";
import { test } from "node:test";
import { BackupError, type JobReport, parseJobReport } from "../../src/backup/index.ts";
import { encodeReport, failureReport, reportBytesMax } from "../../src/backup/report.ts";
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
