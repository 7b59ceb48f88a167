/** One side of a pair. Its Jobs and its archiver move data through the bucket, as their flags say. */

import { anyHandover, type JobReport } from "../../../src/backup/index.ts";
import { annotationTemplate } from "../../../src/operator/cluster/objects/index.ts";
import type { Observed, ObservedLookUp } from "../../../src/operator/cluster/observe/index.ts";
import type { Step } from "../../../src/operator/cluster/plan/index.ts";
import {
  type EtcdClusterSpec,
  isHandedOver,
  isStandby,
  type Job,
} from "../../../src/operator/types/index.ts";
import { failure, schedule } from "../backup-records.ts";
import { SharedStorage, Site } from "../switchover/site.ts";
import { type Archived, type Bucket, type Data, done, otherThan, type Side } from "./bucket.ts";

const bump = 1_000_000_000;

/** What a standby has on its volume. */
interface Replica {
  held?: Archived | undefined;
  end?: "Taken" | "Promoted";
}

export class PairSite extends Site {
  readonly side: Side;
  readonly bucket: Bucket;
  lookUpJob: ObservedLookUp | undefined;
  /** Whether IfSourceStopped promotes. */
  isSourceStopped = false;
  #lookUpFlags: readonly string[] = [];
  #seedFlags: readonly string[] = [];
  /** By cluster ID. */
  readonly #data = new Map<string, Data>();
  /** By the volume's UID. */
  readonly #replicas = new Map<string, Replica>();

  constructor(side: Side, bucket: Bucket, spec: Partial<EtcdClusterSpec>) {
    super(side.replace("ns/", ""), new SharedStorage(), spec);
    [this.side, this.bucket] = [side, bucket];
    const metadata = { ...this.cluster.metadata, uid: bucket.uniqueName() };
    this.cluster = { ...this.cluster, metadata };
    const location = { ...schedule().spec.destination, cluster: otherThan(side) };
    this.bootstrapSource = { kind: "follow", location };
  }

  override next(prefix: string): string {
    return prefix === "token" || prefix === "pvc" ? this.bucket.uniqueName() : super.next(prefix);
  }

  override life(token: string): Site["present"] {
    return Object.assign(super.life(token), { clusterId: `c${token.slice(1)}` });
  }

  get data(): Data {
    return this.#data.get(this.present.clusterId) ?? { writes: "" };
  }

  write(): void {
    const writes = `${this.data.writes}${this.bucket.uniqueName()} `;
    this.#data.set(this.present.clusterId, { ...this.data, writes });
    this.present.revision = this.revision + 1;
  }

  get seedVolume(): string {
    return this.volumes.get(this.cluster.status?.seed ?? "")?.uid ?? "";
  }

  get replica(): Replica | undefined {
    return this.#replicas.get(this.seedVolume);
  }

  override observe(): Observed {
    const { spec, status } = this.cluster;
    const isRead = spec.pair !== undefined || status?.clusterID === undefined;
    return { ...super.observe(), lookUpJob: isRead ? this.lookUpJob : undefined };
  }

  override act(step: Step, version?: string): void {
    const isJob = step.kind === "create" && step.object.kind === "Job";
    const job = isJob ? (step.object as Job) : undefined;
    const flags = job?.spec?.template.spec?.containers[0]?.args ?? [];
    if (job && flags[1] === "newest") {
      const { name, annotations } = job.metadata;
      const digest = annotations?.[annotationTemplate] ?? "";
      const fresh = { state: "running", controlled: true, deleting: false, idleMs: 0 } as const;
      this.lookUpJob = { name, uid: this.next("job"), digest, ...fresh };
      this.#lookUpFlags = flags;
    } else if (step.kind === "delete" && step.uid === this.lookUpJob?.uid)
      this.lookUpJob = { ...this.lookUpJob, deleting: true };
    else super.act(step, version);
    if (flags[1] === "standby" || flags[1] === "restore") this.#seedFlags = flags;
  }

  /** One round of the archiver. A history gets its base in the second, unless it is the pair's first. */
  archive(): void {
    const { bucket, side, revision, record } = this;
    if (isStandby(this.cluster)) this.successor = undefined;
    const { clusterID } = this.cluster.status ?? {};
    const runs = this.hasSchedule && this.hasQuorum() && !isHandedOver(this.cluster);
    if (!runs || bucket.isDown || clusterID === undefined) return;
    const known = bucket.histories.get(clusterID);
    bucket.histories.set(clusterID, {
      ...{ side, clusterID, history: clusterID, revision, record, ...this.data },
      sequence: known?.sequence ?? bucket.histories.size + 1,
      isRestorable: known !== undefined || bucket.histories.size === 0,
    });
    const heir = bucket.restorable.find((it) => it.origin?.clusterID === clusterID);
    this.successor = heir?.origin && { cluster: heir.side, revision: heir.origin.revision };
  }

