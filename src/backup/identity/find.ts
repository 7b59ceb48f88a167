/**
 * Reads a running cluster's identity, and finds or begins its line in the storage (DESIGN.md).
 *
 * Several clusters can store under one name, and restores and retention must tell them apart.
 */

import { hostname } from "node:os";
import { quoinpb } from "../../client/archive/index.ts";
import { RpcError } from "../../client/index.ts";
import { messageOf } from "../../lib/caught.ts";
import { type ArchiveContents, lastTakeovers, nextSequence } from "../archive/index.ts";
import { askTimeoutMs, probe } from "../cluster/log.ts";
import { BackupError } from "../errors.ts";
import {
  defaultSchedule,
  type Graph,
  graphOf,
  type Labels,
  type Line,
  nextPauses,
  overlap,
  promotionRef,
  takeoverPoints,
  unique,
} from "../graph/index.ts";
import { type ArchiveOptions, type SaveOptions, unknownLineage } from "../options.ts";
import type { BackupOrigin, DataIdentity } from "../types.ts";
import { addressesOf, hashOfAddress, suffixOf, textOfAddress } from "./addresses.ts";
import { classify, namedParent, type RestoreFacts } from "./classify.ts";
import { type ClusterConnection, compare } from "./compare.ts";
import { candidatesOf, continuedLine } from "./continued.ts";
import {
  actualPredecessor,
  etcdInBetween,
  guessedParent,
  parentWithoutId,
  wasRestored,
} from "./presumed-parent.ts";
import { continuedRecord, newRecord, type OwnLine } from "./record.ts";
import { hasItsId, type RunningCluster } from "./running.ts";

export interface Identified {
  /** The labels to store. They fill in what the command line has left to defaults. */
  readonly labels: Labels & { readonly schedule?: string };
  readonly origin: Pick<
    BackupOrigin,
    "identity" | "line" | "places" | "site" | "address" | "pausesHours" | "usedRestores"
  >;
  /** Why the line is not known. */
  readonly problem?: string;
}

type Options = SaveOptions | ArchiveOptions;

/** A manifest must fit into a Job's report. */
const parentsMax = 6;

/**
 * Returns the labels and the origin to record. `contents` is undefined if the storage cannot be
 * listed, and no line is recorded then. With `mayContinue`, a member that refuses a request or is
 * too slow gives a `problem`, and no error. Rejects with BackupError.
 */
export async function identify(
  options: Options,
  contents: ArchiveContents | undefined,
  connection: ClusterConnection,
  mayContinue = false,
): Promise<Identified> {
  const { site, usedRestores } = options;
  let origin: Identified["origin"] = {
    ...(site && { site }),
    ...(usedRestores && { usedRestores }),
  };
  try {
    const { address, ...own } = await describe(options, connection);
    const { identity, addressHashes } = own;
    const parents = identity?.parents && { parents: identity.parents.slice(0, parentsMax) };
    origin = {
      ...origin,
      places: addressHashes,
      ...(address && { address }),
      ...(identity && { identity: { ...identity, ...parents } }),
    };
    if (contents === undefined) return { labels: { lineage: options.lineage }, origin };
    const graph = graphOf({ prefix: own.prefix, contents });
    const { line, lineage, ancestors: found = [] } = await findLine(own, graph, connection);
    const ancestors = unique([...(options.ancestors ?? []), ...found]);
    const schedule =
      options.schedule ?? (own.givenLabels ? undefined : scheduleOf(options, lineage));
    const stored = graph.lines.find(({ id }) => id === line.id);
    const pausesHours = stored ? nextPauses(stored, connection.nowMs()) : [];
    return {
      labels: {
        lineage,
        ...(ancestors.length > 0 && { ancestors }),
        ...(schedule && { schedule }),
      },
      origin: { ...origin, line, ...(pausesHours.length > 0 && { pausesHours }) },
    };
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    const text = `${connection.member.endpoint} did not say which cluster it is (${messageOf(error)}).`;
    if (mayContinue) return { labels: { lineage: options.lineage }, origin, problem: text };
    throw new BackupError("ClusterUnreachable", `${text} Nothing was stored.`, { transient: true });
  }
}

function scheduleOf(options: Options, lineage: string): string | undefined {
  if (options.kind === "save" && options.retention === undefined) return undefined;
  return defaultSchedule(options.kind, options.cluster.namespace, lineage);
}

async function describe(
  { lineage, ancestors, site }: Options,
  { client, member: { endpoint, clusterId }, store, signal }: ClusterConnection,
): Promise<RunningCluster & { readonly address: string }> {
  const [answer, { members }] = await Promise.all([
    probe(client, endpoint).catch((error: unknown) => {
      if (!(error instanceof RpcError && error.code === "Unimplemented")) throw error;
    }),
    client.cluster.memberList({ linearizable: false, endpoint, signal, timeoutMs: askTimeoutMs }),
  ]);
  const {
    held: retainedHistories,
    past: parentRefs,
    identity,
  } = answer?.ancestry ?? quoinpb.newAncestry({});
  const clusterID = clusterId.toString(16);
  const addresses = addressesOf(members, client.endpoints, hostname());
  return {
    prefix: store.prefix,
    clusterID,
    retainedHistories,
    parentRefs,
    identity: identityOf(identity),
    address: textOfAddress(addresses[0] ?? ""),
    addressHashes: addresses.map(hashOfAddress),
    site,
    givenLabels:
      lineage === unknownLineage ? undefined : { lineage, ...(ancestors && { ancestors }) },
    defaultLineage: clusterID + suffixOf(members, endpoint, hostname()),
  };
}

