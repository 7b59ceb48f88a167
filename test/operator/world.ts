/**
 * A small model of Kubernetes and etcd for testing plans. `act` applies a step, and `turn` runs the
 * controllers, kubelets and members once. Time does not advance by itself.
 */

import type { BackupErrorCode, JobReport } from "../../src/backup/index.ts";
import { quoinVersion } from "../../src/lib/version.ts";
import { buildSecret, otherSecret } from "../../src/operator/cluster/act/secrets.ts";
import { ClaimTimes } from "../../src/operator/cluster/claim-times.ts";
import type { LastAnswers } from "../../src/operator/cluster/last-answers.ts";
import {
  annotationClass,
  annotationRole,
  annotationSize,
  annotationSource,
  annotationTemplate,
  causeSick,
  componentInspect,
  hasTls,
  imageVersion,
  inspectJobName,
  labelComponent,
  labelMember,
  labelToken,
  memberHost,
  operatorSecretName,
  peerHostPort,
  peerUrl as peerUrlOf,
  quotaInArgs,
  recordedSecretVersions,
  recordOf,
  type SecretVersions,
  type SetRecord,
  seedJobName,
  templateMemoryMiB,
} from "../../src/operator/cluster/objects/index.ts";
import type { Resolution } from "../../src/operator/cluster/observe/index.ts";
import { reduceSecrets } from "../../src/operator/cluster/observe/secrets.ts";
import type {
  Expansion,
  ListedMember,
  Observed,
  ObservedIncarnation,
  ObservedInspection,
  ObservedMember,
  ObservedPod,
  PodMemory,
  Probe,
  RestoreRequest,
} from "../../src/operator/cluster/observe/types.ts";
import { resizeTargets } from "../../src/operator/cluster/observe/workloads/memory.ts";
import {
  exitFacts,
  peerUrlSchemeOf,
  stuckFacts,
} from "../../src/operator/cluster/observe/workloads/reduce.ts";
import type { Step } from "../../src/operator/cluster/plan/index.ts";
import type { MemberQuota } from "../../src/operator/etcd/index.ts";
import { refusalsInTexts } from "../../src/operator/etcd/member-status.ts";
import {
  apiVersion,
  controllerRef,
  type DisruptionBudget,
  type EtcdCluster,
  type EtcdClusterSpec,
  type EtcdClusterStatus,
  type Job,
  type KubeObject,
  kind,
  type Secret,
  type Service,
  type StatefulSet,
  type V1PodSpec,
} from "../../src/operator/types/index.ts";
import { Surveys } from "./first-start/surveys.ts";
import { Issuer } from "./tls/issuers.ts";

export interface VolumeState {
  uid: string;
  /** Its claim's name stays when it is given to another member. */
  claim: string;
  resourceVersion: string;
  role: "seed" | "member";
  token: string;
  initialCluster?: string;
  peerScheme?: string;
  size: string;
  capacity?: string;
  expansion?: Expansion | undefined;
  sizeAskedByOperator?: string | undefined;
  enlargedAt?: string | undefined;
  classAskedByOperator?: string | undefined;
  storageClass?: string | undefined;
  /** What a member on it reports. With DiskHung, that member counts for no quorum and its pod cannot end. */
  sick?: { cause: string; out: boolean; sinceMs: number } | undefined;
  /** Free space out of 1 GiB. Absent: the member does not report it. */
  freeBytes?: number;
  owned: boolean;
  detached: boolean;
  /** Id of the member whose data lies on it. */
  data?: string;
  /** The end of the log on it. The default is the cluster's position. */
  log?: { lastLogTerm: number; lastLogIndex: number };
  /** Whether the Job that first wrote its data has enabled authentication. A later Job changes nothing. */
  hasAuth?: boolean;
  /** The token of the last force-new on it. */
  forced?: string;
  source?: string;
  /** Cannot be attached: Jobs on it end by their deadline. */
  detachedFromNodes?: boolean;
  /** The exit code that a server on it ends with. */
  damage?: number;
  /** Deleted, but still in use by a pod. */
  deleting: boolean;
  /** Label quoin.dev/lost. */
  lost?: string;
}

export interface SetState {
  labels?: Record<string, string> | undefined;
  quotaBytes?: number | undefined;
  memoryMiB?: number | undefined;
  uid: string;
  digest: string;
  initialCluster: string;
  template?: V1PodSpec | undefined;
  record?: SetRecord;
}

export interface PodState {
  createdAt?: string;
  memory?: PodMemory | undefined;
  uid: string;
  digest: string;
  template?: V1PodSpec | undefined;
  running: boolean;
  deleting: boolean;
  stuck?: string;
  restarts: number;
  justCreatedOrDeleted: boolean;
  exit?: { code: number; message: string; running: boolean };
  /** Its node is dead: the pod neither ends nor comes back. */
  unreachable?: { since: string; ms: number };
}

interface JobState {
  uid: string;
  digest: string;
  done: boolean;
  source?: string;
  /** The command its pod runs: "util init", "util force-new", "backup restore" or "backup standby". */
  command: string;
  enablesAuth?: boolean;
  unknownFlag?: string;
  report?: JobReport;
  secretVersions?: SecretVersions | undefined;
}

/** The state of the members that share one token. */
interface Incarnation {
  /** Absent until the first one is set. */
  quotas?: MemberQuota[];
  clusterId: string;
  peers: ListedMember[];
  leader: string | undefined;
  /** Revision of the key-value store. */
  revision?: number;
}

