/** Kubernetes' Job and CronJob controllers, its garbage collector, and the kubelets of Jobs' pods. */

import assert from "node:assert/strict";
import { type KubeApi, timeText } from "../../../src/operator/runtime/index.ts";
import {
  type CronJob,
  controllerRef,
  isControlledBy,
  type Job,
  type KubeObject,
  type Pod,
  resources,
} from "../../../src/operator/types/index.ts";
import type { Clock } from "../../../src/ports/index.ts";
import { MemoryApi } from "../waits/memory-api.ts";

/** A success with its report, or a pod that its kubelet fails. Undefined keeps the pod running. */
export type Ending = { readonly report: string } | "Failed" | undefined;

/** Every CronJob has this period, whatever its schedule is. */
export const cronMs = 120_000;
const graceMs = 30_000;

export const isLive = ({ status }: Pod): boolean =>
  status?.phase !== "Failed" && status?.phase !== "Succeeded";

const has = (job: Job, ...types: string[]): boolean =>
  job.status?.conditions?.some((it) => types.includes(it.type)) === true;

/** What the Job controller remembers of a Job. */
interface Failures {
  readonly pods: Set<string>;
  lastMs: number;
}

export class JobControllers extends MemoryApi {
  /** Their kubelets do nothing. Each pod gets a node of its own. */
  readonly deadNodes = new Set<string>();
  /** How many init containers admission adds to each pod. */
  injected = 0;
  /** How long a deleted pod takes to end. */
  stopMs = 2000;
  /** What becomes of a pod that has run for this long. */
  ending: (pod: Pod, ageMs: number) => Ending = () => undefined;
  /** When each pod was created. */
  readonly births: number[] = [];
  readonly #clock: Clock;
  readonly #logs = new Map<string, string>();
  readonly #failures = new Map<string | undefined, Failures>();

  constructor(clock: Clock) {
    super(clock);
    this.#clock = clock;
  }

