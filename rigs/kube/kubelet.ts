/**
 * Simulates nodes and members for a real API server. It writes pod status as a kubelet would, and
 * answers the operator as etcd would. StatefulSets, Jobs and garbage collection use the real
 * controllers.
 */

import { crc32 } from "node:zlib";
import { createClock, createLogger, createRandom } from "../../src/io/index.ts";
import { quoinVersion } from "../../src/lib/version.ts";
import {
  labelComponent,
  labelMember,
  quantityBytes,
} from "../../src/operator/cluster/objects/index.ts";
import type {
  ChangeResult,
  EtcdAdmin,
  EtcdMemberList,
  EtcdStatus,
  HandoverRecord,
  SeedAccess,
} from "../../src/operator/etcd/index.ts";
import { Informer, type KubeApi } from "../../src/operator/runtime/index.ts";
import { type Pod, resources } from "../../src/operator/types/index.ts";

interface Member {
  readonly id: string;
  name: string;
  readonly peerUrl: string;
  learner: boolean;
}

const memberName = (pod: Pod): string => pod.metadata.labels?.[labelMember] ?? "";
/** Hexadecimal, as a real one. */
export const clusterIdOf = (token: string): string => crc32(token).toString(16);
const flag = (pod: Pod, name: string): string =>
  pod.spec?.containers[0]?.args?.find((a) => a.startsWith(`--${name}=`))?.slice(name.length + 3) ??
  "";

/** The process runs, and waits until the cluster lists it. */
const notAdded = "not added";

/** Simulated clusters, by initial-cluster-token. */
export class FakeEtcd implements EtcdAdmin {
  readonly clusters = new Map<string, { members: Member[]; leader: string | undefined }>();
  /** Member id by volume and the pods that run, with their cluster's token. */
  readonly data = new Map<string, { id: string; token: string }>();
  readonly running = new Map<string, { podUid: string; token: string }>();
  /** By token. */
  readonly records = new Map<string, HandoverRecord>();
  /** By token. */
  readonly dbSizeBytes = new Map<string, number>();
  /** The largest memory request that a node grants. */
  nodeMemoryBytes = Number.POSITIVE_INFINITY;
  /** The members whose new pods find no node for their volumes. */
  readonly stranded = new Set<string>();
  formed = 0;
  /** Order in which members were started, restarts included. */
  readonly starts: string[] = [];
  readonly moves: string[] = [];
  #ids = 0;

  secure(): void {}

  /** Imports are tested with real etcd. */
  readonly survey = (): Promise<never> => Promise.reject(new Error("no old cluster"));
  readonly digest = this.survey;
  readonly isolated = (): EtcdAdmin => this;

  /** What `quoin util init` does. */
  init(pod: Pod): void {
    const member = memberName(pod);
    if (this.data.has(member)) return;
    const token = flag(pod, "initial-cluster-token");
    this.formed += 1;
    this.#ids += 1;
    const id = `a${this.#ids}`;
    const peerUrl = flag(pod, "initial-advertise-peer-urls");
    this.data.set(member, { id, token });
    this.clusters.set(token, {
      members: [{ id, name: member, peerUrl, learner: false }],
      leader: undefined,
    });
  }

  /** What `quoin server` does; returns why it ends, or undefined when it runs. */
  start(pod: Pod): string | undefined {
    const member = memberName(pod);
    const token = flag(pod, "initial-cluster-token");
    const cluster = this.clusters.get(token);
    let data = this.data.get(member);
    if (data === undefined) {
      const me = cluster?.members.find(
        (m) => m.name === "" && m.peerUrl === flag(pod, "initial-advertise-peer-urls"),
      );
      if (me === undefined) return notAdded;
      me.name = member;
      data = { id: me.id, token };
      this.data.set(member, data);
    }
    if (!cluster?.members.some((m) => m.id === data.id)) return "removed from the cluster";
    this.running.set(member, { podUid: pod.metadata.uid ?? "", token });
    this.starts.push(member);
    this.elect(token);
    return undefined;
  }

  stop(member: string): void {
    const run = this.running.get(member);
    this.running.delete(member);
    if (run) this.elect(run.token);
  }

