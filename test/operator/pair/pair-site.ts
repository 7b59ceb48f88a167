/** One side of a pair. Its Jobs and its archiver move data through the bucket, as their flags and variables say. */

import assert from "node:assert/strict";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import { claimHandover, readHandover } from "../../../src/backup/archive/index.ts";
import { runClaim } from "../../../src/backup/epochs/command.ts";
import { EpochWatch } from "../../../src/backup/epochs/watch.ts";
import {
  BackupError,
  forceReopenVariable,
  type JobReport,
  type NewestEpoch,
} from "../../../src/backup/index.ts";
import { Steps } from "../../../src/backup/job.ts";
import type { HandOverOptions, JobOptions, ReopenOptions } from "../../../src/backup/options.ts";
import { failureReport } from "../../../src/backup/report.ts";
import { claimReopening } from "../../../src/backup/switchover/reopen.ts";
import { voidHandover } from "../../../src/backup/switchover/void.ts";
import { createLogger } from "../../../src/io/index.ts";
import { reportedEpoch } from "../../../src/operator/backup/plan/archive-status.ts";
import { annotationTemplate, labelMember } from "../../../src/operator/cluster/objects/index.ts";
import type {
  Observed,
  ObservedStandaloneJob,
} from "../../../src/operator/cluster/observe/index.ts";
import type { Step } from "../../../src/operator/cluster/plan/index.ts";
import {
  type EtcdBackupSchedule,
  type EtcdClusterSpec,
  isHandedOver,
  isStandby,
  type Job,
} from "../../../src/operator/types/index.ts";
import { failure, oldRefusal, schedule } from "../backup/records.ts";
import { SharedStorage, Site } from "../switchover/site.ts";
import { Refused } from "../world.ts";
import { type Bucket, type Data, done, otherThan, type Side, type Surroundings } from "./bucket.ts";
import { bumped, type Replica, StandbyPod } from "./standby-pod.ts";

const bump = 1_000_000_000;
const logger = createLogger({ write: () => {} });
const credentialsSecretRef = { name: "s3-keys" };
const storageJobs = ["lookUpJob", "claimJob"] as const;
/** Why the pods of claims, lookups and handovers do not start. */
export const podObstacles = {
  refused: "failed quota: must specify limits.memory",
  unscheduled: "Unschedulable: no node matches the pod's selector",
};
export const slowParts = [...storageJobs, "job", "seedJob", "archiver"] as const;

export class PairSite extends Site {
  readonly side: Side;
  readonly #around: Surroundings;
  /** Of its schedule. */
  prefix = "p";
  /** Only this side cannot reach the storage. */
  isCutOff = false;
  /** The version of the Secret with the storage's key. The storage refuses every earlier key. */
  keyVersion = 1;
  /** The versions with which the long-running pods have started. */
  readonly #keys = { standby: 1, handover: 1 };
  /** False for an image from before claims. */
  knowsEpochs = true;
  /** These stand still. */
  readonly slow = new Set<(typeof slowParts)[number]>();
  podObstacle: string | undefined;
  /** Each pod of a claim or a lookup gets its node only after this time. */
  nodeWaitMs = 0;
  lookUpJob: ObservedStandaloneJob | undefined;
  claimJob: ObservedStandaloneJob | undefined;
  /** Whether IfSourceStopped promotes. */
  isSourceStopped = false;
  /** The standby's pod reports that the source has outlived its request. */
  isOutlived = false;
  /** By token: when a claim last succeeded, and where. */
  readonly confirmed = new Map<string, { readonly atMs: number; readonly bucket: Bucket }>();
  /** By the Job's field, or its member. */
  readonly #options = new Map<string, JobOptions>();
  /** By the Job's UID: when it was created, plus the time that its pod has had a node. */
  readonly #activeMs = new Map<string, number>();
  /** By the Job's UID: how long its pod has waited for its node, once it has one. */
  readonly #waitedMs = new Map<string, number>();
  /** By token. */
  readonly #data = new Map<string, Data>();
  /** By the volume's UID. */
  readonly #replicas = new Map<string, Replica>();
  #standby: StandbyPod | undefined;
  #recoveryBump = 0;
  #restorableTime: string | undefined;
  #commandReport: JobReport | undefined;
  #watch: { readonly settings: string; readonly epochs: EpochWatch } | undefined;
  #epoch: NewestEpoch | undefined;