  get #nowMs(): number {
    return this.#clock.wallMs();
  }

  get jobPods(): Pod[] {
    return this.all<Pod>(resources.pods).filter(isOfJob);
  }

  /** A Job's pod stays until its kubelet has ended it. */
  override remove(object: KubeObject): void {
    const pod = this.find<Pod>(resources.pods, object.metadata.name);
    if (object.kind !== "Pod" || !pod || !isOfJob(pod) || !isLive(pod)) super.remove(object);
    else if (pod.metadata.deletionTimestamp === undefined)
      this.#mark(pod, { deletionTimestamp: timeText(this.#nowMs + graceMs) });
  }

  /** The taint out-of-service: Kubernetes fails and removes the node's deleted pods. */
  fence(node: string): void {
    for (const pod of this.jobPods.filter((it) => it.spec?.nodeName === node))
      this.#end(pod, "Failed");
  }

  override client(): KubeApi {
    const client = super.client();
    const logs = this.#logs;
    return Object.assign(client, {
      delete: async (...[resource, namespace, name, options]: Parameters<KubeApi["delete"]>) => {
        const object = await client.get(resource, namespace, name);
        assert.ok(!isOfJob(object), "the operator leaves a Job's pods to Kubernetes");
        if (object.kind !== "Job" || options?.propagation !== "Foreground")
          return this.remove(object);
        const deletionTimestamp = timeText(this.#nowMs);
        this.#mark(object, { deletionTimestamp, finalizers: ["foregroundDeletion"] });
      },
      async *logs(_namespace: string, pod: string) {
        yield* ['{"level":"info","msg":"working"}', logs.get(pod) ?? ""];
      },
    });
  }

  /** One second. */
  tick(): void {
    for (const cronJob of this.all<CronJob>(resources.cronJobs)) this.#syncCronJob(cronJob);
    for (const job of this.all<Job>(resources.jobs)) this.#syncJob(job);
    for (const pod of this.jobPods) this.#syncPod(pod);
  }

  #mark(object: KubeObject, metadata: object): void {
    const resource = object.kind === "Pod" ? resources.pods : resources.jobs;
    this.put(resource, { ...object, metadata: { ...object.metadata, ...metadata } });
  }

  #syncCronJob(cronJob: CronJob): void {
    const { name, uid = "" } = cronJob.metadata;
    const own = this.all<Job>(resources.jobs).filter((it) => isControlledBy(it, uid));
    const isBusy = own.some((it) => !has(it, "Complete", "Failed"));
    if (isBusy || cronJob.spec?.suspend || this.#nowMs % cronMs !== 0) return;
    for (const job of own.slice(0, -2)) this.remove(job);
    const { metadata, spec } = cronJob.spec?.jobTemplate ?? {};
    this.put(resources.jobs, {
      metadata: {
        labels: metadata?.labels ?? {},
        annotations: metadata?.annotations ?? {},
        name: `${name}-${this.#nowMs / cronMs}`,
        ownerReferences: [controllerRef(cronJob)],
      },
      spec,
    });
  }

  /** Follows syncJob and enactJobFinished in pkg/controller/job/job_controller.go. */
  #syncJob(job: Job): void {
    const { uid, deletionTimestamp } = job.metadata;
    const pods = this.jobPods.filter((it) => isControlledBy(it, uid ?? ""));
    if (deletionTimestamp !== undefined) {
      for (const object of pods.length > 0 ? pods : [job]) this.remove(object);
      return;
    }
    if (has(job, "Complete", "Failed")) return;
    const { podFailurePolicy, podReplacementPolicy, activeDeadlineSeconds } = job.spec ?? {};
    const awaitsEnd = podFailurePolicy !== undefined || podReplacementPolicy === "Failed";
    const terminating = pods.filter((it) => isLive(it) && it.metadata.deletionTimestamp);
    const active = pods.filter((it) => isLive(it) && !terminating.includes(it));
    const failures = this.#failures.getOrInsert(uid, { pods: new Set(), lastMs: 0 });
    for (const pod of pods) {
      const isFailed = pod.status?.phase === "Failed" || (!awaitsEnd && terminating.includes(pod));
      if (isFailed && !failures.pods.has(pod.metadata.name)) failures.lastMs = this.#nowMs;
      if (isFailed) failures.pods.add(pod.metadata.name);
    }
    const failed = failures.pods.size;
    const startTime = String(job.status?.startTime ?? timeText(this.#nowMs));
    const conditions: { type: string; reason?: string }[] = [...(job.status?.conditions ?? [])];
    const add = (type: string, reason?: string): void => {
      const condition = { type, status: "True", lastTransitionTime: timeText(this.#nowMs) };
      conditions.push({ ...condition, ...(reason && { reason }) });
    };
    const pauseMs = failed === 0 ? 0 : Math.min(10_000 * 2 ** (failed - 1), 600_000);
    if (conditions.length > 0) {
      for (const pod of active) this.remove(pod);
      if (!pods.some(isLive))
        add(has(job, "FailureTarget") ? "Failed" : "Complete", conditions[0]?.reason);
    } else if (pods.some((it) => it.status?.phase === "Succeeded")) add("SuccessCriteriaMet");
    else if (this.#nowMs - Date.parse(startTime) >= 1000 * (activeDeadlineSeconds ?? Infinity))
      add("FailureTarget", "DeadlineExceeded");
    else if (active.length + (awaitsEnd ? terminating.length : 0) === 0)
      if (this.#nowMs >= failures.lastMs + pauseMs) this.#createPod(job);
    const status = { startTime, conditions, failed, terminating: terminating.length };
    if (JSON.stringify(status) !== JSON.stringify(job.status))
      this.put(resources.jobs, { ...job, status });
  }

  #createPod(job: Job): void {
    const number = this.births.push(this.#nowMs);
    const { metadata, spec } = job.spec?.template ?? {};
    const initContainers = Array.from({ length: this.injected }, (_, i) => ({ name: `init${i}` }));
    this.put(resources.pods, {
      metadata: {
        name: `${job.metadata.name}-${number}`,
        labels: { ...metadata?.labels, "batch.kubernetes.io/job-name": job.metadata.name },
        ownerReferences: [controllerRef(job)],
      },
      spec: { ...spec, initContainers, nodeName: `node-${number}` },
      status: {
        phase: "Running",
        startTime: timeText(this.#nowMs),
        containerStatuses: [{ name: "quoin", state: { running: {} } }],
      },
    });
  }

  #syncPod(pod: Pod): void {
    const { deletionTimestamp, creationTimestamp = "" } = pod.metadata;
    if (!isLive(pod)) {
      if (deletionTimestamp !== undefined) this.remove(pod);
    } else if (this.deadNodes.has(pod.spec?.nodeName ?? "")) return;
    else if (deletionTimestamp === undefined)
      this.#end(pod, this.ending(pod, this.#nowMs - Date.parse(creationTimestamp)));
    else if (this.#nowMs >= Date.parse(deletionTimestamp) - graceMs + this.stopMs)
      this.#end(pod, "Failed");
  }

  /** The cut is that of normalizeStatus in pkg/kubelet/status/status_manager.go. */
  #end(pod: Pod, ending: Ending): void {
    if (ending === undefined) return;
    const report = ending === "Failed" ? "" : ending.report;
    this.#logs.set(pod.metadata.name, report);
    const containers = 1 + (pod.spec?.initContainers?.length ?? 0);
    const terminated = {
      exitCode: ending === "Failed" ? 137 : 0,
      finishedAt: timeText(this.#nowMs),
      message: Buffer.from(report)
        .subarray(0, Math.floor(12_288 / containers))
        .toString(),
    };
    this.put(resources.pods, {
      ...pod,
      status: {
        ...pod.status,
        phase: ending === "Failed" ? "Failed" : "Succeeded",
        containerStatuses: [{ name: "quoin", state: { terminated } }],
      },
    });
  }
}

const isOfJob = ({ metadata }: KubeObject): boolean =>
  metadata.ownerReferences?.[0]?.kind === "Job";
