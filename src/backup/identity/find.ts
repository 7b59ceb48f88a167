/** Asks a running cluster who it is, and compares it with the storage. */

import { hostname } from "node:os";
import { quoinpb } from "../../client/archive/index.ts";
import { type Client, RpcError } from "../../client/index.ts";
import { messageOf } from "../../lib/caught.ts";
import {
  type ArchiveContents,
  type ArchiveStore,
  endOf,
  lastTakeovers,
  nextSequence,
  promotionMark,
} from "../archive/index.ts";
import type { Descent } from "../catalog/family.ts";
import { type Line, linesIn, overlap, unique } from "../choice/lines.ts";
import { type ChosenMember, readLinearizably } from "../cluster/choose-member.ts";
import { askTimeoutMs, hasEntry, hasOtherLog, probe } from "../cluster/log.ts";
import { BackupError } from "../errors.ts";
import type { Job } from "../job.ts";
import { compareHashes, type Evidence } from "../older/hashes.ts";
import { clusterIdOf } from "../older/labels.ts";
import { type ArchiveOptions, type SaveOptions, unknownLineage } from "../options.ts";
import type { BackupOrigin, DataIdentity } from "../types.ts";
import {
  candidatesOf,
  continuedLine,
  hasItsId,
  isAtItsPlace,
  isHeld,
  newLine,
  type OwnLine,
  parentOf,
  presumedParent,
  type RunningCluster,
  recordOf,
} from "./line.ts";
import { placesOf, suffixOf } from "./places.ts";

export interface AskedCluster extends Pick<Job, "signal" | "nowMs"> {
  readonly client: Client;
  readonly member: Pick<
    ChosenMember,
    "endpoint" | "clusterId" | "revision" | "applied" | "possiblyStale"
  >;
  readonly store: ArchiveStore;
}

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
/** An entry adds one revision at most, so only a restore gives this lead. A member reports both numbers a moment apart. */
const bumpMin = 100_000;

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

/** An archiver has its own, so that a save's rules spare its bases. */
function scheduleOf(o: Options, lineage: string): string | undefined {
  const name = lineage.toLowerCase().replace(/[^a-z0-9.]/g, "-");
  if (o.kind === "archive") return `${o.cluster.namespace}/archive-${name}`;
  // The line may have its lineage from a user, who may have a schedule of that name.
  const isMade = /^[\da-f]{12,16}(-[\da-f]{6})?(\.\d+)?$/.test(name);
  return o.retention && `${o.cluster.namespace}/${isMade ? "" : "default-"}${name}`;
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

async function compare(
  own: RunningCluster,
  line: Line,
  asked: AskedCluster,
  needsProof: boolean,
): Promise<Evidence> {
  const { client, member, store, signal } = asked;
  const { endpoint } = member;
  if (clusterIdOf(line.newest) !== own.clusterID) return "Other";
  // An older release's line may hold several clusters, and only the last one can go on.
  const history = line.histories.findLast((it) =>
    isHeld(own, line) ? own.held.includes(it.id) : it === line.newest || !line.isOlder,
  );
  // A copy may have saved into a line whose log this cluster still writes.
  const last = line.backups.findLast((it) => !it.possiblyStale) ?? line.backups.at(-1);
  const backup = isHeld(own, line) ? undefined : last;
  const log = history ?? line.histories.find(({ id }) => backup?.archive?.histories.includes(id));
  const ofOwn = log?.clusterID === own.clusterID ? log : undefined;
  // A Job that could not list has compared nothing, so the last backup may not be the furthest.
  const saved = line.backups
    .filter((it) => backup && own.identity && it.origin?.identity?.id === own.identity.id)
    .reduce((most, { revision }) => Math.max(most, revision), backup?.revision ?? 0);
  if (await lacks(Math.max(saved, ofOwn ? endOf(ofOwn).revision : 0), asked)) return "Other";
  if (ofOwn && (await hasOtherLog(asked, store, ofOwn, signal))) return "Other";
  if (backup === undefined) return "None";
  const entry = hasItsId(own, line) && backup.origin?.entry;
  const has = entry
    ? await hasEntry(client, endpoint, quoinpb.newPosition(entry), signal)
    : undefined;
  if (has !== undefined) return has ? "Same" : "Other";
  if (entry && ((await probe(client, endpoint)).applied?.term ?? 0) < entry.term) return "Other";
  // A hash reads all data, and etcd applies no writes meanwhile.
  const isUsual = own.identity ? hasItsId(own, line) : own.given !== undefined;
  if (isUsual && !needsProof && isAtItsPlace(own, line)) return "None";
  return await compareHashes(client, endpoint, backup, signal);
}

/** The storage may have been listed after the member's last answer. */
async function lacks(revision: number, { client, member, signal }: AskedCluster): Promise<boolean> {
  if (member.revision >= revision || member.possiblyStale) return member.revision < revision;
  const options = { endpoint: member.endpoint, timeoutMs: askTimeoutMs, signal };
  return Number((await readLinearizably(client, options)).header?.revision) < revision;
}

/** etcd records no parent. Unless its restore has compacted, it still has the hash of the backup. */
async function parentWithoutId(
  own: RunningCluster,
  lines: readonly Line[],
  { client, member, signal }: AskedCluster,
): Promise<Line | undefined> {
  if (own.identity !== undefined) return undefined;
  const lasts = lines.flatMap(
    ({ backups }) => backups.findLast(({ revision }) => revision <= member.revision) ?? [],
  );
  const restored = lasts.filter((it) => clusterIdOf(it) !== own.clusterID);
  for (const backup of restored.reverse().slice(0, 3)) {
    if ((await compareHashes(client, member.endpoint, backup, signal)) === "Same")
      return lines.find(({ backups }) => backups.includes(backup));
  }
  return member.revision - member.applied >= bumpMin ? presumedParent(own, lines) : undefined;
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
