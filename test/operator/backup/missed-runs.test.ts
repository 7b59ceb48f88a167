// Tests that a schedule without rpoSeconds reports a CronJob that has stopped.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildCronJob } from "../../../src/operator/backup/objects/cron-job.ts";
import type { ObservedSchedule } from "../../../src/operator/backup/observe/observe.ts";
import { areTwoRunsDue } from "../../../src/operator/backup/plan/cron.ts";
import { conditionOf, type EtcdBackupScheduleSpec } from "../../../src/operator/types/index.ts";
import { planSchedule } from "../status/checked-plans.ts";
import { ago, backup, cluster, done, nowMs, observedSchedule, schedule } from "./records.ts";

const hourMs = 3_600_000;

test("areTwoRunsDue() reads a schedule as Kubernetes does", () => {
  // This is a Friday.
  const afterMs = Date.parse("2026-01-02T03:10:00Z");
  for (const [times, timeZone, expected] of [
    ["0 3 * * *", "Etc/UTC", "2026-01-04T03:00"],
    ["0 3 * * *", "America/New_York", "2026-01-03T08:00"],
    ["0 3 * * mon-FRI", "Etc/UTC", "2026-01-06T03:00"],
    ["@monthly", "Etc/UTC", "2026-03-01T00:00"],
    ["@midnight", "Etc/UTC", "2026-01-04T00:00"],
    ["@every 1h30m", undefined, "2026-01-02T06:10"],
    ["@hourly", undefined, "2026-01-02T05:00"],
    ["20/15 * * * ?", "Etc/UTC", "2026-01-02T03:35"],
    ["*/90 * * * *", "Etc/UTC", "2026-01-02T05:00"],
    ["0 */24 * * *", "Etc/UTC", "2026-01-04T00:00"],
    [" +05,, 03 * * * ", "Etc/UTC", "2026-01-04T03:05"],
    ["0 0 * * 5/2", "Etc/UTC", "2026-01-16T00:00"],
    ["0 0 1 feb/3 *", "Etc/UTC", "2026-05-01T00:00"],
    ["0 0 3 * 1", "Etc/UTC", "2026-01-05T00:00"],
    ["0 0 */1 * 1", "Etc/UTC", "2026-01-12T00:00"],
    ["0 0 */10 * 1", "Etc/UTC", "2026-01-11T00:00"],
  ] as const) {
    const dueAt = (ms: number) => areTwoRunsDue({ schedule: times, timeZone }, afterMs, ms);
    const secondMs = Date.parse(`${expected}Z`);
    assert.deepEqual([dueAt(secondMs - 1), dueAt(secondMs)], [false, true], times);
  }
  for (const never of ["0 0 30 2 *", "nonsense", "@every day"])
    assert.equal(areTwoRunsDue({ schedule: never }, afterMs, afterMs + 99_999 * hourMs), false);
});

test("without timeZone, a run is due only once it is due in every zone", () => {
  const times = "0 3,4 * * *";
  const untilMs = nowMs + 5 * hourMs;
  assert.equal(areTwoRunsDue({ schedule: times, timeZone: "Etc/UTC" }, nowMs, untilMs), true);
  assert.equal(areTwoRunsDue({ schedule: times }, nowMs, untilMs), false);
  assert.equal(areTwoRunsDue({ schedule: times }, nowMs, nowMs + 24 * hourMs), true);
});

/** A schedule whose last backup began so many hours ago. */
function silentFor(hours: number, spec: Partial<EtcdBackupScheduleSpec> = {}): ObservedSchedule {
  const nightly = schedule(spec, { cronJob: "nightly-backup" });
  const cronJob = buildCronJob(nightly, cluster(), "quoin:dev");
  const backups = [done("night", hours, "verified")];
  return observedSchedule({ schedule: nightly, cronJob, backups });
}

const readinessOf = (observed: ObservedSchedule) =>
  conditionOf({ ...observed.schedule, status: planSchedule(observed).status }, "BackupReady");

