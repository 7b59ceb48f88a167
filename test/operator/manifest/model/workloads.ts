// Kubernetes' own controllers and its kubelet: CronJobs, Jobs, Deployments, StatefulSets and their pods.

import type { V1ObjectMeta } from "@kubernetes/client-node";
import { encodeWithFacts } from "../../../../src/backup/report.ts";
import type { JobReport } from "../../../../src/backup/types.ts";
import { containerName } from "../../../../src/operator/cluster/objects/index.ts";
import { timeText } from "../../../../src/operator/runtime/index.ts";
import {
  type CronJob,
  controllerRef,
  type Deployment,
  type Job,
  type Pod,
  resources,
  type StatefulSet,
} from "../../../../src/operator/types/index.ts";
import type { Program } from "../../../sim/backups/program.ts";
import { mountSecrets, obstacleOf, startProgram } from "./container.ts";
import { memberOf } from "./members.ts";
import type { Namespace } from "./namespace.ts";

type Owner = Job | Deployment | StatefulSet;

interface Run {
  readonly pod: Pod;
  readonly owner: Owner;
  /** When the kubelet starts the container next. Undefined while it runs, and after its end. */
  startMs: number | undefined;
  program?: Program;
  blockedBy?: string | undefined;
  failures: number;
}

/** No pod starts sooner. */
const startMs = 1000;

export class Workloads {
  readonly #namespace: Namespace;
  /** By the pod's UID. */
  readonly #runs = new Map<string | undefined, Run>();

  constructor(namespace: Namespace) {
    this.#namespace = namespace;
  }

  get programs(): Program[] {
    return [...this.#runs.values()]
      .flatMap(({ program }) => (program ? [program, ...program.children] : []))
      .filter((it) => !it.isDead);
  }

  /** Whether a pod is about to start, or has work that will end. Repeated failures do not count. */
  get isBusy(): boolean {
    return [...this.#runs.values()].some(({ owner, program, failures, blockedBy, startMs }) => {
      const work = owner.kind === "Job" ? [program] : (program?.children ?? []);
      const isDue = startMs !== undefined && blockedBy === undefined;
      return failures === 0 && (isDue || work.some((it) => it?.isDead === false));
    });
  }