/** Every observation asks about each peer URL many times, and parsing one is slow. */
function oncePerUrl<T>(parse: (url: string) => T): (url: string) => T {
  const known = new Map<string, T>();
  return (url) => known.get(url) ?? (known.set(url, parse(url)).get(url) as T);
}
const hostPortOf = oncePerUrl(peerHostPort);
const nameInUrl = oncePerUrl((url) => new URL(url).hostname.replace(/(-0)?(\..*)?$/, ""));

/** Thrown for a stale or impossible step. It ends the reconcile. */
export class Refused extends Error {
  override readonly name = "Refused";
}

export class World {
  cluster: EtcdCluster;
  readonly services = new Map<string, Service>();
  budget: DisruptionBudget | undefined;
  readonly volumes = new Map<string, VolumeState>();
  readonly sets = new Map<string, SetState>();
  readonly pods = new Map<string, PodState>();
  readonly jobs = new Map<string, JobState>();
  readonly inspections = new Map<
    string,
    { uid: string; state: "running" | "complete" | "failed" }
  >();
  readonly surveys = new Surveys();
  readonly secrets = new Map<string, Secret>();
  /** cert-manager's Certificates. */
  readonly certificates = new Map<string, KubeObject>();
  #digested:
    | { readonly key: string; readonly secrets: ReturnType<typeof reduceSecrets> }
    | undefined;
  readonly issuer = new Issuer(Date.parse("2026-01-01T00:00:00Z"));
  /** By token. */
  readonly incarnations = new Map<string, Incarnation>();
  /** The operator's --default-tls. */
  defaultTls: "Operator" | "Disabled" = "Disabled";
  /** Advanced by the test. */
  nowMs = Date.parse("2026-01-01T00:00:00Z");
  /** How many clusters were ever formed; more than one is a split brain. */
  formed = 0;
  /** Digests whose pods cannot start, as a wrong image. */
  readonly badDigests: Set<string>;
  /** Pods beyond this number find no node. */
  podsMax = Number.POSITIVE_INFINITY;
  /** The largest memory request that a node grants. */
  nodeMemoryMiB = Number.POSITIVE_INFINITY;
  resize: "possible" | "unsupported" = "possible";
  /** Claims of these classes are never bound. */
  readonly missingClasses = new Set<string>();
  /** What a member on a new volume reports. */
  newVolumesAre: "DiskSlow" | "DiskHung" | undefined;
  /** By member. A test that sets a node also gets a new term for each leader. */
  readonly nodeOf = new Map<string, string>();
  nodes: Observed["nodes"];
  #term = { number: 2, leader: "" };
  badReason = "ImagePullBackOff";
  /** Learners that were promoted before they had run. */
  errors: string[] = [];
  /** The members' error text while they reject the operator's credentials. */
  denied: string | undefined;
  /** The alarm CORRUPT is raised: members answer, but are not ready. */
  corrupt = false;
  /** What the members report while the alarm CORRUPT is not raised. */
  reported: string[] = [];
  isMemoryFull = false;
  dbSizeBytes = 4096;
  /** Undefined for members of a version that cannot compact for the quota. */
  compactedRevision: number | undefined = 0;
  /** The members whose pods have a readiness gate that is false. */
  readonly gated = new Set<string>();
  /** What members report about their client port. Undefined: they are too old for that. */
  clientPort: Probe["clientPort"] = { plainClients: [], authEnabled: false };
  /** Members that run this image report no `clientPort`, and its Jobs lack --enable-auth. */
  oldImage: string | undefined;
  /** The versions of images whose tag is not their version. */
  readonly versionsByTag = new Map<string, string>();
  certificateUsers: NonNullable<Observed["certificateUsers"]> = [];
  /** When true nothing happens by itself. */
  frozen = false;
  /** An EtcdRestore that is ready to be taken. */
  request: RestoreRequest | undefined;
  isCancelled = false;
  /** What spec.bootstrap.restore leads to. */
  bootstrapSource: Resolution | undefined;
  /** The manifest that restore Jobs report. */
  restoredManifest: JobReport["manifest"];
  restoreWarning: string | undefined;
  /** The revisions of the members that are too far behind to be ready. */
  readonly behind = new Map<string, number>();
  /** How restore Jobs end: revision of what they restored, or the reason of their failure. */
  restoreResult: number | BackupErrorCode = 100;
  /** The users of the next seed. Its Job has prepared them, unless a test says otherwise. */
  seedDenied: string | undefined;
  seedAccess: Observed["seedAccess"] = { isPrepared: true, others: [] };
  /** Members whose HashKV differs from the others'. */
  readonly odd = new Set<string>();
  /** What learners report about the snapshot that they receive. */
  learnerCopy: Probe["snapshotCopy"];
  /** No member answers HashKV in time. */
  unhashed = false;
  /** Members that join never get to publish their names. */
  unpublished = false;
  /** Absent: every reconcile is the first of a new operator process. */
  sightings: LastAnswers | undefined;
  claimTimes = new ClaimTimes();
  #counter = 0;
  #resourceVersion = 1;

  constructor(name: string, spec: EtcdClusterSpec, badDigests = new Set<string>()) {
    this.badDigests = badDigests;
    this.cluster = {
      apiVersion,
      kind,
      metadata: { name, namespace: "ns", uid: "cr-1", generation: 1, resourceVersion: "1" },
      spec,
    };
  }

