// Tests the search for earlier data after an empty start, and its problem.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { JobReport } from "../../../src/backup/index.ts";
import { annotationTemplate, lookUpMsMax } from "../../../src/operator/cluster/objects/index.ts";
import type { ObservedStandaloneJob } from "../../../src/operator/cluster/observe/index.ts";
import {
  annotationAcceptEmptyStart,
  conditionOf,
  type EtcdBackupSchedule,
  remedyText,
} from "../../../src/operator/types/index.ts";
import { describeCluster } from "../../../src/plugin/status/describe.ts";
import { failure, oldRefusal, schedule } from "../backup/records.ts";
import { sides } from "../pair/bucket.ts";
import { manifest, Pair } from "../pair/pair.ts";
import { requestNamed } from "../recovery/restores.ts";
import { reconcile, run } from "../story.ts";
import { World } from "../world.ts";

const nothing: JobReport = { outcome: "Succeeded", message: "", seconds: {} };
const found = {
  ...nothing,
  earlier: { history: "old", revision: 9, time: "2026-01-01T00:00:00Z" },
};
const at = (prefix: string) => ({ s3: { bucket: "b", prefix } });
const bootstrapAt = (prefix: string) =>
  ({ restore: { source: { location: at(prefix) }, ifNoBackup: "StartEmpty" } }) as const;

/** Ends the world's Jobs of one kind at once, with the result's `report`. */
function answering(world: World, field: "earlierJob" | "lookUpJob", report: JobReport) {
  const jobs = { report, count: 0, stuck: undefined as string | undefined };
  const observe = world.observe.bind(world);
  const act = world.act.bind(world);
  const prefix = field === "earlierJob" ? "earlier-" : "look-up-";
  let job: ObservedStandaloneJob | undefined;
  /** A Job without a pod ends at its deadline, and nothing then shows the cause. */
  const withoutPod = ({ report: _, ...rest }: ObservedStandaloneJob, stuck: string) =>
    world.nowMs - createdMs < lookUpMsMax
      ? { ...rest, state: "running", stuck }
      : { ...rest, state: "failed" };
  let createdMs = 0;
  world.observe = () => ({
    ...observe(),
    [field]: job && jobs.stuck ? withoutPod(job, jobs.stuck) : job,
  });
  world.act = (step, version) => {
    if (step.kind === "create" && step.object.metadata.name.startsWith(prefix)) {
      const { name, annotations } = step.object.metadata;
      const digest = annotations?.[annotationTemplate] ?? "";
      const made = { name, uid: prefix + ++jobs.count, controlled: true, deleting: false, digest };
      createdMs = world.nowMs;
      job = { ...made, state: "complete", idleMs: 0, report: jobs.report };
    } else if (step.kind === "delete" && step.uid === job?.uid) job = undefined;
    else act(step, version);
  };
  return jobs;
}

function addSchedule(world: World, read: () => EtcdBackupSchedule): void {
  const observe = world.observe.bind(world);
  world.observe = () => ({ ...observe(), schedules: [read()] });
}

/** Has started under a wrong prefix. The operator has yet to see the corrected source. */
function corrected() {
  const world = new World("a", {
    replicas: 1,
    storage: { size: "1Gi" },
    bootstrap: bootstrapAt("typo"),
  });
  world.bootstrapSource = { kind: "search", search: { storage: at("typo"), command: ["newest"] } };
  answering(world, "lookUpJob", { ...nothing, empty: true });
  const jobs = answering(world, "earlierJob", found);
  run(world);
  assert.equal(jobs.count, 0);
  world.edit({ bootstrap: bootstrapAt("real") });
  return { world, jobs };
}

const problemOf = ({ cluster }: World) =>
  cluster.status?.problems?.find((it) => it.reason === "EarlierDataFound");

/** The problem's severity, and Ready. */
function settled(world: World, minutes = 0): string {
  world.nowMs += minutes * 60_000;
  run(world);
  return `${problemOf(world)?.severity ?? "none"} ${conditionOf(world.cluster, "Ready")?.status}`;
}

function dropRecord(world: World): void {
  const { emptyStart: _, ...status } = world.cluster.status ?? {};
  world.cluster = { ...world.cluster, status };
}