const reasonOf = (observed: ObservedSchedule): string | undefined => readinessOf(observed)?.reason;

/** Writes the status, and applies the CronJob. */
function reconciled(observed: ObservedSchedule): ObservedSchedule {
  const { status, step } = planSchedule(observed);
  const next = { ...observed, schedule: { ...observed.schedule, status } };
  if (step?.kind !== "apply") return next;
  return { ...next, cronJob: buildCronJob(next.schedule, cluster(), "quoin:dev") };
}

const edited = (
  old: ObservedSchedule,
  spec: Partial<EtcdBackupScheduleSpec>,
): ObservedSchedule => ({
  ...old,
  schedule: {
    ...old.schedule,
    metadata: { ...old.schedule.metadata, generation: 2 },
    spec: { ...old.schedule.spec, ...spec },
  },
});

test("BackupReady is False after two missed runs, unless rpoSeconds sets the limit", () => {
  assert.equal(reasonOf(silentFor(45)), "UpToDate");
  assert.equal(reasonOf(silentFor(69)), "RunsMissed");
  assert.equal(readinessOf(silentFor(90 * 24))?.status, "False");
  assert.equal(reasonOf(silentFor(69, { rpoSeconds: 100 * 3600 })), "UpToDate");
  assert.equal(reasonOf(silentFor(45 * 24, { schedule: "@monthly" })), "RunsMissed");
  assert.equal(reasonOf(silentFor(30 * 24, { schedule: "@monthly" })), "UpToDate");
});

test("a run that is in progress, or that the operator has not seen, is not missed", () => {
  const silent = silentFor(100);
  const withStatus = (status: object) =>
    ({ ...silent, cronJob: { ...silent.cronJob, status } }) as ObservedSchedule;
  const running = backup({}, { phase: "Running", startTime: ago(60) });
  for (const observed of [
    withStatus({ lastScheduleTime: ago(21) }),
    withStatus({ lastScheduleTime: ago(69), active: [{ name: "slow" }] }),
    { ...silent, jobs: [{ name: "new", uid: "j", adopted: false }] },
    { ...silent, backups: [...silent.backups, running] },
  ])
    assert.equal(reasonOf(observed), "UpToDate");
});

test("runs count from an edit of the timing, and from a resumption", () => {
  for (const [before, after] of [
    [{ schedule: "@monthly" }, { schedule: "@daily" }],
    [{ suspend: true }, { suspend: false }],
  ] as const) {
    const old = reconciled({ ...silentFor(500, before), nowMs: nowMs - 400 * hourMs });
    let observed = { ...edited(old, after), nowMs };
    for (let round = 0; round < 3; round++) {
      assert.equal(reasonOf(observed), "UpToDate");
      observed = reconciled(observed);
    }
    assert.equal(reasonOf({ ...observed, nowMs: nowMs + 50 * hourMs }), "RunsMissed");
  }
});

test("no run is due in a hibernation, and runs count from its end", () => {
  const silent = silentFor(500);
  const hibernated = cluster({ hibernation: { phase: "Hibernated", since: ago(499) } });
  assert.equal(reasonOf({ ...silent, cluster: hibernated }), "UpToDate");
  const available = { type: "Available", status: "True", reason: "QuorumHealthy" } as const;
  const woken = (hours: number) =>
    cluster({
      conditions: [
        { ...available, message: "", observedGeneration: 1, lastTransitionTime: ago(hours) },
      ],
    });
  assert.equal(reasonOf({ ...silent, cluster: woken(1) }), "UpToDate");
  assert.equal(reasonOf({ ...silent, cluster: woken(60) }), "RunsMissed");
});

test("only a run ends RunsMissed", () => {
  const missed = reconciled(edited(reconciled(silentFor(100)), { schedule: "0 4 * * *" }));
  assert.equal(reasonOf(reconciled(missed)), "RunsMissed");
  const backups = [done("manual", -1, "verified"), ...missed.backups];
  assert.equal(reasonOf({ ...missed, backups, nowMs: nowMs + 2 * hourMs }), "UpToDate");
});
