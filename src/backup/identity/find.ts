/** Asks a running cluster who it is, and compares it with the storage. */

import { hostname } from "node:os";
import { quoinpb } from "../../client/archive/index.ts";
import { RpcError } from "../../client/index.ts";
import { messageOf } from "../../lib/caught.ts";
import {
  type ArchiveContents,
  lastTakeovers,
  nextSequence,
  promotionMark,
} from "../archive/index.ts";
import type { Descent } from "../catalog/family.ts";
import { type Line, linesIn, overlap, unique } from "../choice/lines.ts";
import { askTimeoutMs, probe } from "../cluster/log.ts";
import { BackupError } from "../errors.ts";
import { type ArchiveOptions, type SaveOptions, unknownLineage } from "../options.ts";
import type { BackupOrigin, DataIdentity } from "../types.ts";
import { type AskedCluster, compare } from "./compare.ts";
import { defaultSchedule } from "./default-schedule.ts";
import {
  candidatesOf,
  continuedLine,
  hasItsId,
  newLine,
  type OwnLine,
  parentOf,
  type RunningCluster,
  recordOf,
} from "./line.ts";
import { placesOf, suffixOf } from "./places.ts";
import { parentWithoutId } from "./presumed-parent.ts";

export interface Identified {
  /** They replace the command's own, where it has defaults. */
  readonly labels: Descent & { readonly schedule?: string };
  readonly origin: Pick<BackupOrigin, "identity" | "line" | "places">;
  /** Why the line is not known. */
  readonly problem?: string;
}

type Options = SaveOptions | ArchiveOptions;

/** A manifest must fit into a Job's report. */
const parentsMax = 6;

/**
 * `contents` is undefined if the storage cannot be listed. With `mayGoOn`, a member that refuses a question
 * or is too slow gives a `problem`. Rejects with BackupError.
 */
export async function identify(
  o: Options,
  contents: ArchiveContents | undefined,
  asked: AskedCluster,
  mayGoOn = false,
): Promise<Identified> {
  let origin: Identified["origin"] = {};
  try {
    const own = await describe(o, asked);
    const { identity, places } = own;
    const parents = identity?.parents && { parents: identity.parents.slice(0, parentsMax) };
    origin = { places, ...(identity && { identity: { ...identity, ...parents } }) };
    if (contents === undefined) return { labels: { lineage: o.lineage }, origin };
    const { line, lineage, ancestors: found = [] } = await lineOf(own, contents, asked);
    const ancestors = unique([...(o.ancestors ?? []), ...found]);
    const schedule = o.schedule ?? (own.given ? undefined : scheduleOf(o, lineage));
    return {
      labels: {
        lineage,
        ...(ancestors.length > 0 && { ancestors }),
        ...(schedule && { schedule }),
      },
      origin: { ...origin, line },
    };
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    const text = `${asked.member.endpoint} did not say which cluster it is (${messageOf(error)}).`;
    if (mayGoOn) return { labels: { lineage: o.lineage }, origin, problem: text };
    throw new BackupError("ClusterUnreachable", `${text} Nothing was stored.`, true);
  }
}

function scheduleOf(o: Options, lineage: string): string | undefined {
  if (o.kind === "save" && o.retention === undefined) return undefined;
  return defaultSchedule(o.kind, o.cluster.namespace, lineage);
}

async function describe(
  { lineage, ancestors }: Options,
  { client, member: { endpoint, clusterId }, store, signal }: AskedCluster,
): Promise<RunningCluster> {
  const [answer, { members }] = await Promise.all([
    probe(client, endpoint).catch((error: unknown) => {
      if (!(error instanceof RpcError && error.code === "Unimplemented")) throw error;
    }),
    client.cluster.memberList({ linearizable: false, endpoint, signal, timeoutMs: askTimeoutMs }),
  ]);
  const { held, past, identity } = answer?.ancestry ?? quoinpb.newAncestry({});
  const clusterID = clusterId.toString(16);
  return {
    ...{ prefix: store.prefix, clusterID, held, past, identity: identityOf(identity) },
    places: placesOf(members, client.endpoints, hostname()),
    given: lineage === unknownLineage ? undefined : { lineage, ...(ancestors && { ancestors }) },
    stem: clusterID + suffixOf(members, endpoint, hostname()),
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

async function lineOf(
  own: RunningCluster,
  contents: ArchiveContents,
  asked: AskedCluster,
): Promise<OwnLine> {
  const all = linesIn(contents);
  const begun = await begunUnlisted(own, all, asked);
  const lines = begun ? all.filter((it) => it.since < begun.since) : all;
  const continued = await continuedLine(own, lines, (it, needsProof) =>
    compare(own, it, asked, needsProof),
  );
  if (continued !== undefined) return recordOf(own, continued);
  const [likeliest] = candidatesOf(own, lines);
  // A member without a quorum may only lag.
  if (asked.member.possiblyStale && likeliest !== undefined) {
    if (own.given || hasItsId(own, likeliest)) return recordOf(own, likeliest);
    throw new BackupError(
      "ClusterUnreachable",
      `${asked.member.endpoint} has no quorum and lacks data that the storage has of its cluster's ID, so it lags or is ` +
        "of another cluster. Nothing was stored; to store its data, set --lineage to a new name.",
    );
  }
  const parent = parentOf(own, lines) ?? (await parentWithoutId(own, lines, asked));
  const since = begun?.since ?? nextSequence(contents, asked.nowMs());
  const isHandedOver = parent !== undefined && (await hasTakenOver(own, parent, asked));
  return newLine(own, lines, { since, parent, isHandedOver });
}

/** The cluster's line, if only Jobs that could not list have stored there. Its parent is then still to be found. */
async function begunUnlisted(
  own: RunningCluster,
  lines: readonly Line[],
  asked: AskedCluster,
): Promise<Line | undefined> {
  const [line, fork] = lines.filter((it) => hasItsId(own, it));
  if (!own.given || !line || fork || line.isOlder) return undefined;
  if (line.states.some(({ origin }) => origin?.line)) return undefined;
  return (await compare(own, line, asked, false)) === "Other" ? undefined : line;
}

async function hasTakenOver(
  own: RunningCluster,
  parent: Line,
  { client, member, store }: AskedCluster,
): Promise<boolean> {
  if (parent.histories.length === 0) return false;
  const marks = (await lastTakeovers(store))
    .filter(({ history }) => parent.histories.some(({ id }) => id === history))
    .map(({ history = "", revision = 0 }) => promotionMark(history, revision));
  if (marks.length === 0 || overlap(marks, own.past)) return marks.length > 0;
  // Only the member that was the standby remembers its promotion.
  const answers = await Promise.allSettled(client.endpoints.map((it) => probe(client, it)));
  return answers.some(
    (it) =>
      it.status === "fulfilled" &&
      it.value.header?.clusterId === member.clusterId &&
      overlap(marks, it.value.ancestry?.past ?? []),
  );
}