test("earlier data is Critical until it is restored", () => {
  const { world, jobs } = corrected();
  addSchedule(world, () => schedule({ destination: at("real") }));
  assert.deepEqual([settled(world), jobs.count], ["Critical False", 1]);
  const shown = describeCluster(
    { cluster: world.cluster, schedules: [], backups: [], restores: [] },
    world.nowMs,
  );
  assert.match(shown, /Started +empty .*s3:..b.typo.ns.a/);
  assert.match(
    shown,
    /kubectl quoin -n ns restore a --schedule=nightly --history=old --in-place$/m,
  );
  for (const [lineage = "", expected] of [
    [world.cluster.status?.lineage, "Critical False"],
    ["real", "none True"],
  ]) {
    world.request = { ...requestNamed(lineage), lineages: [lineage] };
    world.restoreResult = 1100;
    assert.deepEqual(
      [settled(world), world.cluster.status?.transition?.phase],
      [expected, "Completed"],
    );
  }
});

test("a search whose pod is refused says why, also between its attempts", () => {
  const { world, jobs } = corrected();
  jobs.stuck = "exceeded quota";
  for (const minutes of [0, 6, 5, 6]) {
    assert.equal(settled(world, minutes), "none True");
    const { reason, message = "" } = conditionOf(world.cluster, "Degraded") ?? {};
    assert.deepEqual([reason, message.endsWith("exceeded quota")], ["SearchStuck", true]);
  }
  jobs.stuck = undefined;
  assert.deepEqual([settled(world), jobs.count], ["Critical False", 2]);
  assert.equal(world.cluster.status?.problems?.length, 1);
});

test("the plan carries the restore as a remedy, but offers none that a pause would hold", () => {
  const { world } = corrected();
  const advised = (): string => (reconcile(world).plan.remedies ?? []).map(remedyText).join();
  run(world);
  assert.match(
    advised(),
    /^accept the loss of all writes since the empty start, .*--in-place,.*earlier data/,
  );
  world.edit({ paused: true });
  assert.match(advised(), /^remove spec.paused,accept the loss of the earlier data, [^,]*$/);
});

test("only the printed annotation accepts the start", () => {
  const { world } = corrected();
  run(world);
  assert.match(problemOf(world)?.message ?? "", /then needs a prefix of its own/);
  const [, printed] = /accept-empty-start=(\S+)/.exec(problemOf(world)?.message ?? "") ?? [];
  for (const [value = "", expected] of [
    ["true", "Critical False"],
    [printed, "none True"],
  ]) {
    const annotations = { [annotationAcceptEmptyStart]: value };
    world.cluster = { ...world.cluster, metadata: { ...world.cluster.metadata, annotations } };
    assert.equal(settled(world), expected);
  }
});

test("an older cluster runs no Job, and gets a Warning", () => {
  const { world } = corrected();
  dropRecord(world);
  assert.equal(reconcile(world).plan.step, undefined);
  assert.equal(settled(world), "Warning True");
});

test("an older image is asked once, and the next image again", () => {
  const { world, jobs } = corrected();
  jobs.report = oldRefusal("Unknown option '--before-lineage'");
  assert.deepEqual(
    [settled(world), settled(world, 600), jobs.count],
    ["none True", "none True", 1],
  );
  jobs.report = found;
  world.edit({ version: "2.0.0" });
  assert.equal(settled(world), "Critical False");
});

test("an outage neither raises nor ends the problem, and deleting the data ends it", () => {
  const { world, jobs } = corrected();
  const outage = failure("DestinationUnreachable");
  const states = [outage, found, outage, nothing, found].map((report) => {
    jobs.report = report;
    return settled(world, 60).split(" ")[0];
  });
  assert.deepEqual([states.join(), jobs.count], ["none,Critical,Critical,none,none", 4]);
});

test("the restore brings a pair back whose side began under a wrong prefix", async () => {
  const [a] = sides;
  const pair = new Pair();
  for (const side of sides) pair.apply(side, manifest(a));
  await pair.assertServedBy(a);
  const key = pair.site(a).present.clusterId ?? "";
  pair.hasConsent = pair.rules.isBlind = true;
  pair.delete(a);
  pair.apply(a, manifest(a));
  const site = pair.site(a);
  answering(site, "earlierJob", found);
  addSchedule(site, () => site.schedule);
  site.prefix = "wrong";
  await pair.settle();
  assert.equal(problemOf(site), undefined);
  site.prefix = "p";
  await pair.wait(1);
  assert.equal(problemOf(site)?.severity, "Critical", pair.report);
  const location = { ...site.schedule.spec.destination, key };
  site.request = { request: "ns/r/uid", restore: { source: { location } }, lineages: ["real"] };
  await pair.assertServedBy(a);
});