  /** Starts one Job of each CronJob for which `isDue` holds. */
  runCronJobs(isDue: (schedule: string) => boolean): void {
    const { api } = this.#namespace;
    for (const cronJob of api.all<CronJob>(resources.cronJobs)) {
      const { schedule = "", suspend, jobTemplate } = cronJob.spec ?? {};
      if (suspend || !isDue(schedule)) continue;
      const name = `${cronJob.metadata.name}-${Math.floor(this.#nowMs / 60_000)}`;
      const metadata = {
        ...marksOf(jobTemplate?.metadata),
        name,
        ownerReferences: [controllerRef(cronJob)],
      };
      const old = api.all<Job>(resources.jobs).filter((it) => isOf(it, cronJob));
      for (const job of old.slice(0, -2)) api.remove(job);
      api.put(resources.jobs, { metadata, spec: jobTemplate?.spec });
      api.put(resources.cronJobs, { ...cronJob, status: { lastScheduleTime: this.#now } });
    }
  }

  /** Updates the mounted Secrets, and spares the model the kubelet's back-off. */
  refresh(): void {
    for (const run of this.#runs.values()) {
      if (run.program) mountSecrets(run.pod, this.#namespace, run.program.files);
      if (run.startMs !== undefined) Object.assign(run, { startMs: 0, failures: 0 });
    }
  }

  sync(): void {
    const { api } = this.#namespace;
    for (const resource of [resources.jobs, resources.deployments, resources.statefulSets])
      for (const owner of api.all<Owner>(resource)) this.#syncPod(owner);
    for (const [uid, run] of this.#runs) {
      if (api.find(resources.pods, run.pod.metadata.name)?.metadata.uid !== uid) {
        this.#runs.delete(uid);
        run.program?.terminate();
        if (run.owner.kind === "StatefulSet") this.#namespace.members.stop(memberOf(run.pod));
      } else if (run.startMs !== undefined && run.startMs <= this.#nowMs) this.#start(run);
    }
  }

  get #nowMs(): number {
    return this.#namespace.clock.wallMs();
  }

  get #now(): string {
    return timeText(this.#nowMs);
  }

  #syncPod(owner: Owner): void {
    const { api } = this.#namespace;
    const { kind, metadata, spec } = owner;
    const run = this.#runs.values().find((it) => it.owner.metadata.uid === metadata.uid);
    const isWanted = (spec as Deployment["spec"])?.replicas !== 0;
    const isOutdated =
      kind === "Deployment" && run?.owner.metadata.generation !== metadata.generation;
    if (run && (!isWanted || isOutdated)) api.remove(run.pod);
    if (run || !isWanted) return;
    const name = `${metadata.name}-${kind === "StatefulSet" ? 0 : this.#namespace.place.scene.unique()}`;
    const own = marksOf(spec?.template.metadata);
    const labels = { ...own.labels, "batch.kubernetes.io/job-name": metadata.name };
    const pod = api.put(resources.pods, {
      metadata: { ...own, name, labels, ownerReferences: [controllerRef(owner)] },
      spec: spec?.template.spec,
      status: { phase: "Pending", startTime: this.#now },
    }) as Pod;
    const dueMs = this.#nowMs + startMs;
    this.#runs.set(pod.metadata.uid, { pod, owner, startMs: dueMs, failures: 0 });
  }

  #start(run: Run): void {
    const { members } = this.#namespace;
    const { pod, owner } = run;
    const waiting = obstacleOf(pod, this.#namespace);
    if (waiting && waiting.message !== run.blockedBy) this.#show(run, "Pending", { waiting });
    run.blockedBy = waiting?.message;
    if (waiting || (owner.kind === "StatefulSet" && members.start(pod) !== undefined)) return;
    run.startMs = undefined;
    this.#show(run, "Running", { running: { startedAt: this.#now } });
    const [command] = pod.spec?.containers[0]?.args ?? [];
    if (command === "util") this.#end(run, undefined);
    if (command !== "backup") return;
    run.program = startProgram(pod, this.#namespace);
    void run.program.ended.then((report) => report && this.#end(run, report));
  }

  /** `report` is undefined for `quoin util init`. */
  #end(run: Run, report: JobReport | undefined): void {
    const { api, members } = this.#namespace;
    const { pod, owner, program } = run;
    if (!this.#runs.has(pod.metadata.uid)) return;
    const isDone = report?.outcome !== "Failed" && owner.kind === "Job";
    const message = report ? encodeWithFacts(report) : "";
    const terminated = { exitCode: isDone ? 0 : 1, message, finishedAt: this.#now };
    if (!isDone && pod.spec?.restartPolicy !== "Never") {
      run.startMs = this.#nowMs + Math.min(300_000, 10_000 * 2 ** run.failures++);
      this.#show(run, "Running", { waiting: { reason: "CrashLoopBackOff" } }, { terminated });
      return;
    }
    if (isDone && memberOf(pod) !== "") members.fill(pod, program?.files, report);
    this.#show(run, isDone ? "Succeeded" : "Failed", { terminated });
    const type = isDone ? "Complete" : "Failed";
    const conditions = [{ type, status: "True", lastTransitionTime: this.#now }];
    const job = api.find(resources.jobs, owner.metadata.name);
    if (job === undefined || job.metadata.uid !== owner.metadata.uid) return;
    api.put(resources.jobs, {
      ...job,
      status: { startTime: job.metadata.creationTimestamp, conditions },
    });
  }

  #show({ pod, failures }: Run, phase: string, state: object, lastState?: object): void {
    const { api } = this.#namespace;
    const live = api.find<Pod>(resources.pods, pod.metadata.name);
    if (live === undefined) return;
    const ready = "running" in state;
    const conditions = [
      { type: "Ready", status: ready ? "True" : "False", lastTransitionTime: this.#now },
    ];
    const container = { ...live.status?.containerStatuses?.[0], ...(lastState && { lastState }) };
    const containerStatuses = [
      { ...container, name: containerName, ready, state, restartCount: failures },
    ];
    api.put(resources.pods, {
      ...live,
      status: { ...live.status, phase, conditions, containerStatuses },
    });
  }
}

const isOf = (job: Job, cronJob: CronJob): boolean =>
  job.metadata.ownerReferences?.[0]?.uid === cronJob.metadata.uid;

const marksOf = ({ labels = {}, annotations = {} }: V1ObjectMeta = {}) => ({ labels, annotations });