function identityOf(record: quoinpb.Identity | undefined): DataIdentity | undefined {
  if (!record?.id) return undefined;
  const { id, parents, parentRevision, isLate } = record;
  return {
    id,
    ...(parents.length > 0 && { parents }),
    ...(parentRevision > 0 && { parentRevision }),
    ...(isLate && { isLate }),
  };
}

async function findLine(
  own: RunningCluster,
  fullGraph: Graph,
  connection: ClusterConnection,
): Promise<OwnLine> {
  const begun = await lineBegunWithoutListing(own, fullGraph.lines, connection);
  // If only Jobs that could not list the storage have written the cluster's line, it has no
  // recorded parent. To find one, the cluster is classified as it would have been at that line's
  // start: without that line and all later ones.
  const lines = fullGraph.lines.filter((it) => begun === undefined || it.since < begun.since);
  const graph = { ...fullGraph, lines };
  const continued =
    (await continuedLine(own, lines, (it, how) => compare(own, it, connection, how))) ??
    laggedLine(own, lines, connection);
  const predecessor = continued && (await actualPredecessor(graph, own, continued, connection));
  if (continued !== undefined && predecessor === undefined)
    return continuedRecord(graph, own, continued);
  const facts = predecessor
    ? { parent: undefined, isHandedOver: false, guessed: predecessor }
    : await restoreFactsOf(own, lines, connection);
  const since = begun?.since ?? nextSequence(graph.own.contents, connection.nowMs());
  return newRecord(graph, own, classify(own, lines, facts), since);
}

async function restoreFactsOf(
  own: RunningCluster,
  lines: readonly Line[],
  connection: ClusterConnection,
): Promise<RestoreFacts> {
  const named = namedParent(own, lines);
  const between = etcdInBetween(own, lines, named);
  if (between !== undefined) return { parent: undefined, isHandedOver: false, guessed: between };
  const parent = named ?? (await parentWithoutId(own, lines, connection));
  if (parent !== undefined)
    return { parent, isHandedOver: await hasTakenOver(own, parent, connection) };
  const guessed = await guessedParent(own, lines, connection);
  return { parent, isHandedOver: false, guessed, showsRestore: wasRestored(own, connection) };
}

/**
 * A member without a quorum may merely lag, so its missing data is no evidence of a fork. It
 * continues the likeliest line if the ID or `--lineage` identifies it, and is refused otherwise.
 */
function laggedLine(
  own: RunningCluster,
  lines: readonly Line[],
  { member }: ClusterConnection,
): Line | undefined {
  const [likeliest] = candidatesOf(own, lines);
  if (!member.possiblyStale || likeliest === undefined) return undefined;
  if (own.givenLabels || hasItsId(own, likeliest)) return likeliest;
  throw new BackupError(
    "ClusterUnreachable",
    `${member.endpoint} has no quorum and lacks data that the storage has of its cluster's ID, so it lags or is ` +
      "of another cluster. Nothing was stored; to store its data, set --lineage to a new name.",
  );
}

/**
 * The cluster's line, if only Jobs that could not list the storage have written it. Those Jobs have
 * recorded no parent, so this Job has to find the parent.
 */
async function lineBegunWithoutListing(
  own: RunningCluster,
  lines: readonly Line[],
  connection: ClusterConnection,
): Promise<Line | undefined> {
  const [line, fork] = lines.filter((it) => hasItsId(own, it));
  if (!own.givenLabels || !line || fork || line.isInferred || line.record) return undefined;
  return (await compare(own, line, connection, { needsProof: false })) === "Other"
    ? undefined
    : line;
}

/** Whether the cluster was promoted at a point where `parent` has a stored takeover. */
async function hasTakenOver(
  own: RunningCluster,
  parent: Line,
  { client, member, store }: ClusterConnection,
): Promise<boolean> {
  if (parent.histories.length === 0) return false;
  const promotionRefs = takeoverPoints(parent, await lastTakeovers(store)).map(promotionRef);
  if (promotionRefs.length === 0 || overlap(promotionRefs, own.parentRefs))
    return promotionRefs.length > 0;
  // Only the member that was the standby remembers its promotion.
  const answers = await Promise.allSettled(client.endpoints.map((it) => probe(client, it)));
  return answers.some(
    (answer) =>
      answer.status === "fulfilled" &&
      answer.value.header?.clusterId === member.clusterId &&
      overlap(promotionRefs, answer.value.ancestry?.past ?? []),
  );
}
