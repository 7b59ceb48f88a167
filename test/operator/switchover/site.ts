/** The model of a cluster that can hand over, take over and become a standby, with the commands of its Jobs. */
import type { HandoverStatus, JobReport, Successor } from "../../../src/backup/index.ts";
import {
  annotationConsentTime,
  annotationPromote,
  annotationSource,
  annotationTemplate,
  recordedSecretVersions,
} from "../../../src/operator/cluster/objects/index.ts";
import type {
  Observed,
  ObservedHandover,
  ObservedMember,
  ObservedStandaloneJob,
} from "../../../src/operator/cluster/observe/index.ts";
import type { Step } from "../../../src/operator/cluster/plan/index.ts";
import type { HandoverRecord } from "../../../src/operator/etcd/index.ts";
import {
  type ConditionType,
  conditionOf,
  type EtcdBackup,
  type EtcdBackupStatus,
  type EtcdClusterSpec,
  isHandingOver,
  type StandbySpec,
} from "../../../src/operator/types/index.ts";
import { schedule } from "../backup/records.ts";
import { Refused, World } from "../world.ts";

/** What the two sides share. Handovers are listed by their ID. */
export class SharedStorage {
  readonly ready = new Set<string>();
  /** The last revision of a closed source. */
  readonly closed = new Map<string, number>();
  readonly outcomes = new Map<string, "Taken" | "Voided">();
}

const none: HandoverRecord = { phase: "None", id: "", standby: "", index: 0, revision: 0 };
const location = { s3: { bucket: "b" } };
const done = { outcome: "Succeeded", message: "Done.", seconds: {} } as const;

export const standbySpec = (standby: StandbySpec): Pick<EtcdClusterSpec, "bootstrap"> => ({
  bootstrap: { restore: { source: { location }, standby } },
});

export class Site extends World {
  readonly storage: SharedStorage;
  /** By token. */
  readonly records = new Map<string, HandoverRecord>();
  job: ObservedStandaloneJob | undefined;
  logged: HandoverStatus | undefined;
  /** What the Job of a closed cluster complains of. */
  problem = "";
  isJobOnDeadNode = false;
  /** The content of the standby's promotion file. */
  promote: string | undefined;
  consentTime: string | undefined;
  /** The revision that the standby has without a handover. */
  replayed = 1;
  successor: Successor | undefined;
  hasSchedule = true;
  isTooOld = false;
  readonly backups = new Map<string, EtcdBackup>();
  backupResult: EtcdBackupStatus = { phase: "Succeeded" };
  /** The operator is killed before each step for which this is true. */
  isKilled = (): boolean => false;

  constructor(name: string, storage: SharedStorage, spec: Partial<EtcdClusterSpec> = {}) {
    super(name, { replicas: 3, storage: { size: "1Gi" }, ...spec });
    this.storage = storage;
    this.bootstrapSource = { kind: "follow", location };
  }

  get record(): HandoverRecord {
    return this.records.get(this.cluster.status?.clusterToken ?? "") ?? none;
  }

  setRecord(change: Partial<HandoverRecord>): void {
    const next = {
      ...this.record,
      ...change,
      index: this.record.index + 1,
      revision: this.revision,
    };
    this.records.set(this.cluster.status?.clusterToken ?? "", next);
  }

  get revision(): number {
    return this.present.revision ?? 1;
  }

  /** Whether the client Service leads to members that take writes. */
  get serves(): boolean {
    const { selector = {} } = this.services.get(`${this.cluster.metadata.name}-client`)?.spec ?? {};
    const token = selector["quoin.dev/cluster-token"] ?? "";
    const incarnation = this.incarnations.get(token);
    return (
      incarnation !== undefined &&
      this.hasQuorum(incarnation) &&
      this.records.get(token)?.phase !== "Closed"
    );
  }

  says(type: ConditionType): string {
    const { status, reason, message } = conditionOf(this.cluster, type) ?? {};
    return `${status} ${reason}: ${message}`;
  }

  override observe(): Observed {
    const seen = super.observe();
    const isClosed = this.record.phase === "Closed";
    const closed = (m: ObservedMember): ObservedMember =>
      isClosed && m.pod && m.probe
        ? { ...m, pod: { ...m.pod, ready: false }, probe: { ...m.probe, closed: true } }
        : m;
    const isRead = seen.live && (isClosed || isHandingOver(this.cluster));
    const pod = { name: "pod", uid: "pod", ...(this.promote && { promote: this.promote }) };
    const state = this.storage.ready.has(this.#awaited) ? "AwaitingHandover" : "Following";
    return {
      ...seen,
      ...(this.bootstrapSource && { bootstrapSource: this.bootstrapSource }),
      members: seen.members.map(closed),
      handover: { ...this.#observeObjects(), record: isRead ? this.record : undefined },
      ...(this.#standbyJob && { standby: { pod, report: { state }, reportedAt: this.now } }),
    };
  }

  #observeObjects(): ObservedHandover {
    const { demotion, handedOverToken } = this.cluster.status ?? {};
    const archive = { history: "h1", ...(this.successor && { successor: this.successor }) };
    const volumesOfLastHandover = [...this.volumes.values()]
      .filter((it) => it.detached && it.token === handedOverToken)
      .map(({ claim, uid }) => ({ name: claim, uid }));
    return {
      schedules: this.hasSchedule ? [schedule({ continuous: {} }, { archive })] : [],
      job: this.job,
      logged: this.job && this.logged,
      backup: this.backups.get(demotion?.backup ?? ""),
      volumesOfLastHandover,
    };
  }

  get #standbyJob() {
    return [...this.jobs.values()].find((it) => it.command === "backup standby" && !it.done);
  }

  get #awaited(): string {
    return this.promote?.split(" ")[1] ?? "";
  }