  override turn(): void {
    const seedJob = [...this.jobs.values()].find((it) => !it.done);
    if (seedJob?.command === "backup restore") {
      const source = this.bucket.histories.get(this.#seedFlag("key") ?? "");
      if (this.bucket.isDown || source === undefined) this.restoreResult = "DestinationUnreachable";
      else this.#fill(source, bump);
    }
    super.turn();
    const { held, end } = this.replica ?? {};
    if (seedJob?.report && held && end === "Taken") {
      const handover = { id: held.record.id, outcome: end, revision: held.revision };
      seedJob.report = { ...seedJob.report, handover };
    }
    this.#runLookUp();
  }

  #seedFlag(name: string): string | undefined {
    return this.#seedFlags.find((it) => it.startsWith(`--${name}=`))?.split("=")[1];
  }

  #fill(origin: Archived, added: number): void {
    this.restoreResult = origin.revision + added;
    this.#data.set(this.present.clusterId, { writes: origin.writes, origin });
  }

  /** The kubelet repeats a run that has failed. A Job that is being deleted runs once more. */
  #runLookUp(): void {
    const job = this.lookUpJob;
    if (job?.state === "running") {
      const report = this.isTooOld
        ? { ...failure("InvalidConfig"), features: [] }
        : this.bucket.lookUp(this.side, this.#lookUpFlags);
      const state = report.outcome === "Succeeded" ? "complete" : "running";
      this.lookUpJob = { ...job, report, state };
    } else if (job) this.lookUpJob = { ...job, idleMs: job.idleMs + 10_000 };
    if (job?.deleting) this.lookUpJob = undefined;
  }

  protected override runStandby(asked: string): boolean {
    if (this.seedVolume === "") return false;
    const replica = this.replica ?? {};
    this.#replicas.set(this.seedVolume, replica);
    if (replica.end === undefined && !this.bucket.isDown) {
      const source = this.#seedFlag("cluster");
      replica.held = this.bucket.restorable.findLast((it) => it.side === source);
      if (replica.held && this.#takeOver(replica.held, asked)) replica.end = "Taken";
    }
    if (replica.held === undefined) return false;
    if (replica.end === undefined && this.#promote(replica.held)) replica.end = "Promoted";
    if (replica.end !== undefined) this.#fill(replica.held, replica.end === "Taken" ? 0 : bump);
    return replica.end !== undefined;
  }

  #takeOver(held: Archived, asked: string): boolean {
    const { id, phase, standby } = held.record;
    const answers = this.bucket.answers[held.side];
    const isPromised = phase === "Closed" && this.#seedFlag("other-side") === standby;
    if (standby !== this.side || !(isPromised || [id, anyHandover].includes(asked))) return false;
    if (this.bucket.outcomes[held.side].has(id)) return false;
    if (phase === "Prepared" && !answers.has(id)) answers.set(id, this.seedVolume);
    const isOwn = answers.get(id) === this.seedVolume;
    if (!isOwn && asked !== id) this.bucket.claim(held.side, id, { says: "Voided" });
    if (!isOwn || phase !== "Closed") return false;
    this.#claimTaken(held, id, { folder: this.seedVolume });
    return true;
  }

  #promote(held: Archived): boolean {
    const { isDown, nextTurn } = this.bucket;
    const isSafe = this.promote === "IfSourceStopped" && this.isSourceStopped && !isDown;
    if (!isSafe && this.promote !== "Force") return false;
    if (!isDown && this.#seedFlag("other-side")) this.#claimTaken(held, `promoted-${nextTurn}`);
    return true;
  }

  #claimTaken(
    { side, clusterID: history, revision }: Archived,
    id: string,
    more: { folder?: string } = {},
  ): void {
    const turn = this.#seedFlag("other-side") && { turn: this.bucket.nextTurn };
    this.bucket.claim(side, id, {
      says: "Taken",
      standby: this.side,
      history,
      revision,
      ...turn,
      ...more,
    });
  }

  protected override runCommand(command: string): JobReport | undefined {
    const [, id = "", standby = ""] = /--id=(\S+)(?: --standby=(\S+))?/.exec(command) ?? [];
    if (!this.hasQuorum()) return undefined;
    if (command.startsWith("reopen")) return this.#reopen(id, command.includes("--if-voided"));
    return this.bucket.isDown ? undefined : this.#handOver(id, standby);
  }

  #handOver(id: string, standby: string): JobReport | undefined {
    const { bucket, side, revision } = this;
    const phase = this.record.id === id ? this.record.phase : "None";
    const outcome = bucket.outcomes[side].get(id)?.says;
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

  #reopen(id: string, ifVoided: boolean): JobReport | undefined {
    const note = this.bucket.isDown
      ? undefined
      : this.bucket.claim(this.side, id, { says: "Voided" });
    const outcome = note?.says === "Taken" || note?.says === "Voided" ? note.says : "Unknown";
    const bumped = this.record.phase === "Closed";
    if (bumped && ifVoided && outcome !== "Voided") {
      if (outcome === "Taken")
        return { ...done, handover: { id, outcome, revision: this.revision } };
      this.logged = { state: "Closed", problem: "The storage does not answer." };
      return undefined;
    }
    if (bumped) this.present.revision = this.revision + 2 * bump;
    if (this.record.id === id) this.setRecord({ phase: "Reopened" });
    return {
      ...done,
      handover: { id, outcome, revision: this.revision, ...(bumped && { bumped }) },
    };
  }
}
