/** Asks the storage and the cluster for what decides a default lineage. */

import { createHash } from "node:crypto";
import { hostname } from "node:os";
import type { quoinpb } from "../../client/archive/index.ts";
import { type Client, isEtcdError, RpcError } from "../../client/index.ts";
import { messageOf } from "../../lib/caught.ts";
import {
  type ArchiveContents,
  type ArchiveStore,
  endOf,
  manifestsOf,
  noContents,
  parentIdOf,
  readArchive,
} from "../archive/index.ts";
import { type Descent, newestFirst, sequenceOf } from "../catalog/family.ts";
import type { ChosenMember } from "../cluster/choose-member.ts";
import { askTimeoutMs, hasOtherLog, joinedAncestry, probe } from "../cluster/log.ts";
import { withMember } from "../cluster/snapshot.ts";
import { BackupError, isOf, isRefusedListing } from "../errors.ts";
import type { Job } from "../job.ts";
import { storeOf } from "../look-up/target.ts";
import type { ArchiveOptions, SaveOptions } from "../options.ts";
import { chooseLineage, type Evidence, generationOf, type StoredLineage } from "./choose.ts";

export interface FoundLineage extends Descent {
  readonly schedule?: string;
  readonly clusterId: bigint;
}

/** Each comparison makes the member read all of its data. */
const comparedMax = 3;
const hashTimeoutMs = 600_000;

/** Rejects with BackupError. */
export async function findLineage(
  o: SaveOptions | ArchiveOptions,
  job: Job,
): Promise<FoundLineage> {
  const store = storeOf(o, job);
  // The storage is read first, so that it has no revision that the cluster's answer lacks.
  const contents = await readArchive(store).catch((error: unknown) => {
    // A folder does not exist before the first write.
    if (isOf(error, ["BucketMissing"])) return noContents;
    if (!isRefusedListing(error)) throw error;
    const advice =
      "Without the right to list the storage, set --lineage to a name for this cluster.";
    throw new BackupError(error.code, `${error.message} ${advice}`);
  });
  const stored = lineagesIn(contents, store.prefix);
  return await withMember(o, job, async (client, member) => {
    try {
      const { held, past } = await ancestryOf(client, job);
      const clusterID = member.clusterId.toString(16);
      const stem = clusterID + (await placeOf(client, member, job.signal));
      const heldBy = contents.histories.findLast(
        ({ id, lineage }) => held.includes(id) && lineage.startsWith(clusterID),
      );
      const evidence = new Map<string, Evidence>();
      // A copy of a member's folder has its holds too. It is an heir, as after a restore.
      if (heldBy && (await hasOtherLog({ client, member }, store, heldBy, job.signal)))
        past.unshift(heldBy.id);
      else if (heldBy) evidence.set(heldBy.lineage, "Same");
      const candidates = stored.filter(({ lineage }) => generationOf(lineage, stem) > 0);
      for (const { lineage } of candidates.slice(0, comparedMax)) {
        if ([...evidence.values()].includes("Same")) break;
        evidence.set(
          lineage,
          await evidenceOf(lineage, contents, { client, member }, store, job.signal),
        );
      }
      const { lineage, ancestors = [] } = chooseLineage({ stem, past, evidence }, stored);
      if (member.possiblyStale && generationOf(lineage, stem) > 1 && !evidence.has(lineage))
        throw mayLag(member);
      const all = [...new Set([...(o.ancestors ?? []), ...ancestors])];
      const schedule = o.schedule ?? scheduleOf(o, lineage);
      return {
        lineage,
        clusterId: member.clusterId,
        ...(schedule && { schedule }),
        ...(all.length > 0 && { ancestors: all }),
      };
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      const text = `${member.endpoint} did not say which cluster it is (${error.message}). Nothing was stored.`;
      throw new BackupError("ClusterUnreachable", text, true);
    }
  });
}

const mayLag = ({ endpoint }: ChosenMember): BackupError =>
  new BackupError(
    "ClusterUnreachable",
    `${endpoint} has no quorum and lacks data that the storage has of its cluster's ID, so it lags or is ` +
      "of another cluster. Nothing was stored; to store its data, set --lineage to a new name.",
  );

/**
 * Retention deletes only within a schedule. With one for each lineage, a copy that was restored for practice
 * cannot delete its source's backups. An archiver has its own, so that a save's rules spare its bases.
 */
