/** Adds an old etcd to the model: a StatefulSet whose pods add themselves again, and a Service. */
import { annotationTemplate } from "../../../src/operator/cluster/objects/index.ts";
import { oldMembers } from "../../../src/operator/cluster/observe/import.ts";
import type {
  ListedMember,
  Observed,
  ObservedImport,
  OldCluster,
} from "../../../src/operator/cluster/observe/types.ts";
import type { Step } from "../../../src/operator/cluster/plan/index.ts";
import type { EtcdStatus } from "../../../src/operator/etcd/index.ts";
import {
  type BootstrapImport,
  type EtcdBackup,
  type EtcdBackupSchedule,
  type EtcdClusterSpec,
  type Selector,
  type Service,
  sharesMembersWithEtcd,
} from "../../../src/operator/types/index.ts";
import { World } from "../world.ts";

const url = (pod: string, port: number): string => `http://${pod}.etcd-headless.ns.svc:${port}`;
const podsOf = (count: number): string[] => Array.from({ length: count }, (_, i) => `etcd-${i}`);
const isOld = (name: string): boolean => name.startsWith("etcd-");

export const oldSelector = { app: "etcd" };

export class MixedWorld extends World {
  /** Of the old StatefulSet. */
  replicas: number;
  selector: Selector = oldSelector;
  /** Old pods that run, and those that do not start. */
  up = new Set<string>();
  readonly crashed = new Set<string>();
  /** Override what the old cluster shows. */
  oldStatus: Partial<EtcdStatus> = {};
  oldCluster: Partial<OldCluster> = {};
  serviceSpec: Service["spec"] = {};
  peerFault: string | undefined;
  backupPhase: "Succeeded" | "Failed" = "Succeeded";
  /** Whether the old members reach the new ones. */
  dials = true;
  differs = false;
  isNamespaceEnding = false;
  isRolling = false;
  network: ObservedImport["network"];
  /** How often a start script has added its member again. */
  readded = 0;
  readonly labelled = new Set<string>();
  #peerCheck: { readonly digest: string; readonly atMs: number } | undefined;
  #backup: EtcdBackup | undefined;

  constructor(count: number, spec: Partial<EtcdClusterSpec> = {}) {
    const asked = {
      endpoints: podsOf(count).map((pod) => url(pod, 2379)),
      statefulSet: "etcd",
      backup: { scheduleRef: { name: "nightly" } },
    };
    const base = { replicas: count, storage: { size: "1Gi" }, serviceAliases: ["etcd"] };
    super("a", { ...base, bootstrap: { import: asked }, ...spec });
    this.defaultTls = "Operator";
    this.replicas = count;
    for (const pod of podsOf(count)) this.#add(pod);
    this.up = new Set(podsOf(count));
    this.leader = this.peers.at(-1)?.id;
  }

