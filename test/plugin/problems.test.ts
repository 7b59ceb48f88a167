// Tests which problems `kubectl quoin status` shows, and which backups it counts as verified.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { EtcdBackupSchedule } from "../../src/operator/types/index.ts";
import { lastVerified } from "../../src/plugin/status/backups.ts";
import { describeCluster } from "../../src/plugin/status/describe.ts";
import { problemReasons } from "../../src/plugin/status/problems.ts";
import { ago, cluster, nowMs, schedule } from "../operator/backup/records.ts";

/** Each text is a type, a status and a reason. */
const having = (...texts: string[]): object => ({
  conditions: texts.map((text) => {
    const [type, status, reason] = text.split(" ");
    return { type, status, reason, message: "" };
  }),
});

test("all problems of a cluster are shown, each once", () => {
  const degraded = having("Degraded True Alarm");
  const problems = [
    { reason: "Alarm", severity: "Critical", message: "full" },
    { reason: "CertificateExpires", severity: "Warning", message: "soon" },
  ] as const;
  const described = (status: object): string =>
    describeCluster({ cluster: cluster(status), schedules: [], backups: [], restores: [] }, nowMs);
  assert.equal(problemReasons(cluster({ ...degraded, problems }), []), "Alarm,CertificateExpires");
  assert.match(
    described({ ...degraded, problems }),
    /CRITICAL +Alarm: full\n.*alarm.md\n +WARNING +CertificateExpires: soon\n.*expires.md/,
  );
  const conditions = [{ type: "Degraded", status: "True", reason: "Alarm", message: "full" }];
  assert.equal(described({ conditions, problems }).match(/: full\n/g)?.length, 1);
});

test("the list names a stopped archive once, also with an older operator, and not the archive of a cluster at rest", () => {
  const listed = (...texts: string[]) =>
    problemReasons(cluster(), [schedule({}, having(...texts))]);
  for (const ready of ["BackupReady True UpToDate", "BackupReady False ArchiverStuck"])
    assert.equal(listed(ready, "Archiving False ArchiverStuck"), "nightly:ArchiverStuck");
  assert.equal(listed("Archiving False Hibernated"), undefined);
});

test("an archive's verified base counts as a verified backup, unless a check has found damage", () => {
  const archived = (more: object): EtcdBackupSchedule[] => [
    schedule({}, { archive: { verifiedBaseTime: ago(1) }, ...more }),
  ];
  assert.equal(lastVerified([], archived({})), ago(1));
  assert.equal(lastVerified([], archived({ reverify: { damaged: 1 } })), undefined);
});
