// Tests the search for earlier data in a folder that a cluster gets after its start.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type JobReport, markOf, type StoredHead } from "../../../src/backup/index.ts";
import { annotationTemplate } from "../../../src/operator/cluster/objects/index.ts";
import type { ObservedStandaloneJob } from "../../../src/operator/cluster/observe/index.ts";
import {
  annotationAcceptEmptyStart,
  annotationStartConsent,
  conditionOf,
  type EtcdBackupSchedule,
  type EtcdClusterStatus,
  remedyText,
} from "../../../src/operator/types/index.ts";
import { describeCluster } from "../../../src/plugin/status/describe.ts";
import { manifest as backupManifest, failure, schedule } from "../backup/records.ts";
import { sides } from "../pair/bucket.ts";
import { manifest, Pair } from "../pair/pair.ts";
import { requestNamed } from "../recovery/restores.ts";
import { reconcile, run } from "../story.ts";
import { World } from "../world.ts";

const empty: JobReport = { outcome: "Succeeded", message: "", empty: true, seconds: {} };
const backupOf = (lineage: string, revision: number) =>
  backupManifest({ lineage, revision, startTime: "2026-01-01T00:00:00Z" });
const found: StoredHead[] = [{ ...markOf(backupOf("real", 9)), history: "old" }];
const at = (prefix: string) => ({ s3: { bucket: "b", prefix } });
const bootstrapAt = (prefix: string) =>
  ({ restore: { source: { location: at(prefix) }, ifNoBackup: "StartEmpty" } }) as const;

/** Every lookup finds its storage empty. */
function findNothing(world: World): void {
  const observe = world.observe.bind(world);
  const act = world.act.bind(world);
  let job: ObservedStandaloneJob | undefined;
  world.observe = () => ({ ...observe(), lookUpJob: job });
  world.act = (step, version) => {
    if (step.kind === "create" && step.object.metadata.name.startsWith("look-up-")) {
      const { name, annotations } = step.object.metadata;
      const digest = annotations?.[annotationTemplate] ?? "";
      const made = { name, uid: "look-up", controlled: true, deleting: false, digest };
      job = { ...made, state: "complete", idleMs: 0, report: empty };
    } else if (step.kind === "delete" && step.uid === job?.uid) job = undefined;
    else act(step, version);
  };
}

