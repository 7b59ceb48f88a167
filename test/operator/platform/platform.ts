/** The operator's model on a Kubernetes that can say no. The pods of Jobs take no room in it. */

import { quantityBytes, quotaInArgs } from "../../../src/operator/cluster/objects/index.ts";
import type {
  Observed,
  ObservedMember,
  ResizeAnswer,
} from "../../../src/operator/cluster/observe/types.ts";
import { refusedPod } from "../../../src/operator/cluster/observe/workloads/events.ts";
import { needsHeadroom } from "../../../src/operator/cluster/observe/workloads/headroom.ts";
import { resizeTargets } from "../../../src/operator/cluster/observe/workloads/memory.ts";
import { timeText } from "../../../src/operator/runtime/index.ts";
import type { V1PodSpec } from "../../../src/operator/types/index.ts";
import { votersOf } from "../recovery/losses.ts";
import { type PodState, type SetState, World } from "../world.ts";
import { type Memory, type Policy, refusal, roomOf } from "./admission.ts";
import { type Driver, expand } from "./driver.ts";
import { type Claimant, freeMiB, type Node, type Placed, schedule } from "./scheduler.ts";

export const largeNodeMiB = 16_384;

/** A pod that is being resized counts with the larger of its two requests. */
function memoryOf({
  template,
  memory,
}: {
  template?: V1PodSpec | undefined;
  memory?: PodState["memory"];
}): Memory {
  const { requests, limits } = template?.containers[0]?.resources ?? {};
  const mib = (quantity = "0"): number => quantityBytes(quantity) / 2 ** 20;
  return {
    requests: memory ? Math.max(memory.askedMiB, memory.grantedMiB) : mib(requests?.["memory"]),
    limits: mib(limits?.["memory"]),
  };
}

export class Platform extends World {
  machines: Node[] = ["x", "y", "z"].map((zone) => ({
    name: `${zone}0`,
    zone,
    memoryMiB: largeNodeMiB,
  }));
  policy: Policy = {};
  /** False for the roles of an earlier release. */
  mayReadPolicy = true;
  /** False for an operator that has only Roles. */
  mayReadVolumes = true;
  driver: Driver = "online";
  /** Whether a volume is bound to its first pod's node, and not only to that node's zone. */
  hasLocalDisks = false;
  /** A pod that has been Pending for this long gets a new node, if that helps. */
  autoscalerMs = Number.POSITIVE_INFINITY;
  /** Where it can add nodes. By default, only beside those that exist. */
  autoscalerZones: readonly string[] | undefined;
  /** Chooses among nodes with the same score. */
  breakTie = (nodes: readonly Node[]): Node => nodes[0] as Node;
  /** The members whose volumes were bound while a zone was full, or while a member had no pod for the scheduler to count. */
  readonly boundByForce = new Set<string>();
  /** By member. A volume is bound in the zone of its first pod. */
  readonly volumeZones = new Map<string, string>();
  /** By member: why admission has refused its pod in the last tick. */
  readonly refusals = new Map<string, string>();
  readonly #nodeOfPod = new WeakMap<PodState, Node>();
  /** By the uid of a claim: the name of the node that has its local disk. */
  readonly #volumeHosts = new Map<string, string>();
  /** By the name of a node. */
  readonly #deletedAtMs = new Map<string, number>();

