// Tests what `kubectl quoin status` puts first, and what it leaves to `-o wide`.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ArchiverStatus } from "../../src/backup/index.ts";
import { buildArchiver } from "../../src/operator/backup/objects/archiver.ts";
import { buildCronJob } from "../../src/operator/backup/objects/cron-job.ts";
import type {
  EtcdBackupSchedule,
  EtcdCluster,
  EtcdRestore,
} from "../../src/operator/types/index.ts";
import type { ClusterView } from "../../src/plugin/status/backups.ts";
import { describeCluster } from "../../src/plugin/status/describe.ts";
import { problemReasons } from "../../src/plugin/status/problems.ts";
import { ago, backup, nowMs, observedSchedule, schedule } from "../operator/backup/records.ts";
import { sides } from "../operator/pair/bucket.ts";
import { started } from "../operator/pair/steps.ts";
import { formed } from "../operator/retire/rig.ts";
import { planSchedule } from "../operator/status/checked-plans.ts";

const archiving: ArchiverStatus = {
  state: "Archiving",
  history: "h1",
  firstRestorableTime: ago(9),
  lastRestorableTime: ago(0),
  completeTime: ago(0),
  lastRevision: 7,
  verifiedBaseTime: ago(1),
};

/** A continuous schedule, with the status that the operator gives it for this report. */
function scheduleOf(cluster: EtcdCluster, status?: ArchiverStatus): EtcdBackupSchedule {
  const order = { schedule: schedule({ continuous: {} }), cluster, defaultImage: "quoin:dev" };
  const running = status && {
    cronJob: buildCronJob(order.schedule, cluster, order.defaultImage),
    archiver: { deployment: buildArchiver(order), pod: { isReportDue: true, status } },
  };
  const planned = planSchedule(observedSchedule({ ...order, ...running }));
  return { ...order.schedule, status: planned.status };
}

function shown(
  cluster: EtcdCluster,
  report?: ArchiverStatus,
  more: Partial<ClusterView> = {},
): string[] {
  const view = {
    cluster,
    schedules: [scheduleOf(cluster, report)],
    backups: [],
    restores: [],
    ...more,
  };
  const text = describeCluster(view, nowMs);
  return text.trimEnd().split("\n");
}

const withStatus = (cluster: EtcdCluster, status: EtcdCluster["status"]): EtcdCluster => ({
  ...cluster,
  status: { ...cluster.status, ...status },
});

test("a healthy side of a pair with five members, TLS, backups and a past restore fits on 20 lines", async () => {
  const { cluster } = (await started(5)).site(sides[0]);
  const full = withStatus(cluster, {
    tls: { client: "Operator", peer: "Operator" },
    quota: { usedBytes: 1, limitBytes: 100, usedPercent: 1 },
    afterLoss: { outcome: "Newest", message: "the cluster would restore its newest state" },
    services: [{ name: "a-client", url: "https://a:2379" }],
  });
  const backups = [1, 2, 3, 4, 5, 6].map((it) =>
    backup({}, { phase: "Succeeded" }, { name: `b${it}`, creationTimestamp: ago(it) }),
  );
  const restores = [
    { metadata: { name: "r" }, spec: {}, status: { phase: "Completed" } } as EtcdRestore,
  ];
  const gaps = [{ from: ago(5), to: ago(4), cause: "Replaced" }] as const;
  const lines = shown(full, { ...archiving, gaps }, { backups, restores });
  assert.ok(lines.length <= 20, lines.join("\n"));
  assert.match(lines[1] ?? "", /^ {2}Healthy /);
  assert.equal(lines.filter((it) => /leader|voter/.test(it)).length, 5);
});

test("a healthy standby shows nothing that is False, and no runbook", async () => {
  const { cluster } = (await started()).site(sides[1]);
  const lines = shown(cluster);
  assert.match(lines[1] ?? "", /^ {2}Healthy /);
  assert.doesNotMatch(lines.join("\n"), /False|NotReady|Doing|runbooks|0 of|no backup|Restorable/);
});

test("a failing archiver comes first, also before a warning of the cluster", () => {
  const warning = { reason: "CertificateExpires", severity: "Warning", message: "soon" } as const;
  const failing = { ...archiving, state: "Failing", problem: "AccessDenied" } as const;
  const { cluster } = formed();
  for (const each of [cluster, withStatus(cluster, { problems: [warning] })]) {
    const lines = shown(each, failing);
    assert.match(lines[1] ?? "", /^ {2}ERROR +ArchiverFailing in schedule nightly/);
    assert.doesNotMatch(lines.join("\n"), /nothing is wrong|Healthy/);
  }
  const critical = withStatus(cluster, { problems: [{ ...warning, severity: "Critical" }] });
  assert.equal(
    problemReasons(critical, [scheduleOf(critical, failing)]),
    "CertificateExpires,nightly:ArchiverFailing",
  );
});

test("what the archive's alerts report is a problem, although the conditions are True", () => {
  const { cluster } = formed();
  const sentence = "The storage refuses to delete a segment that has left the window.";
  const gapOf = (cause: "Missing" | "EncryptionChanged") => ({
    gaps: [{ from: ago(5), to: ago(4), cause }],
  });
  for (const [report, first] of [
    [{ proofProblem: "HashKV differs" }, /ERROR +ProofFailed/],
    [{ upkeepProblem: Array(15).fill(sentence).join(" ") }, /WARNING +ArchiveUpkeep/],
    [gapOf("Missing"), /WARNING +ArchiveGap/],
    [gapOf("EncryptionChanged"), /Healthy/],
  ] as const) {
    const lines = shown(cluster, { ...archiving, ...report });
    assert.match(lines[1] ?? "", first);
    assert.deepEqual(
      lines.filter((it) => it.length > 140),
      [],
    );
  }
});

test("after a restore, the archiver's warning about the earlier data counts only if it lasts", () => {
  const { cluster } = formed();
  const warning = { hasRestoreProblem: true, upkeepProblem: "Restore the earlier data." };
  const isShown = (restoredHoursAgo: number, completeHoursAgo: number): boolean => {
    const token = cluster.status?.clusterToken ?? "";
    const dataOrigin = { token, kind: "Archive", time: ago(restoredHoursAgo) } as const;
    const report = { ...archiving, ...warning, completeTime: ago(completeHoursAgo) };
    return shown(withStatus(cluster, { dataOrigin }), report)
      .join()
      .includes(warning.upkeepProblem);
  };
  assert.deepEqual(
    [isShown(0.005, 0.01), isShown(0.005, 0), isShown(0.2, 0.3)],
    [false, true, true],
  );
});

test("a restore that needs a person is not in progress, and its new schedule is no problem", () => {
  const condition = { observedGeneration: 1, lastTransitionTime: ago(0), message: "m" };
  const restoring = (status: "True" | "False"): string => {
    const cluster = {
      ...formed().cluster,
      status: {
        conditions: [{ ...condition, type: "Progressing", status, reason: "Restoring" }],
        transition: { kind: "Restore", phase: "Restoring", phases: [] },
      },
    } as unknown as EtcdCluster;
    return shown(cluster).join("\n");
  };
  assert.match(restoring("True"), /RESTORE IN PROGRESS/);
  assert.doesNotMatch(restoring("False"), /IN PROGRESS|no backup|nothing yet|runbooks/);
});