function annotate(world: World, name: string, value = ""): void {
  const annotations = { [name]: value };
  world.cluster = { ...world.cluster, metadata: { ...world.cluster.metadata, annotations } };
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
  findNothing(world);
  const jobs = world.surveys;
  jobs.answer = () => found;
  run(world);
  assert.equal(jobs.created.length, 0);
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

/** Gives the cluster the status that an earlier operator would have stored. */
function storedEarlier(world: World, record: EtcdClusterStatus): void {
  const { firstStart: _, ...status } = world.cluster.status ?? {};
  world.cluster = { ...world.cluster, status: { ...status, ...record } };
}

test("earlier data is Critical until it is restored", () => {
  const { world, jobs } = corrected();
  addSchedule(world, () => schedule({ destination: at("real") }));
  assert.deepEqual([settled(world), jobs.created.length], ["Critical False", 1]);
  const shown = describeCluster(
    { cluster: world.cluster, schedules: [], backups: [], restores: [] },
    world.nowMs,
  );
  assert.match(
    shown,
    /kubectl quoin -n ns restore a --schedule=nightly --history=old --in-place --wait$/m,
  );
  for (const [lineage = "", revision, expected] of [
    [world.cluster.status?.lineage, 9, "Critical False"],
    ["real", 8, "Critical False"],
    ["real", 9, "none True"],
  ] as const) {
    world.request = requestNamed(`${lineage}-${revision}`);
    world.restoredManifest = backupOf(lineage, revision);
    world.restoreResult = 1100;
    assert.deepEqual(
      [settled(world), world.cluster.status?.transition?.phase],
      [expected, "Completed"],
    );
  }
});

test("of two unrelated states, none is offered twice, and a restore without a mark is named", () => {
  const { world, jobs } = corrected();
  const other = backupOf("other", 5);
  jobs.answer = () => [...found, { ...markOf(other), history: "second" }];
  const steps = [undefined, backupOf("real", 9), other].map((restored, step) => {
    run(world);
    world.request = requestNamed(`step-${step}`);
    world.restoredManifest = restored;
    world.restoreResult = 1100;
    run(world);
    return /cannot tell|--history=\w+/.exec(problemOf(world)?.message ?? "")?.[0];
  });
  assert.deepEqual(steps, ["cannot tell", "--history=second", undefined]);
});

test("a search whose pod is refused says why, and the cluster stays Ready", () => {
  const { world, jobs } = corrected();
  jobs.answer = () => "exceeded quota";
  for (const minutes of [0, 6, 60]) {
    assert.equal(settled(world, minutes), "none True");
    const { reason, message = "" } = conditionOf(world.cluster, "Degraded") ?? {};
    assert.deepEqual([reason, message.includes("exceeded quota")], ["SearchStuck", true]);
  }
  jobs.answer = () => found;
  assert.deepEqual([settled(world), jobs.created.length], ["Critical False", 1]);
  assert.equal(world.cluster.status?.problems?.length, 1);
});

test("the plan carries the restore as a remedy, but offers none that a pause would hold", () => {
  const { world } = corrected();
  const advised = (): string => (reconcile(world).plan.remedies ?? []).map(remedyText).join();
  run(world);
  assert.match(
    advised(),
    /^accept the loss of all writes since the empty start, .*--in-place --wait,.*earlier data/,
  );
  world.edit({ paused: true });
  assert.match(advised(), /^remove spec.paused,accept the loss of the earlier data, [^,]*$/);
});

test("only the printed annotation accepts the start", () => {
  const { world } = corrected();
  run(world);
  assert.match(problemOf(world)?.message ?? "", /then needs a prefix of its own/);
  const [, printed] = /start-consent=(\S+)/.exec(problemOf(world)?.message ?? "") ?? [];
  annotate(world, annotationStartConsent, "true");
  assert.equal(settled(world), "Critical False");
  assert.match(problemOf(world)?.message ?? "", /"true" of quoin.dev.start-consent/);
  annotate(world, annotationStartConsent, printed);
  assert.equal(settled(world), "none True");
  // The next apply of the manifest may remove the annotation.
  annotate(world, annotationStartConsent);
  assert.deepEqual([settled(world, 600), world.cluster.status?.guard], ["none True", undefined]);
});

test("an empty start under an earlier operator is searched as before", () => {
  const time = "2025-01-01T00:00:00Z";
  const lookedIn = "s3://b/typo/ns/a";
  const searches = [{ uri: "s3://b/real/ns/a", result: "Nothing" }];
  const cases: [EtcdClusterStatus, string, number][] = [
    [{}, "Warning True", 1],
    [{ emptyStart: { time, lookedIn } }, "Critical False", 1],
    [{ emptyStart: { time, lookedIn, searches } }, "none True", 0],
    [{ ancestors: ["real"] }, "none True", 0],
  ];
  for (const [record, expected, count] of cases) {
    const { world, jobs } = corrected();
    storedEarlier(world, record);
    assert.deepEqual([settled(world), jobs.created.length], [expected, count]);
    assert.equal(world.cluster.status?.emptyStart, undefined);
  }
});

test("an empty start that was accepted under an earlier operator stays accepted", () => {
  const { world, jobs } = corrected();
  storedEarlier(world, { emptyStart: { time: "2025-01-01T00:00:00Z" } });
  annotate(world, annotationAcceptEmptyStart, world.cluster.status?.lineage);
  assert.deepEqual([settled(world), jobs.created.length], ["none True", 0]);
});

test("any other cluster of an earlier operator runs no Job", () => {
  const world = new World("a", { replicas: 1, storage: { size: "1Gi" } });
  run(world);
  storedEarlier(world, {});
  addSchedule(world, () => schedule({ destination: at("real") }));
  assert.deepEqual([settled(world), world.surveys.created.length], ["none True", 0]);
});

test("an outage neither raises nor ends the problem, and deleting the data ends it", () => {
  const { world, jobs } = corrected();
  const outage = failure("DestinationUnreachable");
  const states = [outage, found, outage, [], found].map((answer) => {
    jobs.answer = () => answer;
    return settled(world, 60).split(" ")[0];
  });
  assert.deepEqual([states.join(), jobs.created.length], ["none,Critical,Critical,none,none", 4]);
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
  site.surveys.answer = () => found;
  addSchedule(site, () => site.schedule);
  site.prefix = "wrong";
  await pair.settle();
  assert.equal(problemOf(site), undefined);
  site.prefix = "p";
  await pair.wait(1);
  assert.equal(problemOf(site)?.severity, "Critical", pair.report);
  const location = { ...site.schedule.spec.destination, key };
  site.request = { request: "ns/r/uid", restore: { source: { location } } };
  site.restoredManifest = backupOf("real", 9);
  await pair.assertServedBy(a);
});
