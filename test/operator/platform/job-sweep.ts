/** Draws dead nodes, evictions and injected containers for the Jobs of a whole operator. */

import assert from "node:assert/strict";
import { seededRandom } from "../../../rigs/random.ts";
import { encodeWithFacts } from "../../../src/backup/report.ts";
import { labelComponent } from "../../../src/operator/cluster/objects/index.ts";
import {
  conditionOf,
  type EtcdBackup,
  type EtcdBackupSchedule,
  type Pod,
  resources,
} from "../../../src/operator/types/index.ts";
import { manifest } from "../backup/records.ts";
import { checkMessage } from "../status/message-rules.ts";
import { Site } from "../waits/site.ts";
import type { Pick } from "./events.ts";
import { cronMs, type Ending, isLive, JobControllers } from "./job-controllers.ts";

const deadlineSeconds = 180;
/** A deadline, a pause of the copy, and two runs of a CronJob. */
const recoverySeconds = deadlineSeconds + 60 + (2 * cronMs) / 1000;
const sharedClaim = "shared";

const componentOf = (pod: Pod): string => pod.metadata.labels?.[labelComponent] ?? "";

class JobSite extends Site {
  override readonly api = new JobControllers(this.clock);
  /** By component, how many pods have succeeded. */
  readonly successes = new Map<string, number>();

  constructor() {
    super();
    this.api.ending = (pod, ageMs) => this.finish(pod, ageMs);
  }

  /** Every pod but a standby's succeeds after a few seconds. */
  finish(pod: Pod, ageMs: number): Ending {
    const args = pod.spec?.containers[0]?.args ?? [];
    if (ageMs < 4000 || args[1] === "standby") return undefined;
    if (args[1] === "init") this.etcd.init(pod);
    this.successes.set(componentOf(pod), this.successesOf(componentOf(pod)) + 1);
    const name = pod.metadata.ownerReferences?.[0]?.name;
    const key = `default/a/20260101T000000Z-${name}.db.zst`;
    const [claim] = claimsOf(pod);
    const storage = claim === undefined ? "s3://b" : `pvc://${claim}`;
    const report = encodeWithFacts({
      outcome: "Succeeded",
      // As long as a real one, and with characters that a cut can split.
      message: "Größe ".repeat(200),
      manifest: manifest({ key, backup: `default/${name}` }),
      uri: `${storage}/${key}`,
      heads: [],
      seconds: {},
    });
    return { report };
  }

  successesOf(component: string): number {
    return this.successes.get(component) ?? 0;
  }

  runningPod(component: string): Pod | undefined {
    return this.api.jobPods.find(
      (it) => componentOf(it) === component && isLive(it) && !it.metadata.deletionTimestamp,
    );
  }

  /** Fails if it takes longer than this. */
  async within<T>(seconds: number, what: string, find: () => T | undefined | false): Promise<T> {
    for (let left = seconds; left >= 0; left--) {
      const found = find();
      if (found) return found;
      await this.run(1);
    }
    assert.fail(`not within ${seconds} s: ${what}`);
  }

  /** The node dies, and Kubernetes evicts the pod later. Returns the node. */
  async loseNodeOf(pod: Pod): Promise<string> {
    const node = pod.spec?.nodeName ?? "";
    this.api.deadNodes.add(node);
    await this.run(20);
    this.api.remove(pod);
    return node;
  }

  /** Does one of the things that the message advises. */
  cure(node: string, message: string, pick: Pick): void {
    checkMessage({ reason: "JobNodeUnreachable", message });
    assert.match(message, /bring the node back/);
    assert.ok(message.includes(`kubectl taint node ${node} node.kubernetes.io/out-of-service`));
    if (pick([true, false])) this.api.fence(node);
    else this.api.deadNodes.delete(node);
  }

  protected override runJobs(): void {
    this.api.tick();
    const live = this.api.all<Pod>(resources.pods).filter(isLive);
    for (const pod of live.filter((it) => it.metadata.deletionTimestamp)) {
      // Backups and copies may overlap for a moment in a healthy storage.
      const isGuarded = (claim: string): boolean =>
        claim.startsWith("data-") ||
        (claim !== sharedClaim && this.api.deadNodes.has(pod.spec?.nodeName ?? ""));
      const deletedMs = Date.parse(pod.metadata.deletionTimestamp ?? "");
      const rival = live.find(
        (it) =>
          it !== pod &&
          claimsOf(it).some((claim) => isGuarded(claim) && claimsOf(pod).includes(claim)) &&
          (componentOf(pod) === "seed-job" ||
            Date.parse(it.metadata.creationTimestamp ?? "") > deletedMs + 60_000),
      );
      assert.ok(!rival, `${rival?.metadata.name} runs on the volume of ${pod.metadata.name}`);
    }
  }
}

const claimsOf = ({ spec }: Pod): string[] =>
  (spec?.volumes ?? []).flatMap((it) => it.persistentVolumeClaim?.claimName ?? []);