  next(prefix: string): string {
    this.#counter += 1;
    return `${prefix}${this.#counter}`;
  }

  edit(change: Partial<EtcdClusterSpec>): void {
    const { metadata, spec } = this.cluster;
    const generation = (metadata.generation ?? 0) + 1;
    this.#bump();
    this.cluster = {
      ...this.cluster,
      metadata: { ...this.cluster.metadata, generation },
      spec: Object.fromEntries(
        Object.entries({ ...spec, ...change }).filter(([, v]) => v !== null),
      ) as unknown as EtcdClusterSpec,
    };
  }

  setStatus(status: EtcdClusterStatus): void {
    this.#bump();
    this.cluster = { ...this.cluster, status };
  }

  #bump(): void {
    this.#resourceVersion += 1;
    const metadata = { ...this.cluster.metadata, resourceVersion: String(this.#resourceVersion) };
    this.cluster = { ...this.cluster, metadata };
  }

  get now(): string {
    return new Date(this.nowMs).toISOString().replace(/\.\d+Z$/, "Z");
  }

  /** The member list of the present incarnation. */
  get peers(): ListedMember[] {
    return this.present.peers;
  }
  set peers(peers: ListedMember[]) {
    this.present.peers = peers;
  }
  get leader(): string | undefined {
    return this.present.leader;
  }
  set leader(leader: string | undefined) {
    this.present.leader = leader;
  }
  get present(): Incarnation {
    return this.incarnation(this.cluster.status?.clusterToken ?? "");
  }

  /** The incarnation of this token. State created before any token goes to the first one. */
  incarnation(token: string): Incarnation {
    const known = this.incarnations.get(token);
    if (known !== undefined) return known;
    const nameless = this.incarnations.get("");
    this.incarnations.delete("");
    const incarnation = nameless ?? {
      clusterId: `c${this.incarnations.size + 1}`,
      peers: [],
      leader: undefined,
    };
    this.incarnations.set(token, incarnation);
    return incarnation;
  }

  /** The token that this member's objects belong to. */
  tokenOf(member: string): string {
    const { clusterToken = "", transition } = this.cluster.status ?? {};
    if (member === transition?.seed) return transition.token;
    return this.volumes.get(member)?.token ?? clusterToken;
  }

  hasQuorum(incarnation = this.present): boolean {
    const voters = incarnation.peers.filter((p) => !p.learner);
    const up = voters.filter((p) => this.runs(this.nameOf(p)) && !this.hangs(this.nameOf(p)));
    return up.length > voters.length / 2;
  }

  hangs(member: string): boolean {
    return this.volumes.get(member)?.sick?.cause === "DiskHung";
  }

  runs(member: string): boolean {
    const pod = this.pods.get(member);
    return pod?.running === true && !pod.deleting;
  }

  nameOf(peer: ListedMember): string {
    return nameInUrl(peer.peerUrl);
  }

  observe(): Observed {
    const { clusterToken = "", transition } = this.cluster.status ?? {};
    const next = transition?.token === clusterToken ? undefined : transition?.token;
    const client = this.services.get(`${this.cluster.metadata.name}-client`);
    const peer = this.services.get(`${this.cluster.metadata.name}-peer`);
    const kept = [...this.volumes.values()].filter((v) => v.detached && v.lost);
    const keptSickVolumes = kept.filter((v) => v.lost === causeSick).length;
    const present = this.#observeLife((member) => this.tokenOf(member) !== next, clusterToken);
    const resized = resizeTargets({ cluster: this.cluster, ...present });
    return {
      cluster: this.cluster,
      nodes: this.nodes,
      quotas: present.live && { isOn: "quotas" in this.present, rules: this.present.quotas ?? [] },
      ...(client ? { clientService: client } : {}),
      memberServices: [...this.services.values()].filter((it) => it !== client && it !== peer),
      ...(peer ? { peerService: peer } : {}),
      ...(this.budget ? { budget: this.budget } : {}),
      ...this.#observeTls(),
      ...present,
      resizes: new Map(resized.map(([name]) => [name, { kind: this.resize }])),
      ...(next === undefined
        ? {}
        : { next: this.#observeLife((member) => this.tokenOf(member) === next, next) }),
      hasPassword: this.cluster.spec.auth?.secretRef !== undefined,
      certificateUsers: this.certificateUsers,
      ownsAnyVolume: [...this.volumes.values()].some((v) => v.owned),
      foreignVolumes: [...this.volumes]
        .filter(([, v]) => !v.detached && v.token !== clusterToken && v.token !== next)
        .map(([member, v]) => ({
          name: v.claim,
          uid: v.uid,
          token: v.token,
          member,
          hasInitialCluster: v.initialCluster !== undefined,
          peerUrlScheme: peerUrlSchemeOf(v),
        })),
      ...this.#observeRequests(),
      surveyJobs: this.surveys.observe(this.nowMs),
      seedDenied: transition && this.runs(transition.seed) ? this.seedDenied : undefined,
      seedAccess: transition && this.runs(transition.seed) ? this.seedAccess : undefined,
      keptLostVolumes: kept.length - keptSickVolumes,
      keptSickVolumes,
    };
  }

  #observeTls(): Pick<Observed, "tls"> {
    if (this.cluster.status?.tls === undefined) return {};
    // Parsing certificates is slow, so repeat it only for a Secret that has changed, or whose
    // authority has.
    const all = [...this.secrets.values()];
    const authorities = all.filter((s) => s.metadata.name.endsWith("-ca"));
    const key = JSON.stringify([
      authorities.map((s) => s.metadata),
      this.cluster.metadata.uid,
      this.cluster.spec.clientSecretTemplate,
    ]);
    const known = this.#digested?.key === key ? this.#digested.secrets : undefined;
    const changed = all.filter(
      ({ metadata }) => known?.get(metadata.name)?.resourceVersion !== metadata.resourceVersion,
    );
    const fresh =
      changed.length > 0 ? reduceSecrets(this.cluster, [...authorities, ...changed]) : [];
    const secrets = new Map(
      [...(known ?? []), ...fresh].filter(([name]) => this.secrets.has(name)),
    );
    this.#digested = { key, secrets };
    return { tls: { secrets, certificates: this.certificates } };
  }

  /** Members with TLS answer an operator that has its certificate. */
  #isHeard(): boolean {
    const own = this.secrets.get(operatorSecretName(this.cluster));
    return this.denied === undefined && (!hasTls(this.cluster, "client") || own !== undefined);
  }

  #observeRequests(): Pick<
    Observed,
    "request" | "isCancelled" | "bootstrapSource" | "hashes" | "hashFailure"
  > {
    const { clusterToken, clusterID, transition } = this.cluster.status ?? {};
    const { restore } = this.cluster.spec.bootstrap ?? {};
    const open = restore && clusterID === undefined ? this.bootstrapSource : undefined;
    const taken = this.request?.request === transition?.request;
    const growing = transition?.phase === "Growing" && transition.token === clusterToken;
    const names = this.peers.filter((p) => !p.learner).map((p) => this.nameOf(p));
    const byMember = new Map(names.map((name) => [name, this.odd.has(name) ? 2 : 1]));
    return {
      ...(open ? { bootstrapSource: open } : {}),
      ...(this.request && !taken ? { request: this.request } : {}),
      isCancelled: this.isCancelled,
      hashFailure: this.unhashed ? "a member: timed out" : undefined,
      ...(growing && !this.unhashed
        ? { hashes: { revision: this.present.revision ?? 1, byMember } }
        : {}),
    };
  }

  #observeLife(belongs: (member: string) => boolean, token: string): ObservedIncarnation {
    const incarnation = this.incarnation(token);
    const quorum = this.hasQuorum(incarnation) && this.#isHeard();
    const ours = (v: VolumeState): boolean => !v.detached && v.token === token;
    const objects = [this.sets, this.pods, this.jobs, this.inspections];
    const names = new Set([
      ...[...this.volumes].filter(([, v]) => ours(v)).map(([n]) => n),
      ...objects.flatMap((map) => [...map.keys()]).filter(belongs),
      ...(quorum ? incarnation.peers.map((p) => this.nameOf(p)) : []),
    ]);
    const live = quorum
      ? { clusterId: incarnation.clusterId, peers: [...incarnation.peers] }
      : undefined;
    return {
      members: [...names].sort().map((n) => this.#observeMember(n, incarnation, ours)),
      ...(live ? { live } : {}),
      ...(this.denied !== undefined && this.hasQuorum(incarnation) ? { denied: this.denied } : {}),
    };
  }

  #observeMember(
    name: string,
    incarnation: Incarnation,
    ours: (v: VolumeState) => boolean,
  ): ObservedMember {
    const volume = this.volumes.get(name);
    const set = this.sets.get(name);
    const pod = this.pods.get(name);
    const job = this.jobs.get(name);
    const host = hostPortOf(`http://${memberHost(this.cluster, name)}:2380`);
    const peer = incarnation.peers.find((p) => hostPortOf(p.peerUrl) === host);
    const inspection = this.inspections.get(name);
    const quorum = this.hasQuorum(incarnation);
    const {
      deleting: _d,
      running: _r,
      ...podFacts
    } = pod ?? { uid: "", digest: "", restarts: 0, justCreatedOrDeleted: false };
    const observedPod: ObservedPod | undefined = pod && {
      ...podFacts,
      ...stuckFacts(pod.stuck),
      ...exitFacts(pod.exit),
      deleting: pod.deleting,
      ready: pod.running && !pod.stuck && quorum && peer?.learner === false && !this.corrupt,
      ...(this.gated.has(name) && pod.running ? { ready: false, awaitsReadinessGate: true } : {}),
      ...(this.behind.has(name) && { ready: false }),
      ip: "10.0.0.1",
      node: this.nodeOf.get(name),
      running: pod.stuck === undefined,
    };
    const isHeard = this.#isHeard();
    const copy = peer?.learner && this.learnerCopy ? { snapshotCopy: this.learnerCopy } : {};
    const lag = this.behind.has(name) && { revision: this.behind.get(name) ?? 0 };
    const isAnswering = pod?.running && peer && isHeard;
    const probe = isAnswering
      ? { ...this.#probe(incarnation, volume, pod), ...copy, ...lag }
      : undefined;
    const image = set?.template?.containers[0]?.image;
    return {
      name,
      ...(volume && ours(volume) ? { volume: { name: volume.claim, ...volume, lost: false } } : {}),
      ...(set ? { statefulSet: { ...set, image, controlled: true, deleting: false } } : {}),
      ...(set?.record ? { recorded: set.record } : {}),
      ...(observedPod ? { pod: observedPod } : {}),
      ...(job
        ? {
            job: {
              name: seedJobName(name),
              uid: job.uid,
              digest: job.digest,
              state: job.done ? ("complete" as const) : ("running" as const),
              controlled: true,
              deleting: false,
              ...(job.source ? { source: job.source } : {}),
              ...(job.report ? { report: job.report } : {}),
              ...(job.unknownFlag ? { unknownFlag: job.unknownFlag } : {}),
              secretVersions: job.secretVersions,
            },
          }
        : {}),
      ...(inspection
        ? {
            inspect: {
              ...inspection,
              name: inspectJobName(name),
              digest: "",
              controlled: true,
              deleting: false,
              ...this.#found(inspection.state, volume),
            },
          }
        : {}),
      ...(quorum && peer && isHeard ? { peer } : {}),
      ...(probe ? { probe } : {}),
    };
  }

  #found(state: string, volume: VolumeState | undefined): Pick<ObservedInspection, "found"> {
    if (state !== "complete" || volume === undefined) return {};
    if (volume.data === undefined) {
      return { found: { error: { code: "empty", message: "holds no member" } } };
    }
    const clusterID = this.incarnation(volume.token).clusterId;
    const flags = { commitIndex: 10, learner: false, removed: false };
    const log = logOf(volume);
    return { found: { ...log, appliedIndex: log.lastLogIndex, clusterID, ...flags } };
  }