  elect(token: string): void {
    const cluster = this.clusters.get(token);
    if (cluster === undefined) return;
    const up = cluster.members.filter((m) => !m.learner && this.running.has(m.name));
    const voters = cluster.members.filter((m) => !m.learner);
    const quorum = up.length > voters.length / 2;
    if (!quorum) cluster.leader = undefined;
    else if (!up.some((m) => m.id === cluster.leader)) cluster.leader = up[0]?.id;
  }

  isVoter(member: string): boolean {
    const token = this.running.get(member)?.token ?? "";
    const found = this.clusters.get(token)?.members.find((m) => m.name === member);
    return found?.learner === false && this.clusters.get(token)?.leader !== undefined;
  }

  #of(endpoint: string): {
    members: Member[];
    leader: string | undefined;
    token: string;
    name: string;
  } {
    const name = new URL(endpoint).hostname;
    const token = this.running.get(name)?.token;
    const cluster = token === undefined ? undefined : this.clusters.get(token);
    if (token === undefined || cluster === undefined) throw new Error(`${name} is silent`);
    return { ...cluster, token, name };
  }

  #led(endpoint: string): { members: Member[]; leader: string | undefined } {
    const { leader, token } = this.#of(endpoint);
    if (leader === undefined) throw new Error("etcdserver: no leader");
    return this.clusters.get(token) as { members: Member[]; leader: string | undefined };
  }

  async status(endpoint: string): Promise<EtcdStatus> {
    const { members, leader, token, name } = this.#of(endpoint);
    const me = members.find((m) => m.name === name);
    // Tests also give this object to operators before 0.11, which read the alarms from texts.
    const forOldOperators = { errors: [] };
    return {
      clusterId: clusterIdOf(token),
      memberId: me?.id ?? "0",
      ...(leader ? { leader } : {}),
      learner: me?.learner ?? false,
      version: quoinVersion,
      raftTerm: 2,
      raftIndex: 7,
      revision: 7,
      dbSizeBytes: this.dbSizeBytes.get(token) ?? 4096,
      alarms: [],
      ...forOldOperators,
      ...(this.records.get(token)?.phase === "Closed" && { closed: true }),
      clientPort: { plainClients: [], authEnabled: false },
    };
  }

  async memberList(endpoint: string): Promise<EtcdMemberList> {
    const { members } = this.#led(endpoint);
    const list = members.map(({ peerUrl, ...m }) => ({ ...m, peerUrls: [peerUrl] }));
    return { clusterId: clusterIdOf(this.#of(endpoint).token), members: list };
  }

  async memberAddLearner(endpoint: string, peerUrl: string): Promise<ChangeResult> {
    const cluster = this.#led(endpoint);
    if (cluster.members.some((m) => m.peerUrl === peerUrl)) return "done";
    if (cluster.members.some((m) => m.learner)) throw new Error("etcdserver: too many learners");
    this.#ids += 1;
    cluster.members.push({ id: `a${this.#ids}`, name: "", peerUrl, learner: true });
    return "done";
  }

  async handover(endpoint: string): Promise<HandoverRecord> {
    this.#led(endpoint);
    const none = { phase: "None", id: "", standby: "", index: 0, revision: 0 } as const;
    return this.records.get(this.#of(endpoint).token) ?? none;
  }

  /** These members have a fixed revision. */
  raiseRevision(): Promise<ChangeResult> {
    return Promise.reject(new Error("a fake member cannot raise its revision"));
  }

  async closeCluster(endpoint: string, id: string, after: number): Promise<ChangeResult> {
    const record = { phase: "Closed", id, standby: "", index: after + 1, revision: 7 } as const;
    this.records.set(this.#of(endpoint).token, record);
    return "done";
  }

  /** These members are of version 0.1. */
  readonly quotas = async (): Promise<"unsupported"> => "unsupported";
  readonly setQuota = (): Promise<never> => Promise.reject(new Error("unknown service"));

  async hashKV(endpoint: string): ReturnType<EtcdAdmin["hashKV"]> {
    this.#of(endpoint);
    return { hash: 7, compactRevision: -1 };
  }

  async memberPromote(endpoint: string, id: string): Promise<ChangeResult> {
    const member = this.#led(endpoint).members.find((m) => m.id === id);
    if (member === undefined) throw new Error("etcdserver: member not found");
    if (!this.running.has(member.name)) return "notYet";
    member.learner = false;
    return "done";
  }

  async memberUpdate(endpoint: string, id: string, peerUrl: string): Promise<ChangeResult> {
    const cluster = this.#led(endpoint);
    cluster.members = cluster.members.map((m) => (m.id === id ? { ...m, peerUrl } : m));
    return "done";
  }

  async memberRemove(endpoint: string, id: string): Promise<ChangeResult> {
    const { token } = this.#of(endpoint);
    const cluster = this.#led(endpoint);
    cluster.members = cluster.members.filter((m) => m.id !== id);
    this.elect(token);
    return "done";
  }

  async moveLeader(endpoint: string, id: string): Promise<void> {
    const { name } = this.#of(endpoint);
    const cluster = this.#led(endpoint);
    if (cluster.members.find((m) => m.name === name)?.id !== cluster.leader) {
      throw new Error("etcdserver: not leader");
    }
    if (cluster.members.find((m) => m.id === id)?.learner !== false) {
      throw new Error("etcdserver: bad leader transferee");
    }
    this.moves.push(`${name} -> ${cluster.members.find((m) => m.id === id)?.name}`);
    cluster.leader = id;
  }

  async seedAccess(endpoint: string): Promise<SeedAccess> {
    this.#led(endpoint);
    return { isPrepared: true, others: [] };
  }

  async prepareAccess(): Promise<void> {}

  tidy(): void {}
  close(): void {}
}

/** The operator never writes pod status, so `resources` has no entry for it. */
const statusOfPods = { ...resources.pods, subresource: "status" };

/** Writes pod status until the signal is aborted. Running members are left alone. */
export async function runKubelet(
  api: KubeApi,
  etcd: FakeEtcd,
  signal: AbortSignal,
  namespace?: string,
): Promise<void> {
  const others = new Set(etcd.running.keys());
  const clock = createClock();
  const pods = new Informer<Pod>({
    api,
    namespace,
    resource: resources.pods,
    random: createRandom(),
    onChange() {},
    // A test that has restarted the API server should not wait for a long back-off.
    clock: { ...clock, after: (ms, then) => clock.after(Math.min(ms, 250), then) },
    logger: createLogger({ level: "error", write() {} }),
  });
  void pods.run(signal);
  /** By UID, the version that the last write has made. An older copy would repeat that step. */
  const written = new Map<string | undefined, number>();
  while (!signal.aborted) {
    try {
      const items = [...pods.values()];
      const alive = new Set(items.map((p) => p.metadata.uid));
      for (const [member, run] of etcd.running)
        if (!alive.has(run.podUid) && !others.has(member)) etcd.stop(member);
      for (const pod of items) {
        const { namespace = "", name, uid, resourceVersion } = pod.metadata;
        if (Number(resourceVersion) < (written.get(uid) ?? 0)) continue;
        await tell(api, etcd, pod, async (status) => {
          const patch = { metadata: { uid }, status };
          const { metadata } = await api.patch(statusOfPods, namespace, name, patch);
          written.set(uid, Number(metadata.resourceVersion));
        });
      }
    } catch {
      // The API server may be down on purpose.
    }
    await new Promise((resolve) => setTimeout(resolve, 40));
  }
}

/** A service mesh has put its container before ours. */
const proxy = {
  name: "aaa-proxy",
  image: "x",
  imageID: "x",
  ready: true,
  restartCount: 3,
  state: { terminated: { exitCode: 0 } },
};

export interface Ending {
  readonly exitCode: number;
  readonly message: string;
}

/** How Job pods exit, by component. Undefined keeps the pod running. */
export const endings = new Map<string, (pod: Pod) => Ending | undefined>();

/** A survey finds no earlier data, unless a test says otherwise. */
export function surveyFindsNothing(): Ending {
  const report = { outcome: "Succeeded", message: "Nothing.", heads: [], seconds: {} };
  return { exitCode: 0, message: JSON.stringify(report) };
}
endings.set("survey-job", surveyFindsNothing);

const succeeds = (): Ending => ({ exitCode: 0, message: "" });

const unscheduled = { type: "PodScheduled", status: "False", message: "1 Insufficient memory." };
const stranded = {
  ...unscheduled,
  message: "1 node(s) didn't match PersistentVolume's node affinity.",
  lastTransitionTime: "2026-01-01T00:00:00Z",
};
const deferred = { type: "PodResizePending", status: "True", reason: "Deferred" };

async function tell(
  api: KubeApi,
  etcd: FakeEtcd,
  pod: Pod,
  write: (status: object) => Promise<void>,
): Promise<void> {
  const { namespace = "", name } = pod.metadata;
  if (pod.metadata.labels?.[labelComponent] === "seed-job") {
    if (hasEnded(pod)) return;
    const ending = (endings.get("seed-job") ?? succeeds)(pod);
    if (ending?.exitCode === 0) etcd.init(pod);
    return finish(pod, ending, write);
  }
  const end = endings.get(pod.metadata.labels?.[labelComponent] ?? "");
  // Tests count the calls of `end` as runs, so it is not called for a pod that has ended.
  if (end !== undefined) return hasEnded(pod) ? undefined : finish(pod, end(pod), write);
  const member = memberName(pod);
  if (name !== `${member}-0`) return; // A second replica cannot lock the data directory.
  if (etcd.stranded.has(member) && !isRunning(etcd, pod))
    return void (await write({ conditions: [stranded] }));
  const asked = pod.spec?.containers[0]?.resources;
  const memory = asked?.requests?.["memory"] ?? "0";
  const fits = quantityBytes(memory) <= etcd.nodeMemoryBytes;
  if (!fits && !isRunning(etcd, pod)) return void (await write({ conditions: [unscheduled] }));
  const bad = pod.spec?.containers[0]?.image?.endsWith(":wrong");
  const why = bad ? "image" : isRunning(etcd, pod) ? undefined : etcd.start(pod);
  const ready = why === undefined && etcd.isVoter(member);
  const wanted = why === undefined ? `Running/${ready}/${memory}/${fits}` : `Pending/${why}`;
  if (pod.metadata.annotations?.["test/told"] === wanted) return;
  await api.patch(resources.pods, namespace, name, {
    metadata: { uid: pod.metadata.uid, annotations: { "test/told": wanted } },
  });
  await write({
    phase: why === undefined ? "Running" : "Pending",
    podIP: "127.0.0.1",
    conditions: [{ type: "Ready", status: ready ? "True" : "False" }, ...(fits ? [] : [deferred])],
    containerStatuses: [
      {
        name: "quoin",
        image: "x",
        imageID: "x",
        ready,
        restartCount: 0,
        resources: fits ? asked : pod.status?.containerStatuses?.[0]?.resources,
        state:
          why === undefined || why === notAdded
            ? { running: {} }
            : { waiting: { reason: bad ? "ImagePullBackOff" : "CrashLoopBackOff", message: why } },
      },
    ],
  });
}

async function finish(
  pod: Pod,
  ending: Ending | undefined,
  write: (status: object) => Promise<unknown>,
): Promise<void> {
  if (ending === undefined && pod.status?.phase === "Running") return;
  const container = { name: "quoin", image: "x", imageID: "x", ready: false, restartCount: 0 };
  const state = ending === undefined ? { running: {} } : { terminated: ending };
  const ended = ending?.exitCode === 0 ? "Succeeded" : "Failed";
  await write({
    phase: ending === undefined ? "Running" : ended,
    containerStatuses: [proxy, { ...container, state }],
  });
}

const hasEnded = ({ status }: Pod): boolean =>
  status?.phase === "Succeeded" || status?.phase === "Failed";

const isRunning = (etcd: FakeEtcd, pod: Pod): boolean =>
  etcd.running.get(memberName(pod))?.podUid === pod.metadata.uid;