async function playSchedule(site: JobSite, pick: Pick): Promise<string> {
  const claim = pick([undefined, undefined, sharedClaim, "exclusive"]);
  const component = claim
    ? "backup-job"
    : pick(["backup-job", "backup-copy-job", "backup-verify-job"]);
  if (claim !== undefined) {
    const accessModes = [claim === sharedClaim ? "ReadWriteMany" : "ReadWriteOnce"];
    site.api.put(resources.volumes, { metadata: { name: claim }, spec: { accessModes } });
  }
  site.create("a", { replicas: 1 });
  await site.within(60, "a cluster", () => site.reason("a", "Ready") === "Serving");
  const spec = {
    clusterRef: { name: "a" },
    schedule: "*/2 * * * *",
    destination: claim ? { pvc: { claimName: claim } } : { s3: { bucket: "b" } },
    // A check's deadline is ten times this.
    activeDeadlineSeconds: deadlineSeconds / (component === "backup-verify-job" ? 10 : 1),
    copy: { destination: { s3: { bucket: "second" } } },
    ...(component === "backup-verify-job" && { reverify: { schedule: "*/2 * * * *" } }),
  };
  site.api.put(resources.etcdBackupSchedules, { metadata: { name: "often" }, spec });
  const pod = await site.within(300, `a ${component}`, () => site.runningPod(component));
  const node = await site.loseNodeOf(pod);
  if (pick([true, false])) await site.start(...flags);
  if (claim === "exclusive") {
    const single = { clusterRef: spec.clusterRef, destination: spec.destination };
    await site.run(pick([70, 400]));
    site.api.put(resources.etcdBackups, { metadata: { name: "single" }, spec: single });
    await site.run(30);
    const schedule = site.api.find<EtcdBackupSchedule>(resources.etcdBackupSchedules, "often");
    const { reason, message = "" } = (schedule && conditionOf(schedule, "BackupReady")) ?? {};
    assert.equal(reason, "JobNodeUnreachable");
    assert.equal(
      site.api.find<EtcdBackup>(resources.etcdBackups, "single")?.status?.reason,
      reason,
    );
    site.cure(node, message, pick);
  }
  const before = site.successesOf(component);
  await site.within(
    recoverySeconds,
    `further runs`,
    () => site.successesOf(component) > before + 1,
  );
  await site.run(10);
  const statuses = site.api.all<EtcdBackup>(resources.etcdBackups).map((it) => it.status);
  assert.ok(statuses.some((it) => it?.phase === "Succeeded"));
  for (const { phase, reason, message = "" } of statuses.filter((it) => it !== undefined)) {
    assert.notEqual(phase, "Unknown", message);
    if (reason === "JobNodeUnreachable") assert.ok(message.includes(node), message);
  }
  return `${component} ${claim ?? "bucket"}`;
}

const troubles = {
  async "a drain"(site: JobSite, pod: Pod): Promise<void> {
    site.api.remove(pod);
  },
  async "an eviction by the kubelet"(site: JobSite, pod: Pod): Promise<void> {
    await site.run(60);
    site.api.ending = (it) => (it.metadata.uid === pod.metadata.uid ? "Failed" : undefined);
  },
  async "a dead node"(site: JobSite, pod: Pod, pick: Pick): Promise<void> {
    const node = await site.loseNodeOf(pod);
    // A new Job for another spec must wait too.
    const cluster = site.cluster("spare");
    const job = { labels: { edit: node } };
    if (pick([true, false]))
      site.api.put(resources.etcdClusters, { ...cluster, spec: { ...cluster.spec, job } });
    await site.run(pick([80, 200]));
    const { reason, message = "" } = conditionOf(site.cluster("spare"), "Degraded") ?? {};
    assert.equal(reason, "JobNodeUnreachable");
    site.cure(node, message, pick);
  },
};

async function playStandby(site: JobSite, pick: Pick): Promise<string> {
  const source = { location: { s3: { bucket: "b" }, cluster: "prod/a" } };
  site.create("spare", { bootstrap: { restore: { source, standby: {} } } });
  let pod = await site.within(60, "a standby", () => site.runningPod("seed-job"));
  for (let round = 0; round < 10; round++) {
    await site.run(pick([0, 3, 20]));
    site.api.stopMs = pick([1000, 10_000, 30_000]);
    const name = pick(["a drain", "a drain", ...Object.keys(troubles)]) as keyof typeof troubles;
    const { uid } = pod.metadata;
    await troubles[name](site, pod, pick);
    const hasEnded = () => !site.api.jobPods.some((it) => it.metadata.uid === uid && isLive(it));
    await site.within(40, "the old pod's end", hasEnded);
    pod = await site.within(30, `a pod after ${name}`, () => site.runningPod("seed-job"));
  }
  // Pauses of 10, 20, 40, 80 and 160 s.
  site.api.ending = () => "Failed";
  const before = site.api.births.length;
  await site.run(300);
  const count = site.api.births.length - before;
  assert.ok(count >= 3 && count <= 6, `${count} pods that fail at once in five minutes`);
  return "standby";
}

const flags = ["--default-tls=Disabled"];

/** Returns what the seed has met. */
export async function playJobSeed(seed: number): Promise<string[]> {
  const random = seededRandom(seed);
  const pick: Pick = <T>(choices: readonly T[]) => choices[random.below(choices.length)] as T;
  await using site = new JobSite();
  site.random = seededRandom(seed);
  site.api.injected = pick([0, 3, 7, 8, 40]);
  await site.start(...flags);
  try {
    const story = await pick([playSchedule, playSchedule, playStandby])(site, pick);
    return [story, site.api.injected >= 7 ? "cut reports" : "whole reports"];
  } catch (cause) {
    const kinds = [resources.etcdClusters, resources.etcdBackupSchedules, resources.etcdBackups];
    const statuses = kinds.flatMap((it) => site.api.all(it)).map((it) => JSON.stringify(it.status));
    const story = [`seed ${seed}: ${(cause as Error).message}`, ...statuses, ...site.warnings];
    throw new Error(story.join("\n"), { cause });
  }
}
