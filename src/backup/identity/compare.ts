/**
 * Checks whether the data of a running cluster contradicts a stored line.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { quoinpb } from "../../client/archive/index.ts";
import type { Client } from "../../client/index.ts";
import { type ArchiveStore, endOf } from "../archive/index.ts";
import { type ChosenMember, readLinearizably } from "../cluster/choose-member.ts";
import { askTimeoutMs, hasEntry, hasOtherLog, probe } from "../cluster/log.ts";
import {
  areAtOnePlace,
  clusterIdOf,
  hasGrownSince,
  isBackup,
  isHistory,
  type Line,
  placeOf,
  type StoredState,
} from "../graph/index.ts";
import type { Job } from "../job.ts";
import type { Manifest } from "../types.ts";
import { compareHashes, type Evidence } from "./hashes.ts";
import { hasItsId, type RunningCluster } from "./running.ts";

/** A member of the running cluster to send requests to, and the storage to compare it with. */
export interface ClusterConnection extends Pick<Job, "signal" | "nowMs"> {
  readonly client: Client;
  readonly member: Pick<
    ChosenMember,
    "endpoint" | "clusterId" | "revision" | "applied" | "possiblyStale"
  >;
  readonly store: ArchiveStore;
}

/**
 * Returns Other if the cluster lacks something that the line has stored, Same if it provably has
 * the line's last backup, and None if there is no evidence either way. The cheap checks come first:
 * the cluster ID, the revision, the log, and last the hash. With `needsProof`, a match counts only
 * if it covers the end of the line.
 */
export async function compare(
  own: RunningCluster,
  line: Line,
  connection: ClusterConnection,
  { needsProof }: { needsProof: boolean },
): Promise<Evidence> {
  const { store, signal } = connection;
  if (clusterIdOf(line.newest) !== own.clusterID) return "Other";
  const requiredStates = statesItMustHave(own, line);
  const history = requiredStates.findLast(isHistory);
  const backups = requiredStates.filter(isBackup);
  const backup = backups.findLast((it) => !it.possiblyStale) ?? backups.at(-1);
  const log = history ?? line.histories.find(({ id }) => backup?.archive?.histories.includes(id));
  const ownLog = log?.clusterID === own.clusterID ? log : undefined;
  // A Job that could not list the storage has not compared its cluster with the line. So the last
  // backup may have a lower revision than an earlier one, and the highest counts.
  const savedRevision = backups
    .filter((it) => own.identity && it.origin?.identity?.id === own.identity.id)
    .reduce((most, { revision }) => Math.max(most, revision), backup?.revision ?? 0);
  const archivedRevision = ownLog ? endOf(ownLog).revision : 0;
  if (await lacks(Math.max(savedRevision, archivedRevision), connection)) return "Other";
  if (ownLog && (await hasOtherLog(connection, store, ownLog, signal))) return "Other";
  if (backup === undefined) return "None";
  // A match with this backup would be no proof: the cluster may have forked between it and the end
  // of the log.
  if (needsProof && ownLog && endOf(ownLog).revision >= backup.revision) return "None";
  const evidence = await compareBackup(own, line, backup, connection, needsProof);
  // A Job that could not list has found no line, so its backup may be of a fork that had not stored yet.
  const isUnlisted = backup.origin?.identity !== undefined && backup.origin.line === undefined;
  return needsProof && isUnlisted && evidence === "Same" ? "None" : evidence;
}

/**
 * The objects that the cluster must have stored itself, if it continues the line. Oldest first.
 *
 * A hold is the members' record that they keep their log for a history. It shows that the cluster
 * has written that history, and nothing about what came afterwards: a rolled-back data directory
 * has its old holds, and so has a fork. Say the log ends at revision 23, a backup has 42, and the
 * data directory is rolled back to 37. It has the hold and all of the log, and only the backup
 * shows the loss. So the objects after the retained history are compared too.
 *
 * Some of those may be from a copied disk, which joins the line until the original stores again.
 * Say the copy saves revision 60 while the original is at 50. Compared with that backup, the
 * original would look rolled back, and lose its line. So a cluster with a hold is not compared with
 * objects from another address or site, or with those after which its retained history has grown.
 */
function statesItMustHave(own: RunningCluster, line: Line): StoredState[] {
  const { states, histories, newest, isInferred } = line;
  const retainedHistory = histories.findLast(({ id }) => own.retainedHistories.includes(id));
  // An older release's line may have histories of several clusters, and only the last cluster can
  // continue it.
  if (retainedHistory === undefined)
    return states.filter((it) => !isInferred || isBackup(it) || it === newest);
  const mayBeOfCopy = (state: StoredState): boolean =>
    !areAtOnePlace(placeOf(state), own) || hasGrownSince(retainedHistory, state);
  return [
    retainedHistory,
    ...states.slice(states.indexOf(retainedHistory) + 1).filter((it) => !mayBeOfCopy(it)),
  ];
}

/** The cluster must have reached the backup's revision. Its log decides if it can, and otherwise its hash. */
async function compareBackup(
  own: RunningCluster,
  line: Line,
  backup: Manifest,
  { client, member: { endpoint }, signal }: ClusterConnection,
  needsProof: boolean,
): Promise<Evidence> {
  const entry = hasItsId(own, line) && backup.origin?.entry;
  const hasSameEntry = entry
    ? await hasEntry(client, endpoint, quoinpb.newPosition(entry), signal)
    : undefined;
  if (hasSameEntry) return "Same";
  const hasOtherEntry =
    hasSameEntry === false ||
    (entry && ((await probe(client, endpoint)).applied?.term ?? 0) < entry.term);
  if (hasOtherEntry) {
    // A rolled-back data directory may have lost entries but no write. It then stays in its line.
    // If it began a new one, its equal hash would lead it back to this one later.
    const hasLostNothing =
      areAtOnePlace(own, line) &&
      (await compareHashes(client, endpoint, backup, signal)) === "Same";
    return hasLostNothing ? "Same" : "Other";
  }
  // The usual case skips the hash. That reads all data, and etcd applies no writes meanwhile.
  const isIdentified = own.identity ? hasItsId(own, line) : own.givenLabels !== undefined;
  if (isIdentified && !needsProof && areAtOnePlace(own, line)) return "None";
  return await compareHashes(client, endpoint, backup, signal);
}

/**
 * Whether the cluster is below `revision`. A low revision is read again, because another Job may
 * have stored a later one between the member's answer and the listing.
 */
async function lacks(
  revision: number,
  { client, member, signal }: ClusterConnection,
): Promise<boolean> {
  if (member.revision >= revision || member.possiblyStale) return member.revision < revision;
  const options = { endpoint: member.endpoint, timeoutMs: askTimeoutMs, signal };
  return Number((await readLinearizably(client, options)).header?.revision) < revision;
}
