/**
 * Finds the restores requested for a cluster, by an EtcdRestore or by spec.bootstrap.restore.
 *
 * status.transition is the cluster's record of the restore or recovery that runs, or ran last.
 */

import { isDeepStrictEqual } from "node:util";
import { isNotFound } from "../../../runtime/index.ts";
import {
  type EtcdCluster,
  type EtcdRestore,
  type FailedRestore,
  isFinal,
  lifeOf,
  type PastRestore,
  resources,
  restoredBy,
  targetOf,
} from "../../../types/index.ts";
import { bootstrapRequest, canonical, inheritedUse } from "../../objects/index.ts";
import type { ObserveContext } from "../context.ts";
import type { Observed, RestoreRequest } from "../types.ts";
import { type Resolution, resolveSource } from "./source.ts";

/** How an EtcdRestore is named in status.transition. */
export const requestOf = ({ metadata }: EtcdRestore): string =>
  `${metadata.namespace}/${metadata.name}/${metadata.uid}`;

/** Rejects with KubeError when the API server does not answer. */
export async function observeRequests(
  cluster: EtcdCluster,
  context: ObserveContext,
): Promise<
  Pick<
    Observed,
    | "request"
    | "isCancelled"
    | "isMadeByRestore"
    | "bootstrapSource"
    | "pastRestores"
    | "failedRestores"
  >
> {
  const restores = await listRestores(cluster, context);
  const bootstrapSource = withFindings(await resolveBootstrap(cluster, context), restores);
  const request = nextRequest(cluster, restores);
  const running = cluster.status?.transition?.request;
  return {
    ...(bootstrapSource ? { bootstrapSource } : {}),
    ...(request ? { request } : {}),
    pastRestores: restores.filter((restore) => isFor(cluster, restore)).flatMap(completed),
    failedRestores: restores.flatMap((restore) => failed(cluster, restore)),
    isMadeByRestore: restores.some(
      (restore) => requestOf(restore) === restoredBy(cluster) && !restore.status?.completionTime,
    ),
    isCancelled: restores.some(
      (restore) => restore.spec.cancel === true && requestOf(restore) === running,
    ),
  };
}

/**
 * The restore, if it has failed on this cluster. One that ended before it had a target has no
 * targetUID.
 */
function failed(
  { metadata }: EtcdCluster,
  { spec, status, ...restore }: EtcdRestore,
): FailedRestore[] {
  const { phase, completionTime: time, targetUID: clusterUID = metadata.uid ?? "" } = status ?? {};
  const isOwn =
    spec.mode === "InPlace" &&
    spec.clusterRef.name === metadata.name &&
    clusterUID === metadata.uid;
  const hasFailed = phase === "Failed" || phase === "Rejected";
  return isOwn && hasFailed && time ? [{ name: restore.metadata.name, clusterUID, time }] : [];
}

/** Older operators kept only the last restore in status, so completed EtcdRestores are read too. */
function completed({ metadata: { name }, spec, status }: EtcdRestore): PastRestore[] {
  const { phase, source, completionTime: time } = status ?? {};
  return phase === "Completed" && source && time
    ? [{ name, requestedSource: canonical(spec.source), location: source.location, time }]
    : [];
}

/**
 * Finds the backup of spec.bootstrap.restore, for a new cluster or for one that is to become a
 * standby. Once status.transition has recorded the source, it is not resolved again, because a
 * schedule's newest backup can change.
 */
async function resolveBootstrap(
  cluster: EtcdCluster,
  context: ObserveContext,
): Promise<Resolution | undefined> {
  const { status = {}, spec, metadata } = cluster;
  const restore = spec.bootstrap?.restore;
  if (restore === undefined) return undefined;
  const life = lifeOf(cluster);
  // A location is resolved without a read. It may be needed again, because a schedule that comes
  // later can lend it a key.
  const isUnresolved =
    life.kind === "Formed"
      ? restore.standby?.replaces === life.clusterId
      : restore.source.location !== undefined ||
        status.transition?.request !== bootstrapRequest(restore);
  return isUnresolved ? resolveSource(context.api, metadata, restore, context.signal) : undefined;
}