  /** Its pods go with it. */
  deleteNode(name: string): void {
    this.machines = this.machines.filter((it) => it.name !== name);
    this.#deletedAtMs.set(name, this.nowMs);
    for (const [member, pod] of this.pods)
      if (this.#nodeOfPod.get(pod)?.name === name) this.pods.delete(member);
    this.elect();
  }

  get podMemories(): Memory[] {
    return [...this.pods.values()].map(memoryOf);
  }

  get used(): Memory {
    const all = this.podMemories;
    const sum = (kind: keyof Memory): number => all.reduce((total, it) => total + it[kind], 0);
    return { requests: sum("requests"), limits: sum("limits") };
  }

  /** The least backend quota of the members that run. */
  get quotaBytes(): number {
    const running = [...this.pods.values()].filter((it) => it.running);
    return Math.min(
      ...running.map((it) => quotaInArgs(it.template?.containers[0]?.args) ?? 2 ** 31),
    );
  }

  /** Clients write until the quota raises the alarm. */
  write(mib: number): void {
    if (this.refusesWrites) return;
    const wanted = this.dbSizeBytes + mib * 2 ** 20;
    if (wanted > this.quotaBytes) this.reported = ["memberID:1 alarm:NOSPACE"];
    this.dbSizeBytes = Math.min(wanted, this.quotaBytes);
  }

  get refusesWrites(): boolean {
    return !this.hasQuorum() || this.reported.length > 0;
  }

  /** What the kubelet has set aside for members. */
  grantedMiB(node: Node): number {
    return [...this.pods.values()]
      .filter((pod) => this.#nodeOfPod.get(pod) === node)
      .reduce((sum, pod) => sum + (pod.memory?.grantedMiB ?? memoryOf(pod).requests), 0);
  }

  #isChoiceFree(pod: PodState): boolean {
    const placed = this.#placed();
    const roomy = this.machines.filter((it) => freeMiB(it, placed) >= memoryOf(pod).requests);
    // The operator cannot choose whose pod comes first when a quota lets two joining members in again.
    const bound = [...this.sets.keys()].filter((it) => this.volumeZones.has(it));
    return (
      this.machines.every(({ zone }) => roomy.some((it) => it.zone === zone)) &&
      [...votersOf(this), ...bound].every((it) => this.runs(it))
    );
  }

  override observe(): Observed {
    const observed = super.observe();
    const [member, cause] = [...this.refusals].find(([name]) => this.sets.has(name)) ?? [];
    const message = `StatefulSet ${member} gets no pod: ${cause}`;
    const { next } = observed;
    return {
      ...observed,
      members: observed.members.map((it) => this.#withGoneNode(it)),
      ...(next && { next: { ...next, members: next.members.map((it) => this.#withGoneNode(it)) } }),
      nodes: {
        zones: new Map([...this.volumeZones].filter(([name]) => this.nodeOf.has(name))),
        hasOtherZone: new Set(this.machines.map((it) => it.zone)).size > 1,
        hasOtherNode: this.machines.length > 1,
      },
      resizes: new Map(
        resizeTargets(observed).map(([name, mib]) => [name, this.#tryResize(name, mib)]),
      ),
      headroom: needsHeadroom(observed)
        ? roomOf(this.mayReadPolicy ? this.policy : {}, this.used)
        : undefined,
      podFault: member === undefined ? undefined : refusedPod(message),
    };
  }

  /** The node of the member's local disk, while it does not exist. */
  goneHost(member: string): string | undefined {
    const host = this.#volumeHosts.get(this.volumes.get(member)?.uid ?? "");
    return this.machines.some((it) => it.name === host) ? undefined : host;
  }

  #withGoneNode(member: ObservedMember): ObservedMember {
    const host = this.goneHost(member.name) ?? "";
    const sinceMs = this.#deletedAtMs.get(host);
    if (sinceMs === undefined) return member;
    if (!this.mayReadVolumes || !member.pod?.unschedulable) return member;
    return { ...member, goneNode: { host, since: timeText(sinceMs), ms: this.nowMs - sinceMs } };
  }

  #tryResize(member: string, requests: number): ResizeAnswer {
    if (this.resize === "unsupported") return { kind: "unsupported" };
    const before = memoryOf(this.pods.get(member) ?? {});
    const added = { requests: requests - before.requests, limits: 0 };
    const message = refusal(this.policy, this.used, { ...before, requests }, added);
    return message === undefined ? { kind: "possible" } : { kind: "refused", message };
  }

  /** The members whose pods had not gone when this tick began. So the operator sees each without a pod once. */
  #present = new Set<string>();

  override tick(): void {
    this.refusals.clear();
    this.#present = new Set(this.pods.keys());
    super.tick();
    this.nodeOf.clear();
    for (const [name, pod] of this.pods) {
      const node = this.#nodeOfPod.get(pod);
      if (node) this.nodeOf.set(name, node.name);
    }
    for (const [name, volume] of this.volumes)
      if (this.volumeZones.has(name)) expand(this.driver, volume, this.now, false);
  }

  protected override makePod(member: string, set: SetState): void {
    if (this.#present.has(member)) return;
    const cause = refusal(this.policy, this.used, memoryOf(set));
    if (cause === undefined) super.makePod(member, set);
    else this.refusals.set(member, cause);
  }

  protected override place(member: string, pod: PodState): boolean {
    const node = this.#nodeOfPod.get(pod) ?? this.#bind(member, pod);
    if (node === undefined) return false;
    if (pod.memory === undefined) return true;
    const { templateMiB, askedMiB, grantedMiB } = pod.memory;
    const fits =
      askedMiB <= grantedMiB || this.grantedMiB(node) + askedMiB - grantedMiB <= node.memoryMiB;
    pod.memory = fits
      ? { templateMiB, askedMiB, grantedMiB: askedMiB }
      : { ...pod.memory, pending: "Node didn't have enough resource: memory" };
    return true;
  }

  #claimant(member: string, pod: PodState): Claimant {
    const labels = this.sets.get(member)?.labels ?? {};
    return { labels, spec: pod.template, requestMiB: memoryOf(pod).requests };
  }

  #placed(): Placed[] {
    return [...this.pods].flatMap(([member, pod]) => {
      const node = this.#nodeOfPod.get(pod);
      return node ? { ...this.#claimant(member, pod), node } : [];
    });
  }

  #bind(member: string, pod: PodState): Node | undefined {
    const volume = this.volumes.get(member);
    if (volume === undefined) {
      pod.stuck = "Unschedulable: persistentvolumeclaim not found";
      return undefined;
    }
    const reachesVolume = ({ name, zone }: Node): boolean =>
      (this.volumeZones.get(member) ?? zone) === zone &&
      (this.#volumeHosts.get(volume.uid) ?? name) === name;
    const among = (nodes: readonly Node[]): Node[] | string =>
      schedule(this.#claimant(member, pod), reachesVolume, nodes, this.#placed());
    const best = among(this.machines);
    if (typeof best === "string") {
      pod.stuck = `Unschedulable: ${best}`;
      pod.memory &&= {
        ...pod.memory,
        insufficientMemory: best.includes("Insufficient memory") ? best : undefined,
      };
      if (this.nowMs - Date.parse(pod.createdAt ?? "") < this.autoscalerMs) return undefined;
      const zones = this.autoscalerZones ?? this.machines.map(({ zone }) => zone);
      const offers = zones.map((zone) => ({
        name: this.next(zone),
        zone,
        memoryMiB: largeNodeMiB,
      }));
      const helpful = among([...this.machines, ...offers]);
      if (typeof helpful !== "string") this.machines.push(...helpful.slice(0, 1));
      return undefined;
    }
    const node = this.breakTie(best);
    if (!this.volumeZones.has(member) && !this.#isChoiceFree(pod)) this.boundByForce.add(member);
    this.#nodeOfPod.set(pod, node);
    this.volumeZones.set(member, node.zone);
    if (this.hasLocalDisks) this.#volumeHosts.set(volume.uid, node.name);
    expand(this.driver, volume, this.now, true);
    return node;
  }
}