  /** What the members and Jobs of this image report. */
  protected versionIn(image: string): string {
    const tag = imageVersion(image);
    return this.versionsByTag.get(tag) ?? (/^\d+\.\d+\.\d+$/.test(tag) ? tag : quoinVersion);
  }

  /** Gives the cluster a version that an earlier operator has accepted, and this one would refuse. */
  startedWith(version: string): this {
    this.edit({ version });
    const status = { ...this.cluster.status, version, image: `quoin:${version}` };
    this.cluster = { ...this.cluster, status };
    return this;
  }

  #probe(incarnation: Incarnation, volume: VolumeState | undefined, pod: PodState): Probe {
    const image = pod.template?.containers[0]?.image ?? "";
    const isOld = image === this.oldImage;
    const leader = this.hasQuorum(incarnation) ? incarnation.leader : undefined;
    const log = volume === undefined ? {} : { log: logOf(volume) };
    if (this.nodeOf.size > 0 && leader !== undefined && leader !== this.#term.leader) {
      this.#term = { number: this.#term.number + 1, leader };
    }
    const { sick } = volume ?? {};
    const base = {
      ...log,
      ...(sick && { sick: { ...sick, seconds: (this.nowMs - sick.sinceMs) / 1000 } }),
      ...(volume?.freeBytes === undefined
        ? {}
        : { disk: { diskFreeBytes: volume.freeBytes, diskSizeBytes: 2 ** 30 } }),
      ...(this.clientPort && !isOld && { clientPort: this.clientPort }),
      version: this.versionIn(image),
      raftTerm: this.#term.number,
      raftIndex: 10,
      dbSizeBytes: this.dbSizeBytes,
      ...(this.compactedRevision === undefined
        ? {}
        : { quotaCompactedRevision: this.compactedRevision }),
      ...refusalsInTexts(this.corrupt ? ["memberID:1 alarm:CORRUPT"] : this.reported),
      memoryFull: this.isMemoryFull,
      ...(incarnation.revision === undefined ? {} : { revision: incarnation.revision }),
    };
    return leader === undefined ? base : { ...base, leader };
  }

  /** Does a step; throws Refused where the real API would. */
  act(step: Step, readVersion: string | undefined): void {
    switch (step.kind) {
      case "latch": {
        if (readVersion !== this.cluster.metadata.resourceVersion) throw new Refused("stale");
        const status = { ...this.cluster.status, ...step.set };
        const kept = Object.entries(status).filter(([, v]) => v !== undefined);
        this.setStatus(Object.fromEntries(kept) as EtcdClusterStatus);
        return;
      }
      case "create":
        this.#create(step.object);
        return;
      case "apply":
        this.#apply(step.object, step.uid);
        return;
      case "secret":
        this.#changeSecret(step);
        return;
      case "adopt": {
        const secret = step.target === "Secret" ? this.secrets.get(step.name) : undefined;
        const ownerReferences = [controllerRef(this.cluster)];
        if (secret)
          this.putSecret({ ...secret, metadata: { ...secret.metadata, ownerReferences } });
        return;
      }
      case "patchVolume": {
        const found = [...this.volumes].find(([, v]) => v.uid === step.uid)?.[1];
        if (found === undefined) throw new Refused("no such volume");
        found.resourceVersion = this.next("v");
        if (step.change.kind === "initialCluster")
          found.initialCluster = step.change.initialCluster;
        if (step.change.kind === "detach") {
          found.detached = true;
          if (step.change.lost) found.lost = step.change.lost;
        }
        if (step.change.kind === "assign") this.#assign(found, step.change);
        if (step.change.kind === "peerScheme") found.peerScheme = step.change.scheme;
        if (step.change.kind === "grow") {
          found.size = found.sizeAskedByOperator = step.change.size;
          found.enlargedAt = this.now;
        }
        if (step.change.kind === "own") found.owned = true;
        return;
      }
      case "delete":
        if (step.target === "Service") this.services.delete(step.name);
        else this.#delete(step.target, step.uid, step.resourceVersion);
        return;
      case "resizePod": {
        const pod = [...this.pods.values()].find((it) => it.uid === step.uid);
        if (pod?.memory?.askedMiB === step.fromMiB)
          pod.memory = { ...pod.memory, askedMiB: step.requestMiB };
        return;
      }
      case "setQuota": {
        this.#needQuorum();
        const { rule } = step;
        const others = (this.present.quotas ?? []).filter(
          (it) => it.prefix !== rule.prefix || it.eachChild !== rule.eachChild,
        );
        this.present.quotas = rule.bytes + rule.keys > 0 ? [...others, rule] : others;
        return;
      }
      case "prepareAccess":
        this.seedAccess = {
          others:
            this.seedAccess?.others.filter((it) => !step.access.deletedUsers.includes(it)) ?? [],
          isPrepared: true,
        };
        return;
      case "memberAdd": {
        this.#needQuorum();
        if (this.peers.some((p) => p.peerUrl === step.peerUrl)) return;
        if (this.peers.some((p) => p.learner)) throw new Refused("too many learners");
        const id = this.next("id");
        this.peers = [...this.peers, { id, name: "", peerUrl: step.peerUrl, learner: true }];
        return;
      }
      case "memberPromote": {
        this.#needQuorum();
        const peer = this.peers.find((p) => p.id === step.id);
        if (peer === undefined) throw new Refused("not found");
        if (!this.runs(this.nameOf(peer))) throw new Refused("not in sync");
        this.peers = this.peers.map((p) => (p === peer ? { ...p, learner: false } : p));
        return;
      }
      case "memberUpdate":
        this.#needQuorum();
        this.peers = this.peers.map((p) =>
          p.id === step.id ? { ...p, peerUrl: step.peerUrl } : p,
        );
        return;
      case "memberRemove":
        this.#needQuorum();
        if (step.id === this.leader && this.peers.length > 1) this.errors.push("removed leader");
        this.peers = this.peers.filter((p) => p.id !== step.id);
        this.#elect();
        return;
      case "moveLeader":
        this.#needQuorum();
        if (this.peers.find((p) => p.id === step.id)?.learner !== false)
          throw new Refused("no voter");
        this.leader = step.id;
    }
  }

  #changeSecret({ change, uid, resourceVersion }: Extract<Step, { kind: "secret" }>): void {
    const live = this.secrets.get(change.secret);
    if (live?.metadata.uid !== uid) throw new Refused("uid");
    if (live?.metadata.resourceVersion !== resourceVersion) throw new Refused("changed");
    const name = otherSecret(change);
    const other = this.secrets.get(name ?? "");
    if (name !== undefined && other === undefined) throw new Refused("not found");
    try {
      this.putSecret(buildSecret(this.cluster, change, { live, other, nowMs: this.nowMs }));
    } catch (error) {
      if (/has changed/.test(String(error))) throw new Refused("changed");
      throw error;
    }
  }

  putSecret(secret: Secret): void {
    const { name, uid = this.next("secret") } = secret.metadata;
    const metadata = { ...secret.metadata, uid, resourceVersion: this.next("v") };
    this.secrets.set(name, { ...secret, metadata });
  }

  #assign(volume: VolumeState, to: { member: string; token: string; source: string }): void {
    const before = [...this.volumes].find(([, v]) => v === volume)?.[0] ?? "";
    this.volumes.delete(before);
    this.volumes.set(to.member, volume);
    Object.assign(volume, { token: to.token, source: to.source, role: "seed" });
    delete volume.initialCluster;
  }

  #needQuorum(): void {
    if (!this.hasQuorum()) throw new Refused("no quorum");
  }

  #create(object: KubeObject): void {
    if (this.surveys.create(object)) return;
    const member = object.metadata.labels?.[labelMember] ?? "";
    if (object.kind === "PersistentVolumeClaim") {
      if (this.volumes.has(member)) throw new Refused("exists");
      const spec = object.spec as {
        resources: { requests: { storage: string } };
        storageClassName?: string;
      };
      const source = object.metadata.annotations?.[annotationSource];
      this.volumes.set(member, {
        uid: this.next("pvc"),
        claim: object.metadata.name,
        resourceVersion: this.next("v"),
        role: object.metadata.annotations?.[annotationRole] as "seed" | "member",
        token: object.metadata.labels?.[labelToken] ?? "",
        size: spec.resources.requests.storage,
        sizeAskedByOperator: object.metadata.annotations?.[annotationSize],
        classAskedByOperator: object.metadata.annotations?.[annotationClass],
        storageClass: spec.storageClassName,
        sick: this.newVolumesAre && { cause: this.newVolumesAre, out: false, sinceMs: this.nowMs },
        owned: object.metadata.ownerReferences !== undefined,
        detached: false,
        deleting: false,
        ...(source ? { source } : {}),
      });
      return;
    }
    if (object.metadata.labels?.[labelComponent] === componentInspect) {
      if (this.inspections.has(member)) throw new Refused("exists");
      this.inspections.set(member, { uid: this.next("job"), state: "running" });
      return;
    }
    if (this.jobs.has(member)) throw new Refused("exists");
    const digest = object.metadata.annotations?.[annotationTemplate] ?? "";
    const source = object.metadata.annotations?.[annotationSource];
    const order = source === undefined ? {} : { source };
    const pod = (object as Job).spec?.template.spec;
    const command = (pod?.containers[0]?.args ?? []).slice(0, 2).join(" ");
    const secretVersions = recordedSecretVersions(object.metadata.annotations);
    const uid = this.next("job");
    const { args = [], env = [], image } = pod?.containers[0] ?? {};
    const access = env.find((it) => it.name === "BACKUP_ACCESS")?.value ?? "{}";
    const hasFlag = args.includes("--enable-auth");
    const auth = {
      enablesAuth: hasFlag || JSON.parse(access).enable === true,
      ...(hasFlag && image === this.oldImage && { unknownFlag: "--enable-auth" }),
    };
    this.jobs.set(member, { uid, digest, done: false, command, secretVersions, ...order, ...auth });
  }

  #apply(object: KubeObject, uid: string | undefined): void {
    const { name } = object.metadata;
    if (object.kind === "StatefulSet") {
      const old = this.sets.get(name);
      if (uid !== undefined && old?.uid !== uid) throw new Refused("uid");
      const digest = object.metadata.annotations?.[annotationTemplate] ?? "";
      const args = JSON.stringify(object.spec);
      const initialCluster = /--initial-cluster=([^"]*)/.exec(args)?.[1] ?? "";
      const template = (object as StatefulSet).spec?.template.spec;
      const memoryMiB = templateMemoryMiB((object as StatefulSet).spec?.template.metadata);
      this.sets.set(name, {
        uid: old?.uid ?? this.next("sts"),
        digest,
        initialCluster,
        template,
        labels: (object as StatefulSet).spec?.template.metadata?.labels,
        memoryMiB,
        quotaBytes: quotaInArgs(template?.containers[0]?.args),
        record: recordOf(object as StatefulSet),
      });
      return;
    }
    const stored = { ...object, metadata: { ...object.metadata, uid: uid ?? this.next("obj") } };
    if (object.kind === "Service") this.services.set(name, stored as Service);
    else if (object.kind === "Certificate") this.certificates.set(name, stored);
    else this.budget = stored as DisruptionBudget;
  }

  #delete(target: string, uid: string, resourceVersion?: string): void {
    if (this.surveys.delete(uid)) return;
    const maps: Record<string, Map<string, { uid: string }>> = {
      Job: this.jobs,
      StatefulSet: this.sets,
      PersistentVolumeClaim: this.volumes,
    };
    if (target === "Pod") {
      const pod = [...this.pods.values()].find((p) => p.uid === uid);
      if (pod === undefined) throw new Refused("gone");
      pod.deleting = true;
      this.#elect();
      return;
    }
    const inspected = [...this.inspections].find(([, v]) => v.uid === uid)?.[0];
    if (target === "Job" && inspected !== undefined) {
      this.inspections.delete(inspected);
      return;
    }
    const map = maps[target];
    const found = [...(map ?? [])].find(([, v]) => v.uid === uid)?.[0];
    if (found === undefined) throw new Refused("gone");
    if (resourceVersion && this.volumes.get(found)?.resourceVersion !== resourceVersion) {
      throw new Refused("changed");
    }
    const volume = this.volumes.get(found);
    if (target === "PersistentVolumeClaim" && volume && this.pods.has(found))
      volume.deleting = true;
    else map?.delete(found);
    if (target === "StatefulSet") {
      const pod = this.pods.get(found);
      if (pod) pod.deleting = true;
    }
    this.#elect();
  }

  /** Call this after the test itself has stopped members. */
  elect(): void {
    this.#elect();
  }

  #elect(): void {
    for (const incarnation of this.incarnations.values()) {
      const leader = incarnation.peers.find((p) => p.id === incarnation.leader);
      const able = incarnation.peers.filter((p) => !p.learner && this.runs(this.nameOf(p)));
      // A sick leader hands over by itself.
      const well = able.filter((p) => !this.volumes.get(this.nameOf(p))?.sick);
      if (leader && (well.length > 0 ? well : able).includes(leader)) continue;
      const heir = well[0] ?? able[0];
      incarnation.leader = this.hasQuorum(incarnation) ? heir?.id : undefined;
    }
  }

  /** Runs everything except the operator once: pods stop, appear and start, and Jobs run. */
  tick(): void {
    if (this.frozen) return;
    this.surveys.tick(this.nowMs);
    for (const [name, pod] of this.pods) {
      if (pod.deleting && pod.unreachable === undefined && !this.hangs(name))
        this.pods.delete(name);
    }
    for (const order of this.certificates.values()) {
      const { secretName } = order.spec as { secretName: string };
      if (!this.secrets.has(secretName)) this.putSecret(this.issuer.fulfil(order, this.nowMs));
    }
    for (const [name, volume] of this.volumes) {
      const pod = this.pods.get(name);
      const used = pod?.running === true || pod?.unreachable !== undefined;
      if (volume.deleting && !used) this.volumes.delete(name);
    }
    for (const [member, job] of this.jobs) {
      const volume = this.volumes.get(member);
      if (job.done || volume === undefined || this.badDigests.has(job.digest)) continue;
      if (job.unknownFlag !== undefined) continue;
      if (job.command.startsWith("backup ") && !this.#restore(job, volume)) continue;
      const isRecovery = job.command === "util force-new" && volume.forced !== volume.token;
      if (volume.data === undefined || isRecovery) {
        if (isRecovery) volume.forced = volume.token;
        else volume.hasAuth = job.enablesAuth === true;
        volume.data = this.next("id");
        this.formed += 1;
      }
      job.done = true;
    }
    for (const [member, job] of this.inspections) {
      const volume = this.volumes.get(member);
      if (job.state !== "running" || volume === undefined || this.pods.has(member)) continue;
      job.state = volume.detachedFromNodes === true ? "failed" : "complete";
    }
    for (const [name, set] of this.sets) if (!this.pods.has(name)) this.makePod(name, set);
    for (const [name, pod] of this.pods) {
      if (this.place(name, pod) && !pod.running && pod.unreachable === undefined)
        this.#start(name, pod);
    }
    this.#elect();
  }

  /** The restore Job's own work, before it fills the volume; false when it failed. */
  #restore(job: JobState, volume: VolumeState): boolean {
    const result = this.restoreResult;
    if (typeof result === "string") {
      const message = "The stored object is not what it should be.";
      job.report = { outcome: "Failed", reason: result, message, seconds: {} };
      return false;
    }
    const incarnation = this.incarnation(volume.token);
    incarnation.revision = result;
    const ids = { clusterID: incarnation.clusterId, memberID: "1", found: false };
    const restored = { revision: result, ...ids };
    const manifest = this.restoredManifest && { manifest: this.restoredManifest };
    const more = { ...manifest, ...(this.restoreWarning && { warning: this.restoreWarning }) };
    job.report = { outcome: "Succeeded", message: "done", restored, ...more, seconds: {} };
    return true;
  }

  /** The part of the scheduler for a new pod, and of the kubelet for a running one. False keeps the pod from starting. */
  protected place(_member: string, pod: PodState): boolean {
    if (pod.memory === undefined || pod.memory.askedMiB === pod.memory.grantedMiB) return true;
    const { templateMiB, askedMiB, grantedMiB } = pod.memory;
    const refusal =
      grantedMiB > 0 ? { pending: "Deferred" } : { insufficientMemory: "Insufficient memory" };
    pod.memory =
      askedMiB > this.nodeMemoryMiB
        ? { ...pod.memory, ...refusal }
        : { templateMiB, askedMiB, grantedMiB: askedMiB };
    return true;
  }

  protected makePod(name: string, set: SetState): void {
    const { memoryMiB } = set;
    this.pods.set(name, {
      memory: memoryMiB
        ? { templateMiB: memoryMiB, askedMiB: memoryMiB, grantedMiB: 0 }
        : undefined,
      uid: this.next("pod"),
      createdAt: this.now,
      digest: set.digest,
      template: set.template,
      running: false,
      deleting: false,
      restarts: 0,
      justCreatedOrDeleted: false,
    });
  }

  #start(name: string, pod: PodState): void {
    const volume = this.volumes.get(name);
    if (this.badDigests.has(pod.digest)) pod.stuck = this.badReason;
    else if (pod.memory?.insufficientMemory) pod.stuck = "Unschedulable";
    else if (volume === undefined || [...this.pods.keys()].indexOf(name) >= this.podsMax)
      pod.stuck = "Unschedulable";
    else if (this.missingClasses.has(volume.storageClass ?? "")) pod.stuck = "Unschedulable";
    else if (volume.damage !== undefined) this.#end(pod, volume.damage);
    else if (volume.data === undefined) this.#joinCluster(name, pod, volume);
    else {
      delete pod.stuck;
      delete pod.exit;
      pod.running = true;
      const peerUrl = peerUrlOf(this.cluster, name);
      const incarnation = this.incarnation(volume.token);
      const known = incarnation.peers.some((p) =>
        [...this.volumes.values()].some((v) => v.data === p.id && !v.detached),
      );
      if (volume.role === "seed" && !known) {
        incarnation.peers = [{ id: volume.data, name, peerUrl, learner: false }];
      }
      if (!incarnation.peers.some((p) => p.id === volume.data)) {
        pod.running = false;
        this.#end(pod, 71);
      }
    }
  }

  #end(pod: PodState, code: number): void {
    pod.stuck = "CrashLoopBackOff";
    pod.restarts += 3;
    pod.exit = { code, message: "", running: false };
  }

  /**
   * An empty member can join only a cluster that has added it and that its --initial-cluster names.
   */
  #joinCluster(name: string, pod: PodState, volume: VolumeState): void {
    const me = this.peers.find((p) => this.nameOf(p) === name && p.name === "");
    if (this.hasQuorum() && !this.peers.some((p) => this.nameOf(p) === name)) {
      delete pod.stuck;
      return; // It waits to be added.
    }
    const order = this.sets.get(name)?.initialCluster ?? "";
    const known = this.peers.filter((p) => p.name !== "" && order.includes(p.peerUrl));
    // As in etcd, a member does not start unless its --initial-cluster has the right number of
    // members.
    const isWhole =
      order.split(",").length === this.peers.length &&
      this.peers.every((p) => order.includes(p.peerUrl));
    if (me === undefined || known.length === 0 || !isWhole) {
      // A seed's --initial-cluster lists only the seed, so it has no peer to ask.
      const isKnown = this.peers.some((p) => this.nameOf(p) === name && p.name !== "");
      this.#end(pod, isKnown && known.some((p) => p.name !== name) ? 76 : 70);
      return;
    }
    volume.data = me.id;
    delete pod.stuck;
    delete pod.exit;
    pod.running = true;
    if (this.unpublished) return;
    this.peers = this.peers.map((p) => (p === me ? { ...p, name } : p));
  }
}

const logOf = (volume: VolumeState) => ({
  ...(volume.log ?? { lastLogTerm: 2, lastLogIndex: 10 }),
  revision: (volume.log?.lastLogIndex ?? 10) - 5,
});