/**
 * An EtcdRestore that creates a cluster passes it only the backup's location and key. The restore's
 * own status also has the backup's sizes, and its lineages (the IDs of the clusters whose data it
 * has). This adds both from an EtcdRestore with the same location.
 */
function withFindings(
  found: Resolution | undefined,
  restores: readonly EtcdRestore[],
): Resolution | undefined {
  if (found?.kind !== "found") return found;
  const { source } = found;
  const same = restores
    .flatMap(({ status }) => status?.source ?? [])
    .filter((it) => isDeepStrictEqual(it.location, source.location));
  const { lineages } = same.find((it) => it.lineages) ?? {};
  const { sizes } = same.find((it) => it.sizes && !it.point === !source.point) ?? {};
  return {
    ...found,
    source: { ...source, ...(lineages && { lineages }), ...(sizes && { sizes }) },
  };
}

async function listRestores(
  cluster: EtcdCluster,
  context: ObserveContext,
): Promise<readonly EtcdRestore[]> {
  const { namespace } = cluster.metadata;
  try {
    const list = await context.reader.list<EtcdRestore>(resources.etcdRestores, {
      namespace,
      signal: context.signal,
    });
    return list.items;
  } catch (error) {
    if (isNotFound(error)) return []; // Its CRD is not installed.
    throw error;
  }
}

/**
 * Returns the oldest request that is ready. Pure.
 *
 * A new transition overwrites status.transition. So no request is returned until the previous
 * EtcdRestore has copied its outcome, or the phase Growing, from there. It would otherwise look as
 * if it had never run.
 */
export function nextRequest(
  cluster: EtcdCluster,
  restores: readonly EtcdRestore[],
): RestoreRequest | undefined {
  const open = restores.filter(
    (restore) =>
      !(restore.status?.phase && isFinal(restore.status.phase)) && isFor(cluster, restore),
  );
  const { request: recorded, phase } = cluster.status?.transition ?? {};
  const previous = open.find((restore) => requestOf(restore) === recorded);
  if (previous && !(phase === "Growing" && previous.status?.phase === phase)) return undefined;
  const [next] = open
    .filter(
      (restore) =>
        restore.status?.phase === "Restoring" && restore.metadata.deletionTimestamp === undefined,
    )
    .filter(
      (restore) => restore.spec.cancel !== true && inheritedUse(cluster, restore) === undefined,
    )
    .sort((a, b) => (ageKey(a) < ageKey(b) ? -1 : 1));
  const source = next?.status?.source;
  if (next === undefined || source === undefined) return undefined;
  const { revisionBump, skipHashCheck, job, encryption = source.encryption } = next.spec;
  return {
    request: requestOf(next),
    requestedSource: canonical(next.spec.source),
    restore: {
      source: { location: source.location, ...targetOf(source.point) },
      ...(revisionBump === undefined ? {} : { revisionBump }),
      ...(skipHashCheck === undefined ? {} : { skipHashCheck }),
      ...(encryption === undefined ? {} : { encryption }),
      ...(job === undefined ? {} : { job }),
    },
    ...(source.revision === undefined ? {} : { revision: source.revision }),
    ...(source.lineages === undefined ? {} : { lineages: source.lineages }),
    ...(source.sizes === undefined ? {} : { sizes: source.sizes }),
  };
}

/** Compares UIDs, so that a later cluster with the same name does not match. */
const isFor = (cluster: EtcdCluster, { spec, status }: EtcdRestore): boolean =>
  spec.mode === "InPlace" &&
  spec.clusterRef.name === cluster.metadata.name &&
  status?.targetUID === cluster.metadata.uid;

const ageKey = ({ metadata }: EtcdRestore): string =>
  `${metadata.creationTimestamp ?? ""} ${metadata.name}`;
