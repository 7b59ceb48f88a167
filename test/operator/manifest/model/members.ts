// The members of one namespace. The operator asks `FakeEtcd`, and Jobs ask the backup simulator's member.

import { clusterIdOf, FakeEtcd } from "../../../../rigs/kube/kubelet.ts";
import type { JobReport } from "../../../../src/backup/types.ts";
import { dataDir, labelMember } from "../../../../src/operator/cluster/objects/index.ts";
import type { EtcdMemberList, EtcdStatus } from "../../../../src/operator/etcd/index.ts";
import type { Pod } from "../../../../src/operator/types/index.ts";
import { childOf } from "../../../../src/storage/backend/identity.ts";
import { Cluster } from "../../../sim/backups/model/cluster.ts";
import type { Files } from "../../../sim/backups/model/files.ts";
import { Life, type State } from "../../../sim/backups/model/life.ts";
import type { Restored } from "../../../sim/backups/outside/replay.ts";
import type { Scene } from "../../../sim/backups/scene.ts";

/** The data on one member's volume, once a member has started on it. */
export interface Data {
  readonly token: string;
  readonly cluster: Cluster;
  /** The state that it was restored from. Undefined if it began empty. */
  readonly from: State | undefined;
}

export const memberOf = (pod: Pod): string => pod.metadata.labels?.[labelMember] ?? "";

const flagOf = (pod: Pod, name: string): string =>
  pod.spec?.containers[0]?.args?.find((it) => it.startsWith(`--${name}=`))?.split("=")[1] ?? "";

export class Members extends FakeEtcd {
  /** By member. */
  readonly started = new Map<string, Data>();
  readonly #restored = new Map<string, { data: Restored; clusterId: string } | undefined>();
  readonly #scene: Scene;

  constructor(scene: Scene) {
    super();
    this.#scene = scene;
  }

  /** A seed's Job has filled a new volume, with these files and this report if it was a restore. */
  fill(pod: Pod, files: Files | undefined, report: JobReport | undefined): void {
    const text = files?.read(`${dataDir}/member/data`);
    const clusterId = report?.restored?.clusterID ?? "";
    this.#restored.set(memberOf(pod), text ? { data: JSON.parse(text), clusterId } : undefined);
    this.data.delete(memberOf(pod));
    this.init(pod);
  }

  override start(pod: Pod): string | undefined {
    const problem = super.start(pod);
    if (problem === undefined)
      this.started.getOrInsertComputed(memberOf(pod), () => this.#begin(pod)).cluster.startAll();
    return problem;
  }

  override stop(member: string): void {
    super.stop(member);
    void this.started.get(member)?.cluster.stopAll();
  }

  override async status(endpoint: string): Promise<EtcdStatus> {
    return { ...(await super.status(endpoint)), ...this.#headerOf(endpoint) };
  }

  override async memberList(endpoint: string): Promise<EtcdMemberList> {
    return { ...(await super.memberList(endpoint)), ...this.#headerOf(endpoint) };
  }

  #headerOf(endpoint: string): { clusterId: string; revision: number } {
    const { id, life } = (this.started.get(new URL(endpoint).hostname) as Data).cluster;
    return { clusterId: id.toString(16), revision: life.last.revision };
  }

  #begin(pod: Pod): Data {
    const scene = this.#scene;
    const { lives, world } = scene;
    const { data: restored, clusterId } = this.#restored.get(memberOf(pod)) ?? {};
    const from = restored && this.#stateOf(restored);
    const token = flagOf(pod, "initial-cluster-token");
    const owner = { name: memberOf(pod), lineage: token, ancestors: [] };
    const life = new Life(lives.length, owner, from ? "restore" : "empty", from?.life, world.nowMs);
    const { hash = scene.unique(), revision = 1, bump = 0, past = [] } = restored ?? {};
    life.states = [{ hash, revision: revision + bump, life, index: 0, atMs: world.nowMs }];
    if (restored) life.identities = [{ index: 0, record: childOf(restored.identity, revision) }];
    life.endpoints = [flagOf(pod, "advertise-client-urls")];
    // The name of the Service is the same in every Kubernetes.
    life.address = "orders-peer";
    lives.push(life);
    const id = BigInt(`0x${clusterId ?? clusterIdOf(token)}`);
    const start = { applied: 0, begin: 0, held: [], past };
    return { token, from, cluster: new Cluster(scene, life, id, life.endpoints, [start]) };
  }

  #stateOf(restored: Restored): State {
    const { lives } = this.#scene;
    const life = [lives[restored.life], ...lives].find((it) => it?.had(restored));
    if (life === undefined) throw new Error("the restored state has never existed");
    return life.at(restored.revision) as State;
  }
}
