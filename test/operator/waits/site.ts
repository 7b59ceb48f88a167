// A whole operator with simulated nodes and members, on a manual clock.

import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { FakeEtcd } from "../../../rigs/kube/kubelet.ts";
import { until } from "../../../rigs/until.ts";
import { createLogger, createRandom } from "../../../src/io/index.ts";
import { labelMember } from "../../../src/operator/cluster/objects/index.ts";
import type { AuthAdmin } from "../../../src/operator/etcd/index.ts";
import { Operator } from "../../../src/operator/operator.ts";
import { parseOptions } from "../../../src/operator/options.ts";
import { timeText } from "../../../src/operator/runtime/index.ts";
import {
  type ConditionType,
  conditionOf,
  type EtcdCluster,
  type Job,
  type Pod,
  resources,
  type StatefulSet,
} from "../../../src/operator/types/index.ts";
import { ManualClock } from "../runtime/manual-clock.ts";
import { MemoryApi } from "./memory-api.ts";

const flags = [
  "--leader-elect=false",
  "--metrics-bind-address=127.0.0.1:0",
  "--health-probe-bind-address=127.0.0.1:0",
  "--cluster-domain=cluster.local",
];

const memberOf = (pod: Pod): string => pod.metadata.labels?.[labelMember] ?? "";

export class Site implements AsyncDisposable {
  readonly clock = new ManualClock();
  readonly api: MemoryApi = new MemoryApi(this.clock);
  random = createRandom();
  readonly etcd = new FakeEtcd();
  /** While this is false, new pods are unschedulable. */
  hasRoom = true;
  /** The operator's log. A test fails if any line is left at its end. */
  readonly warnings: string[] = [];
  #stop: (() => Promise<unknown>) | undefined;

  /** Stops the operator that runs, and starts another one. */
  async start(...more: string[]): Promise<void> {
    await this.#stop?.();
    const stop = new AbortController();
    const { requests } = this.api;
    const auth: Partial<AuthAdmin> = { page: async () => undefined };
    const ended = new Operator(parseOptions([...flags, ...more], {}), {
      api: this.api.client(),
      etcd: this.etcd,
      auth: auth as AuthAdmin,
      clock: this.clock,
      random: this.random,
      logger: createLogger({ level: "warn", write: (line) => this.warnings.push(line) }),
      endpointOf: (pod) =>
        pod.status?.phase === "Running" ? `http://${memberOf(pod)}` : undefined,
    }).run(stop.signal);
    this.#stop = () => {
      stop.abort();
      return ended;
    };
    await until("the operator's first request", () => this.api.requests > requests);
  }

  create(name: string, spec: object = {}): void {
    const whole = { replicas: 3, storage: { size: "1Gi" }, ...spec };
    this.api.put(resources.etcdClusters, { metadata: { name }, spec: whole });
  }

  cluster(name: string): EtcdCluster {
    return this.api.find<EtcdCluster>(resources.etcdClusters, name) ?? assert.fail(`no ${name}`);
  }

  reason(name: string, type: ConditionType): string | undefined {
    return conditionOf(this.cluster(name), type)?.reason;
  }

  /** Returns the operator's requests a minute. */
  async run(seconds: number): Promise<number> {
    const { requests } = this.api;
    for (let i = 0; i < seconds; i++) {
      this.clock.advance(1_000);
      // Each worker takes one key in a turn of the event loop.
      for (let turn = 0; turn < 20; turn++) await setImmediate();
      this.runJobs();
      for (const owner of this.api.all<StatefulSet>(resources.statefulSets)) this.#runPod(owner);
    }
    return ((this.api.requests - requests) * 60) / seconds;
  }

  /** Returns the simulated seconds. Making a key takes real time, so they mean nothing across that. */
  async runUntil(what: string, holds: () => boolean): Promise<number> {
    const fromMs = this.clock.nowMs();
    await until(what, () => this.run(1).then(holds), 20, 2);
    return (this.clock.nowMs() - fromMs) / 1_000;
  }

  /** Deletes pods whose replacements cannot be scheduled. */
  drain(pods = this.api.all<Pod>(resources.pods)): void {
    this.hasRoom = false;
    for (const pod of pods) {
      this.etcd.stop(memberOf(pod));
      this.api.remove(pod);
    }
  }

  protected runJobs(): void {
    for (const owner of this.api.all<Job>(resources.jobs)) this.#runPod(owner);
  }

  #runPod(owner: Job | StatefulSet): void {
    const {
      kind,
      apiVersion,
      metadata: { name, uid },
    } = owner;
    const { metadata, spec } = owner.spec?.template ?? {};
    const ownerReferences = [{ kind, apiVersion, name, uid, controller: true }];
    const pod = {
      metadata: { ...metadata, name: `${name}-0`, ownerReferences },
      spec,
    } as unknown as Pod;
    const phase = this.api.find<Pod>(resources.pods, pod.metadata.name)?.status?.phase;
    if (phase !== undefined && (phase !== "Pending" || !this.hasRoom)) return;
    const lastTransitionTime = timeText(this.clock.wallMs());
    const write = (phase: string, type: string, status: string): unknown =>
      this.api.put(resources.pods, {
        ...pod,
        status: { phase, conditions: [{ type, status, lastTransitionTime }] },
      });
    if (!this.hasRoom) write("Pending", "PodScheduled", "False");
    else if (kind === "Job") {
      this.etcd.init(pod);
      write("Succeeded", "Ready", "False");
      this.api.put(resources.jobs, {
        ...owner,
        status: { conditions: [{ type: "Complete", status: "True" }] },
      });
    } else if (this.etcd.start(pod) === undefined) write("Running", "Ready", "True");
    else if (phase === undefined) {
      // The process waits until the cluster lists it.
      const containerStatuses = [{ name: "quoin", state: { running: {} } }];
      this.api.put(resources.pods, { ...pod, status: { phase: "Pending", containerStatuses } });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop?.();
    assert.deepEqual(this.warnings.slice(0, 3), []);
  }
}