  #add(name: string): void {
    const peer = { id: this.next("old"), name, peerUrl: url(name, 2380), learner: false };
    this.peers = [...this.peers, peer];
  }

  ask(change: { [K in keyof BootstrapImport]?: BootstrapImport[K] | undefined }): void {
    const asked = { ...this.cluster.spec.bootstrap?.import, ...change } as BootstrapImport;
    this.edit({ bootstrap: { import: asked } });
  }

  delete(): void {
    const metadata = { ...this.cluster.metadata, deletionTimestamp: this.now };
    this.cluster = { ...this.cluster, metadata };
  }

  /** Does what status.import.action says, as the plugin would. */
  obey(): void {
    const { scale, select } = this.cluster.status?.import?.action ?? {};
    this.replicas = scale?.replicas ?? this.replicas;
    this.selector = select?.selector ?? this.selector;
  }

  /** How many more voters may fail. */
  get tolerance(): number {
    const voters = this.peers.filter((p) => !p.learner);
    const running = voters.filter((p) => this.runs(this.nameOf(p))).length;
    return running - Math.floor(voters.length / 2) - 1;
  }

  override nameOf(peer: ListedMember): string {
    return isOld(peer.name) ? peer.name : super.nameOf(peer);
  }

  override runs(name: string): boolean {
    if (!isOld(name)) return super.runs(name);
    return this.up.has(name) && this.peers.some((p) => p.name === name);
  }

  override tick(): void {
    this.up = new Set(podsOf(this.replicas).filter((pod) => !this.crashed.has(pod)));
    for (const pod of this.up) {
      // The script knows only the other old pods.
      if (this.runs(pod) || ![...this.up].some((other) => this.runs(other))) continue;
      this.#add(pod);
      this.readded += 1;
    }
    super.tick();
  }

  override act(step: Step, version: string | undefined): void {
    const made = step.kind === "create" ? step.object : undefined;
    if (step.kind === "hold") {
      const metadata = {
        ...this.cluster.metadata,
        finalizers: step.isPresent ? [step.finalizer] : [],
      };
      this.cluster = { ...this.cluster, metadata };
    } else if (step.kind === "labelPod") this.labelled.add(step.uid);
    else if (made?.kind === "EtcdBackup") this.#backup = made as EtcdBackup;
    else if (made?.metadata.name.startsWith("check-peers")) {
      const digest = made.metadata.annotations?.[annotationTemplate] ?? "";
      this.#peerCheck = { digest, atMs: this.nowMs };
    } else if (step.kind === "delete" && step.uid === "check") this.#peerCheck = undefined;
    else super.act(step, version);
  }

  override observe(): Observed {
    const { live, members: all, ...rest } = super.observe();
    const dialledBy = this.dials ? this.peers.map((p) => p.id) : [];
    const members = all
      .filter((m) => !isOld(m.name))
      .map((m) => ({
        ...m,
        ...(m.probe && { probe: { ...m.probe, dialledBy } }),
        ...(m.pod && { pod: { ...m.pod, hasAliasLabel: this.labelled.has(m.pod.uid) } }),
      }));
    const present = { members, ...(live && this.cluster.status?.clusterID ? { live } : {}) };
    const old = this.#observeOld();
    const byMember = new Map(Object.entries({ "etcd-0": 1, new: this.differs ? 2 : 1 }));
    return {
      ...rest,
      ...present,
      ...(sharesMembersWithEtcd(this.cluster) &&
        !this.unhashed && { hashes: { revision: 7, byMember } }),
      import: { old, members: oldMembers(this.cluster, old, present), ...this.#observeObjects() },
    };
  }

  #observeOld(): OldCluster {
    const { clusterId } = this.present;
    const { endpoints = [] } = this.cluster.spec.bootstrap?.import ?? {};
    const answer = ({ id }: ListedMember): EtcdStatus => ({
      clusterId,
      memberId: id,
      learner: false,
      version: "3.5.25",
      alarms: [],
      raftTerm: 2,
      raftIndex: 10,
      revision: 7,
      dbSizeBytes: 8192,
      dbUsedBytes: 4096,
      ...(this.leader && this.hasQuorum() ? { leader: this.leader } : {}),
      ...this.oldStatus,
    });
    const asked = this.peers.filter(
      (p) => this.runs(p.name) && endpoints.includes(url(p.name, 2379)),
    );
    return {
      answers: new Map(asked.map((p) => [url(p.name, 2379), answer(p)])),
      errors: new Map(),
      list: { clusterId, members: this.peers.map((p) => ({ ...p, peerUrls: [p.peerUrl] })) },
      survey: { reservedKeys: 0, hasV2Keys: false, isCertificateOptional: false, hosts: [] },
      ...this.oldCluster,
    };
  }

  #observeObjects(): Omit<ObservedImport, "members"> {
    const { peerFault: message, selector, isNamespaceEnding } = this;
    const spec = { selector, ports: [{ port: 2379, targetPort: "client" }], ...this.serviceSpec };
    const schedule = { metadata: {}, spec: { clusterRef: { name: "a" }, destination: {} } };
    return {
      isNamespaceEnding,
      isRolling: this.isRolling,
      network: this.network,
      replicas:
        this.cluster.spec.bootstrap?.import?.statefulSet === "etcd" ? this.replicas : undefined,
      services: [{ apiVersion: "v1", kind: "Service", metadata: { name: "etcd" }, spec }],
      schedule: schedule as EtcdBackupSchedule,
      backup: this.#backup && { ...this.#backup, status: { phase: this.backupPhase } },
      peerCheck: this.#peerCheck && {
        name: "check-peers",
        uid: "check",
        controlled: true,
        deleting: false,
        digest: this.#peerCheck.digest,
        idleMs: this.nowMs - this.#peerCheck.atMs,
        state: message ? "failed" : "complete",
        ...(message && { report: { outcome: "Failed", message, seconds: {} } }),
      },
    };
  }
}