  constructor(side: Side, around: Surroundings, spec: Partial<EtcdClusterSpec>) {
    super(side.replace("ns/", ""), new SharedStorage(), spec);
    this.side = side;
    this.#around = around;
    this.nowMs = around.nowMs;
    this.recreate();
    const location = { ...this.schedule.spec.destination, cluster: otherThan(side) };
    const search = {
      storage: schedule().spec.destination,
      command: ["newest", `--cluster=${side}`],
    };
    this.bootstrapSource = spec.bootstrap?.restore?.ifNoBackup
      ? { kind: "search", search }
      : { kind: "follow", location };
  }

  /** Deletes the EtcdCluster with all but its volumes, and creates it again. */
  recreate(): void {
    const { status: _, metadata, ...cluster } = this.cluster;
    this.cluster = { ...cluster, metadata: { ...metadata, uid: this.#around.uniqueName() } };
    for (const objects of [
      this.services,
      this.sets,
      this.pods,
      this.jobs,
      this.inspections,
      this.confirmed,
    ])
      objects.clear();
    this.budget = this.job = this.lookUpJob = this.claimJob = this.request = undefined;
  }

  override next(prefix: string): string {
    return prefix === "token" || prefix === "pvc" ? this.#around.uniqueName() : super.next(prefix);
  }

  override incarnation(token: string): Site["present"] {
    const incarnation = super.incarnation(token);
    incarnation.revision ??= 1;
    return Object.assign(incarnation, { clusterId: `c0000000${token}` });
  }

  get bucket(): Bucket {
    return this.#around.bucket(this.prefix);
  }

  get token(): string {
    return this.cluster.status?.clusterToken ?? "";
  }

  get data(): Data {
    return this.#data.get(this.token) ?? { writes: "" };
  }

  write(): void {
    const writes = `${this.data.writes}${this.#around.uniqueName()} `;
    this.#data.set(this.token, { ...this.data, writes });
    this.present.revision = this.revision + 1;
  }

  /** Whether a standby's or a handover's pod runs with a key that the storage refuses. */
  get hasOldKey(): boolean {
    const isFollowing = [...this.jobs.values()].some(
      (it) => it.command === "backup standby" && !it.done,
    );
    // A handover's Job cannot be built without a quorum, so the old one stays until then.
    const isHandingOver = this.job?.state === "running" && this.hasQuorum();
    return (
      (isFollowing && this.#keys.standby !== this.keyVersion) ||
      (isHandingOver && this.#keys.handover !== this.keyVersion)
    );
  }

  get seedVolume(): string {
    return this.volumes.get(this.cluster.status?.seed ?? "")?.uid ?? "";
  }

  get replica(): Replica | undefined {
    return this.#replicas.get(this.seedVolume);
  }

  get schedule(): EtcdBackupSchedule {
    const destination = { s3: { bucket: "b", prefix: this.prefix, credentialsSecretRef } };
    const archive = {
      history: "h1",
      ...(this.#restorableTime && { lastRestorableTime: this.#restorableTime }),
      ...(this.successor && { successor: this.successor }),
      ...(this.#epoch && { turn: this.#epoch }),
    };
    return schedule(
      { continuous: {}, destination, clusterRef: { name: this.cluster.metadata.name } },
      { archive },
    );
  }

  override observe(): Observed {
    const seen = super.observe();
    this.#epoch = reportedEpoch(this.schedule, this.cluster, this.#watch?.epochs.newest);
    const awaitsSource =
      seen.standby && this.promote === "IfSourceStopped" && !this.isSourceStopped;
    const isAdopting =
      seen.live && (this.cluster.status?.seed ?? this.cluster.status?.clusterID) === undefined;
    const closed =
      this.records.get(this.cluster.status?.transition?.token ?? "")?.phase === "Closed";
    const members = seen.next?.members.map((m) =>
      closed && m.probe ? { ...m, probe: { ...m.probe, closed } } : m,
    );
    return {
      ...seen,
      secretVersions: { [credentialsSecretRef.name]: `${this.keyVersion}` },
      ...(members && { next: { ...seen.next, members } }),
      handover: {
        ...seen.handover,
        ...(this.job && { job: this.#withObstacle(this.job) }),
        ...(isAdopting && { record: this.record }),
        schedules: this.hasSchedule ? [this.schedule] : [],
      },
      ...(awaitsSource && {
        standby: {
          ...seen.standby,
          report: this.isOutlived
            ? { state: "Following", revision: 1, promotionLapsed: true }
            : { state: "AwaitingConsent", revision: 1 },
        },
      }),
      ...(seen.standby &&
        !this.#reach(this.bucket, "standby") && {
          standby: {
            ...seen.standby,
            report: {
              state: "Failing",
              problem: "The storage does not answer.",
              ...(this.replica?.held && { revision: this.replica.held.revision }),
            },
          },
        }),
      // Only the advice on a lost quorum needs them. They would also start the search for earlier data.
      schedules: this.hasSchedule && !seen.live ? [this.schedule] : [],
      lookUpJob: this.lookUpJob && this.#observeJob(this.lookUpJob),
      claimJob: this.claimJob && this.#observeJob(this.claimJob),
    };
  }

  #observeJob(job: ObservedStandaloneJob): ObservedStandaloneJob {
    const idleMs = this.nowMs - (this.#activeMs.get(job.uid) ?? 0);
    if (this.#waitedMs.has(job.uid)) return { ...job, idleMs };
    return { ...this.#withObstacle(job), idleMs, nodeWaitMs: idleMs };
  }

  #withObstacle(job: ObservedStandaloneJob): ObservedStandaloneJob {
    const stuck = this.#waitedMs.has(job.uid) ? undefined : this.podObstacle;
    return { ...job, ...(stuck && { stuck }) };
  }

  /** Gives the Job's pod its node if it can. A pod keeps the node that it has. */
  #hasNode({ uid }: ObservedStandaloneJob, waitMs: number): boolean {
    const waitedMs = this.nowMs - (this.#activeMs.get(uid) ?? this.nowMs);
    if (!this.#waitedMs.has(uid) && this.podObstacle === undefined && waitedMs >= waitMs)
      this.#waitedMs.set(uid, waitedMs);
    return this.#waitedMs.has(uid);
  }

  override act(step: Step, version?: string): void {
    if (step.kind === "create" && this.surveys.create(step.object)) return;
    const deleted = storageJobs.find(
      (field) => step.kind === "delete" && step.uid === this[field]?.uid,
    );
    if (deleted) this[deleted] = this[deleted] && { ...this[deleted], deleting: true };
    else if (step.kind === "raiseRevision") this.#raise(step.member, step.revision);
    else if (step.kind === "create" && step.object.kind === "Job") this.#createJob(step);
    else super.act(step, version);
    // As the restore's controller does once it has copied the request's progress.
    if (this.request?.request === this.cluster.status?.transition?.request)
      this.request = undefined;
  }

  /** The operator may be killed between the close and the reopening. */
  #raise(member: string, revision: number): void {
    const token = this.tokenOf(member);
    const incarnation = this.incarnation(token);
    const { phase, id, index = 0 } = this.records.get(token) ?? {};
    if (phase === "Closed" && id !== "first-revision") throw new Refused("closed");
    const record = {
      id: "first-revision",
      standby: "",
      index: index + 1,
      revision: incarnation.revision ?? 1,
    };
    this.records.set(token, { ...record, phase: "Closed" });
    if (this.isKilled()) throw new Refused("killed");
    incarnation.revision = Math.max(record.revision, revision);
    this.records.set(token, { ...record, phase: "Reopened", revision: incarnation.revision });
  }

  #createJob(step: Extract<Step, { kind: "create" }>): void {
    const { metadata, spec } = step.object as Job;
    const { args: [program, command = "", ...flags] = [], env = [] } =
      spec?.template.spec?.containers[0] ?? {};
    const field = ({ newest: "lookUpJob", claim: "claimJob" } as const)[
      command as "newest" | "claim"
    ];
    if (field === undefined) super.act(step);
    else {
      const uid = this.next("job");
      const digest = metadata.annotations?.[annotationTemplate] ?? "";
      this[field] = {
        name: metadata.name,
        uid,
        digest,
        state: "running",
        controlled: true,
        deleting: false,
        idleMs: 0,
      };
      this.#activeMs.set(uid, this.nowMs);
    }
    if (command === "force-new") this.#recoveryBump = Number(flags[0]?.split("=")[1]);
    if (program !== "backup") return;
    const variables = Object.fromEntries(env.map(({ name, value }) => [name, value]));
    const options = parseOptions(
      [command, ...flags],
      this.knowsEpochs ? variables : { [forceReopenVariable]: variables[forceReopenVariable] },
    ) as JobOptions;
    this.#options.set(field ?? metadata.labels?.[labelMember] ?? "job", options);
    if (options.kind === "hand-over" || options.kind === "reopen")
      this.#keys.handover = this.keyVersion;
    if (options.kind !== "standby") return;
    this.#keys.standby = this.keyVersion;
    this.#standby = new StandbyPod(this.side, this.#bucketOf(options), options, () => this.nowMs);
  }

  #bucketOf({ destination }: JobOptions): Bucket {
    return this.#around.bucket("prefix" in destination ? destination.prefix : undefined);
  }

  /** Any other pod is short-lived, and has the present key. */
  #reach(bucket: Bucket, pod?: "standby" | "handover"): Bucket | undefined {
    const isRefused = pod !== undefined && this.#keys[pod] !== this.keyVersion;
    return this.isCutOff || bucket.isDown || isRefused ? undefined : bucket;
  }

  /** Makes this a side whose image has never claimed an epoch. */
  dropClaims(): void {
    const { turn: _, ...status } = this.cluster.status ?? {};
    this.cluster = { ...this.cluster, status };
    this.knowsEpochs = false;
    this.#watch = undefined;
  }

  /** One round of the archiver. */
  async archive(): Promise<void> {
    const { side, revision, record } = this;
    const { clusterID } = this.cluster.status ?? {};
    if (isStandby(this.cluster)) this.successor = this.#watch = undefined;
    const bucket = this.#reach(this.bucket);
    if (!this.hasSchedule || !bucket || clusterID === undefined || this.slow.has("archiver"))
      return;
    const settings = `${clusterID} ${this.prefix}`;
    if (this.#watch?.settings !== settings && this.knowsEpochs && this.cluster.spec.pair) {
      const epochs = new EpochWatch(
        bucket.pairOf(side),
        BigInt(`0x${clusterID}`),
        () => this.nowMs,
      );
      this.#watch = { settings, epochs };
    }
    await this.#watch?.epochs.poll();
    if (!this.hasQuorum() || isHandedOver(this.cluster)) return;
    bucket.store({ side, clusterID, history: clusterID, revision, record, ...this.data });
    // The model's clock may stand still, and a base takes time.
    if (bucket.histories.get(clusterID)?.isRestorable)
      this.#restorableTime = new Date(this.nowMs + 1).toISOString();
    const heir = bucket.restorable.find(
      (it) => it.side !== side && it.origin?.clusterID === clusterID,
    );
    const isFound = heir?.origin && !this.#watch?.epochs.hasClusterEnded(heir.side);
    this.successor = isFound ? { cluster: heir.side, revision: heir.origin.revision } : undefined;
  }

  /** One move of all pods. */
  async move(): Promise<void> {
    const [member = "", job] = [...this.jobs].find(([, it]) => !it.done) ?? [];
    const result =
      job &&
      !this.slow.has("seedJob") &&
      this.volumes.has(member) &&
      (await this.#runSeedJob(member, job.command));
    const isRunning =
      this.job?.state === "running" && this.#hasNode(this.job, 0) && !this.slow.has("job");
    this.#commandReport = isRunning ? await this.#runHandoverJob() : undefined;
    if (job && !result) this.jobs.delete(member);
    this.tick();
    if (job) this.jobs.set(member, job);
    if (job?.command === "backup restore" && !result && !this.#reach(this.bucket))
      job.report = failure("DestinationUnreachable");
    if (job?.report && result) {
      const { handover: _, ...report } = job.report;
      job.report = { ...report, ...result };
    }
    for (const field of storageJobs) await this.#runStorageJob(field);
  }

  protected override runStandby(): boolean {
    return true;
  }

  protected override runCommand(): JobReport | undefined {
    return this.#commandReport;
  }

  protected override versionIn(image: string): string {
    return this.knowsEpochs ? super.versionIn(image) : "0.12.0";
  }

  /** Resolves to more fields for its report once it has filled the volume. */
  async #runSeedJob(member: string, command: string): Promise<Partial<JobReport> | undefined> {
    const token = this.tokenOf(member);
    if (command === "util force-new") {
      this.#data.set(token, this.data);
      this.records.set(token, this.record);
      this.incarnation(token).revision = this.revision + this.#recoveryBump;
    }
    const options = command.startsWith("backup") ? this.#options.get(member) : undefined;
    if (options === undefined) return {};
    const bucket = this.#bucketOf(options);
    if (options.kind === "restore") {
      const origin = this.#reach(bucket)?.histories.get(String(options.source));
      if (origin === undefined) return undefined;
      this.restoreResult = bumped(bucket, origin, options);
      this.#data.set(token, { writes: origin.writes, origin });
      return {};
    }
    const replica = this.replica ?? { folder: this.seedVolume };
    this.#replicas.set(this.seedVolume, replica);
    const { isSourceStopped, promote = "" } = this;
    await this.#standby?.round(replica, promote, {
      isSourceStopped,
      chosenAt: this.consentTime,
      isBlind: !this.#reach(bucket, "standby"),
    });
    const { held: origin, end, revision } = replica;
    if (origin === undefined || revision === undefined) return undefined;
    this.restoreResult = revision;
    this.#data.set(token, { writes: origin.writes, origin });
    const claimed = this.#standby?.claimed;
    if (claimed) this.confirmed.set(token, { atMs: this.nowMs, bucket });
    return {
      ...(claimed && { claimed }),
      ...(end === "Taken" && { handover: { id: origin.record.id, outcome: end, revision } }),
    };
  }

  /** The kubelet repeats a run that has failed. A Job that is being deleted runs once more. */
  async #runStorageJob(field: (typeof storageJobs)[number]): Promise<void> {
    const job = this[field];
    const options = this.#options.get(field);
    const isRunning = job?.state === "running" && this.#hasNode(job, this.nodeWaitMs);
    if (isRunning && options && !this.slow.has(field)) {
      const report = await this.#askStorage(options).catch(asReport);
      this[field] = {
        ...job,
        report,
        state: report.outcome === "Succeeded" ? "complete" : "running",
      };
      const waitedMs = field === "claimJob" ? (this.#waitedMs.get(job.uid) ?? 0) : 0;
      this.#activeMs.set(job.uid, this.nowMs - waitedMs);
    }
    if (job?.deleting) this[field] = undefined;
  }

  async #askStorage(options: JobOptions): Promise<JobReport> {
    if (this.isTooOld || (options.kind === "claim" && !this.knowsEpochs))
      return oldRefusal(`unknown command "${options.kind}"`);
    const bucket = this.#reach(this.#bucketOf(options));
    if (bucket === undefined) return failure("DestinationUnreachable");
    if (options.kind === "newest" && options.pair)
      return await bucket.lookUp(this.side, options.pair, this.knowsEpochs);
    if (options.kind === "newest") return bucket.newest(this.side);
    if (options.kind !== "claim") throw new Error(`no Job runs ${options.kind}`);
    const report = await runClaim(options, this.#jobOn(bucket));
    if (report.outcome === "Succeeded")
      this.confirmed.set(options.token, { atMs: this.nowMs, bucket });
    return report;
  }

  #jobOn(destination: Bucket) {
    const nowMs = (): number => this.nowMs;
    return {
      destination,
      nowMs,
      signal: new AbortController().signal,
      steps: new Steps(logger, nowMs),
    };
  }

  async #runHandoverJob(): Promise<JobReport | undefined> {
    const options = this.#options.get("job");
    const bucket = options && this.#reach(this.#bucketOf(options), "handover");
    if (options?.kind === "reopen" && options.onlyVoid)
      return bucket
        ? await voidHandover(options, this.#jobOn(bucket)).catch(asReport)
        : failure("DestinationUnreachable");
    if (!this.hasQuorum()) return undefined;
    this.logged = bucket
      ? undefined
      : { state: "Preparing", problem: "The storage does not answer." };
    if (options?.kind === "reopen") return await this.#reopen(options, bucket);
    return options?.kind === "hand-over"
      ? bucket && (await this.#handOver(options, bucket))
      : undefined;
  }

  async #handOver(
    { id, standby }: HandOverOptions,
    bucket: Bucket,
  ): Promise<JobReport | undefined> {
    const { side, revision } = this;
    const phase = this.record.id === id ? this.record.phase : "None";
    const outcome = (await readHandover(bucket.placeOf(side), id, "outcome"))?.says;
    if (phase === "Closed" && outcome === "Taken")
      return { ...done, handover: { id, outcome, revision } };
    if (phase === "Closed" && outcome === undefined) this.logged = { state: "Closed", revision };
    else if (outcome !== undefined || phase === "Reopened" || this.record.phase === "Closed")
      return failure("HandoverUsed");
    else if (bucket.answers[side].has(id)) {
      if (phase !== "Prepared") return failure("HandoverUsed");
      this.setRecord({ phase: "Closed" });
    } else if (phase === "None" && bucket.histories.has(this.present.clusterId))
      this.setRecord({ phase: "Prepared", id, standby });
    return undefined;
  }

  async #reopen(
    options: ReopenOptions,
    bucket: Bucket | undefined,
  ): Promise<JobReport | undefined> {
    const { id, ifVoided } = options;
    assert.notEqual(ifVoided, options.force, "a reopening waits for a void handover, or is forced");
    const isClosed = this.record.phase === "Closed";
    if (isClosed && this.record.id !== id) return failure("HandoverUsed");
    const hasHandover = bucket && (!isClosed || bucket.answers[this.side].has(id));
    const note = hasHandover
      ? await claimHandover(bucket.placeOf(this.side), id, "outcome", { says: "Voided" })
      : undefined;
    const outcome = note?.says === "Taken" || note?.says === "Voided" ? note.says : "Unknown";
    if (isClosed && ifVoided && outcome === "Taken")
      return { ...done, handover: { id, outcome, revision: this.revision } };
    if (isClosed) {
      const claimed =
        ifVoided && outcome !== "Voided"
          ? undefined
          : bucket && (await this.#claimReopening(options, bucket));
      if (ifVoided && claimed === undefined) {
        this.logged = { state: "Closed", problem: "The cluster stays closed." };
        return undefined;
      }
      this.present.revision = claimed ?? this.revision + 2 * bump;
    }
    if (this.record.id === id) this.setRecord({ phase: "Reopened" });
    return {
      ...done,
      handover: { id, outcome, revision: this.revision, ...(isClosed && { bumped: true }) },
    };
  }

  #claimReopening(options: ReopenOptions, destination: Bucket): Promise<number | undefined> {
    const highest = Math.max(
      this.revision,
      ...[...destination.histories.values()].map((it) => it.revision),
    );
    const job = { destination, nowMs: () => this.nowMs };
    return claimReopening(options, highest + 2 * bump, job).then(
      (revision) => {
        this.confirmed.set(this.token, { atMs: this.nowMs, bucket: destination });
        return revision;
      },
      (error) => void asReport(error),
    );
  }
}

function asReport(error: unknown): JobReport {
  if (!(error instanceof BackupError)) throw error;
  return failureReport(error, {});
}
