/**
 * Rebuilds status.tls and status.podIds from the cluster's objects. See
 * src/operator/cluster/DESIGN.md#older-crds.
 *
 * A write under an older CRD drops these fields. Without status.tls, the operator would dial the
 * members in plain text and take them for lost. Without status.podIds, new pods would get other
 * user ids.
 */

import { orUndefined, type Resource } from "../../runtime/index.ts";
import {
  type EtcdCluster,
  isControlledBy,
  type KubeObject,
  type LatchedTls,
  lifeOf,
  resources,
  type StatefulSet,
  type TlsMode,
  type V1PodSpec,
} from "../../types/index.ts";
import {
  annotationLeaf,
  annotationRequiredScc,
  authoritySecretName,
  certificateSource,
  labelToken,
  leafDigest,
  leavesOf,
  memberSecretName,
  readRecord,
  type TlsPortName,
} from "../objects/index.ts";
import type { ObserveContext } from "./context.ts";
import type { Objects } from "./workloads/incarnations.ts";
import { memberOf, peerUrlSchemeOf, reduceVolume } from "./workloads/reduce.ts";

type Find = (resource: Resource, name: string) => Promise<KubeObject | undefined>;

/**
 * The TLS modes that the members run with. Undefined if status.tls is set or no object shows TLS.
 * `objects` are those with the cluster's present token. `awaitsSpec` in the result stops the plan
 * until the user has put spec.tls back.
 */
export async function findLostTls(
  cluster: EtcdCluster,
  objects: Objects,
  context: ObserveContext,
): Promise<LatchedTls | undefined> {
  const life = lifeOf(cluster);
  if (life.kind === "New" || cluster.status?.tls !== undefined) return undefined;
  const pods = objects.sets
    .filter(({ metadata }) => metadata.labels?.[labelToken] === life.token)
    .flatMap((set) => lastWrittenSpec(set, objects)?.template.spec ?? []);
  const args = pods.flatMap(({ containers }) => containers).flatMap((it) => it.args ?? []);
  const shows = (portName: TlsPortName): boolean =>
    pods.length > 0
      ? args.some((arg) => arg.startsWith(`--listen-${portName}-urls=https:`))
      : showsWithoutSets(cluster, objects, portName);
  if (!shows("client") && !shows("peer")) return undefined;
  const find: Find = (resource, name) =>
    orUndefined(context.api.get(resource, cluster.metadata.namespace, name, context.signal));
  const mode = async (portName: TlsPortName): Promise<TlsMode> =>
    shows(portName) ? await findMode(cluster, portName, pods, find) : "Disabled";
  const found = { client: await mode("client"), peer: await mode("peer") };
  return (await hadTlsOptions(cluster, found, find)) ? { ...found, awaitsSpec: true } : found;
}

/** Prefers the recorded spec, so that a manual edit is not mistaken for the original settings. */
function lastWrittenSpec(set: StatefulSet, { volumes }: Objects): StatefulSet["spec"] {
  const volume = volumes.find((it) => memberOf(it) === memberOf(set));
  return (volume && readRecord(volume, set)?.spec) ?? set.spec;
}

/**
 * Whether the port has TLS, if there is no StatefulSet to show it. Volumes record only peer URLs.
 * Client URLs are in status.endpoints, which every version of the CRD keeps.
 */
function showsWithoutSets(
  { status }: EtcdCluster,
  { volumes }: Objects,
  portName: TlsPortName,
): boolean {
  const [endpoint] = status?.endpoints ?? [];
  if (portName === "client" && endpoint !== undefined) return endpoint.startsWith("https:");
  return volumes.some((it) => peerUrlSchemeOf(reduceVolume(it, "")) !== "http");
}

/**
 * Infers who provides a port's certificates, from the Secret that pods mount and from its owner.
 */
async function findMode(
  cluster: EtcdCluster,
  portName: TlsPortName,
  pods: readonly V1PodSpec[],
  find: Find,
): Promise<TlsMode> {
  const { name, uid = "" } = cluster.metadata;
  const leaf = memberSecretName(cluster, portName);
  const mounted = pods
    .flatMap((pod) => pod.volumes ?? [])
    .find((it) => it.name === `tls-${portName}`);
  if (mounted !== undefined && mounted.secret?.secretName !== leaf) return "Secret";
  const owns = async (resource: Resource, object: string): Promise<boolean> => {
    const found = await find(resource, object);
    return found !== undefined && isControlledBy(found, uid);
  };
  for (const secret of [authoritySecretName(name, portName), leaf]) {
    if (await owns(resources.secrets, secret)) return "Operator";
  }
  if (await owns(resources.certificates, leaf)) return "CertManager";
  const asked = cluster.spec.tls?.[portName]?.mode;
  return asked === undefined || asked === "Disabled" ? "Secret" : asked;
}

/**
 * Whether spec.tls is gone, and the operator's certificates were issued with other hosts or
 * durations.
 */
async function hadTlsOptions(cluster: EtcdCluster, tls: LatchedTls, find: Find): Promise<boolean> {
  if (cluster.spec.tls !== undefined) return false;
  const secured = { ...cluster, status: { ...cluster.status, tls } };
  for (const leaf of [...leavesOf(secured, "client"), ...leavesOf(secured, "peer")]) {
    const issued = (await find(resources.secrets, leaf.secret))?.metadata.annotations?.[
      annotationLeaf
    ];
    if (issued !== undefined && issued !== leafDigest(secured, leaf)) return true;
  }
  return false;
}

/** Throws if lost TLS fields would give a backup or restore Job the wrong certificate. */
export function requireTlsStatus(cluster: EtcdCluster | undefined): void {
  const { tls, endpoints = [] } = cluster?.status ?? {};
  if (
    cluster &&
    tls?.client === "Secret" &&
    certificateSource(cluster, "client").clientSecretRef === undefined
  ) {
    throw new Error(`EtcdCluster ${cluster.metadata.name} has lost spec.tls: see its status`);
  }
  if (tls !== undefined || !endpoints.some((url) => url.startsWith("https:"))) return;
  throw new Error(`EtcdCluster ${cluster?.metadata.name} has lost status.tls: see its events`);
}

/**
 * Whether the members' pods let admission assign their user ids, although status.podIds is missing.
 */
export function hasLostPodIds(cluster: EtcdCluster, objects: Objects): boolean {
  if (lifeOf(cluster).kind === "New" || cluster.status?.podIds !== undefined) return false;
  return objects.sets.some((set) => {
    const { metadata, spec } = lastWrittenSpec(set, objects)?.template ?? {};
    const namesConstraint = metadata?.annotations?.[annotationRequiredScc] !== undefined;
    return namesConstraint && spec?.securityContext?.fsGroup === undefined;
  });
}