function scheduleOf(o: SaveOptions | ArchiveOptions, lineage: string): string | undefined {
  if (o.kind === "archive") return `${o.cluster.namespace}/archive-${lineage}`;
  return o.retention && `${o.cluster.namespace}/${lineage}`;
}

function lineagesIn(contents: ArchiveContents, prefix: string): StoredLineage[] {
  const all = [
    ...contents.histories.map((it) => ({ it, ids: [it.id] })),
    ...manifestsOf(contents).map((it) => ({ it, ids: it.archive?.histories ?? [] })),
  ].sort((a, b) => sequenceOf(b.it) - sequenceOf(a.it));
  return [...Map.groupBy(all, ({ it }) => it.lineage)].map(([lineage, own]) => ({
    lineage,
    ancestors: own.flatMap(({ it }) => it.ancestors ?? []),
    ids: [parentIdOf(prefix, lineage), ...own.flatMap(({ ids }) => ids)],
  }));
}

/** A member that joined later may not know it, and etcd never does. */
async function ancestryOf(client: Client, { logger }: Job): Promise<quoinpb.Ancestry> {
  const ask = (endpoint: string) =>
    probe(client, endpoint).catch((error: unknown) => {
      if (!(error instanceof RpcError && error.code === "Unimplemented")) {
        const problem = messageOf(error);
        logger.warn("a member did not say what it was restored from", { endpoint, problem });
      }
      return [];
    });
  const answers = await Promise.all(client.endpoints.map(ask));
  return joinedAncestry(answers.flat()) ?? { held: [], past: [], identity: undefined };
}

async function evidenceOf(
  lineage: string,
  contents: ArchiveContents,
  { client, member }: { readonly client: Client; readonly member: ChosenMember },
  store: ArchiveStore,
  signal: AbortSignal,
): Promise<Evidence> {
  const histories = contents.histories.filter((it) => it.lineage === lineage);
  const backup = manifestsOf(contents)
    .sort(newestFirst)
    .find((it) => it.lineage === lineage);
  const ends = [backup?.revision ?? 0, ...histories.map((it) => endOf(it).revision)];
  if (Math.max(member.atLeastRevision, member.revision) < Math.max(...ends)) return "Other";
  const history = histories.at(-1);
  if (history && (await hasOtherLog({ client, member }, store, history, signal))) return "Other";
  if (backup === undefined) return "None";
  try {
    const options = { timeoutMs: hashTimeoutMs, signal };
    const hashAt = (at: number) => client.maintenance.hashKv(member.endpoint, at, options);
    const saved = await hashAt(backup.revision);
    // At the revision of a compaction, a member answers with the hash and the compact revision from before it.
    // A backup from after that compaction can be compared only with the current state, which is revision 0.
    const mayBeEarlier =
      backup.compactRevision === backup.revision && saved.compactRevision < backup.revision;
    const now = mayBeEarlier ? await hashAt(0) : saved;
    const compacted = Math.max(0, Number(now.compactRevision));
    if (compacted !== backup.compactRevision)
      return compacted < backup.compactRevision ? "Other" : "None";
    if (mayBeEarlier && now.header?.revision !== backup.revision) return "None";
    if (now.hash !== backup.hashKV) return "Other";
    // All clusters are alike before their first write.
    return backup.revision > 1 ? "Same" : "None";
  } catch (error) {
    if (isEtcdError(error, "Compacted")) return "None";
    throw error;
  }
}

const isLocal = (url: string): boolean =>
  /^unixs?:|^(\w+:\/\/)?(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])(:|\/|$)/.test(url);

/**
 * A cluster's ID comes from its token and its peer URLs. So clusters with peer URLs on loopback, as etcd's
 * defaults are, have equal IDs on different machines and in different containers. Empty for other clusters.
 */
async function placeOf(
  client: Client,
  { endpoint }: ChosenMember,
  signal: AbortSignal,
): Promise<string> {
  const { members } = await client.cluster.memberList({
    linearizable: false,
    endpoint,
    signal,
    timeoutMs: askTimeoutMs,
  });
  if (!members.every(({ peerURLs }) => peerURLs.every(isLocal))) return "";
  const [, host, port] = /^(?:\w+:\/\/)?(.*?)(?::(\d+))?\/?$/.exec(endpoint) ?? [];
  // Of several members, another one may be chosen next time.
  const place = `${isLocal(endpoint) ? hostname() : host} ${members.length === 1 ? port : ""}`;
  return `-${createHash("sha256").update(place).digest("hex").slice(0, 6)}`;
}