  override act(step: Step, version?: string): void {
    if (this.isKilled()) throw new Refused("killed");
    if (step.kind === "annotatePod") {
      this.promote = step.annotations[annotationPromote] ?? undefined;
      this.consentTime = step.annotations[annotationConsentTime] ?? undefined;
    } else if (step.kind === "close") {
      if (this.isTooOld || step.after !== this.record.index) throw new Refused("not yet");
      this.setRecord({ phase: "Closed", id: step.id, standby: "" });
    } else if (step.kind === "delete" && step.uid === this.job?.uid)
      this.job = step.inBackground ? undefined : { ...this.job, deleting: true };
    else if (step.kind !== "create" || !this.#create(step.object)) super.act(step, version);
  }

  /** False for the objects that `World` knows. */
  #create(object: Extract<Step, { kind: "create" }>["object"]): boolean {
    const { name, annotations = {} } = object.metadata;
    if (object.kind === "EtcdBackup") {
      this.backups.set(name, object as EtcdBackup);
      return true;
    }
    if (!name.endsWith("-handover")) {
      if (object.kind === "Job") this.promote = undefined;
      return false;
    }
    const source = annotations[annotationSource] ?? "";
    const digest = annotations[annotationTemplate] ?? "";
    const fresh = { state: "running", controlled: true, deleting: false, idleMs: 0 } as const;
    const secretVersions = recordedSecretVersions(annotations);
    this.job = { name, uid: this.next("job"), source, digest, secretVersions, ...fresh };
    this.logged = undefined;
    return true;
  }

  override tick(): void {
    if (this.frozen) return;
    const job = this.#standbyJob;
    const id = this.#awaited;
    const isPromoted = job !== undefined && this.runStandby(id);
    if (job && !isPromoted) this.badDigests.add(job.digest);
    else this.badDigests.clear();
    super.tick();
    if (job?.report && id)
      job.report = {
        ...job.report,
        handover: { id, outcome: "Taken", revision: Number(this.restoreResult) },
      };
    for (const [name, it] of this.backups)
      this.backups.set(name, { status: this.backupResult, ...it });
    // A Job that is being deleted takes one more step.
    const report =
      this.job?.state === "running" ? this.runCommand(this.job.source ?? "") : undefined;
    const state = report?.outcome === "Succeeded" ? "complete" : "running";
    if (this.job && report) this.job = { ...this.job, report, state };
    if (this.job?.deleting && !this.isJobOnDeadNode) this.job = undefined;
  }

  protected runStandby(id: string): boolean {
    const { ready, closed, outcomes } = this.storage;
    this.restoreResult = closed.get(id) ?? this.replayed + 1_000_000_000;
    if (this.promote === "Force") return true;
    if (id === "" || outcomes.has(id)) return false;
    ready.add(id);
    if (closed.has(id)) outcomes.set(id, "Taken");
    return closed.has(id);
  }

  /** One step of `hand-over` or `reopen`. */
  protected runCommand(command: string): JobReport | undefined {
    const [, id = "", standby = ""] = /--id=(\S+)(?: --standby=(\S+))?/.exec(command) ?? [];
    if (command.startsWith("reopen")) return this.#reopen(id);
    const { ready, closed, outcomes } = this.storage;
    const { phase, id: present, revision } = this.record;
    if (phase === "Closed" && present === id) {
      if (outcomes.get(id) === "Taken")
        return { ...done, handover: { id, outcome: "Taken", revision } };
      closed.set(id, revision);
      this.logged = { state: "Stored", revision, ...(this.problem && { problem: this.problem }) };
    } else if (outcomes.has(id)) {
      return { outcome: "Failed", reason: "HandoverUsed", message: "It was used.", seconds: {} };
    } else if (ready.has(id) && this.hasQuorum()) {
      this.setRecord({
        phase: phase === "Prepared" && present === id ? "Closed" : "Prepared",
        id,
        standby,
      });
    } else this.logged = { state: "Preparing", problem: "No standby is ready." };
    return undefined;
  }

  #reopen(id: string): JobReport {
    const outcome = this.storage.outcomes.get(id) ?? "Voided";
    this.storage.outcomes.set(id, outcome);
    const bumped = this.record.phase === "Closed";
    if (bumped) this.present.revision = this.revision + 2_000_000_000;
    if (this.record.id === id) this.setRecord({ phase: "Reopened" });
    return {
      ...done,
      handover: { id, outcome, revision: this.revision, ...(bumped && { bumped }) },
    };
  }
}
