/**
 * Keeps restored data apart from the history before the restore (docs/migration-snapshot.md). A restore with
 * the old names and token repeats the old IDs and the log's first entries. Raft would take it for a
 * member that lags, and apply the old log on top of the snapshot.
 */
import { resolve } from "node:path";
import { decodeMembers } from "../../core/membership/index.ts";
import { hexId } from "../../core/types.ts";
import type { BackendMeta } from "../../storage/backend/index.ts";
import {
  readRestoredLogDir,
  restoredPath,
  unfinishedRestore,
} from "../../storage/snapshot/index.ts";
import { readLog, Wal, type WalContents, type WalSnapshot } from "../../storage/wal/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { BootError } from "../errors.ts";
import { type MemberOptions, type MemberPorts, runningAnswerMs } from "../options.ts";
import { memberDir, walDirOf } from "../paths.ts";

type Dirs = Pick<MemberOptions, "dataDir" | "walDir">;
type Files = Pick<MemberPorts, "disk">;

/** The term of the entries that add the initial members. Every leader has a later one. */
export const firstTerm = 1;

/** Advice for a start that looks for the log in the wrong folder. Undefined if no other log is known. */
export async function whereTheLogIs(o: Dirs, { disk }: Files): Promise<string | undefined> {
  const inside = walDirOf({ ...o, walDir: undefined });
  const given = walDirOf(o);
  if (resolve(given) !== resolve(inside) && (await Wal.exists(disk, inside))) {
    return `its log is in ${inside}: start without --wal-dir, or move the files in ${given} aside and the log's files there`;
  }
  const written = await readRestoredLogDir(disk, memberDir(o.dataDir));
  if (written === undefined || written === resolve(given)) return undefined;
  return `the restore wrote its log to ${written}: start with that --wal-dir`;
}

/** Call before `boot`, which would start an empty member where the user expects restored data. */
export async function refuseUnfinishedRestore({ dataDir }: Dirs, { disk }: Files): Promise<void> {
  const name = await unfinishedRestore(disk, dataDir);
  if (name === undefined) return;
  throw new BootError(
    "half",
    `a restore into ${dataDir} has not finished; wait for it or run it again, promote it if it is a standby, or move ${dataDir}/${name} elsewhere to start without its data`,
  );
}

/**
 * Throws if the engine is as a restore left it, and the log is not the one of that restore. Changes
 * nothing. Returns whether this is the first start after a restore.
 */
export async function refuseOldLog(o: Dirs, p: Files, meta: BackendMeta): Promise<boolean> {
  if (meta.appliedTerm !== firstTerm) return false;
  const written = await readRestoredLogDir(p.disk, memberDir(o.dataDir));
  // Older releases leave no note. But only a restore gives an engine revisions in the first term.
  if (written === undefined && meta.revision === 1) return false;
  const walDir = walDirOf(o);
  const refuse = async (): Promise<never> => {
    const advice = (await whereTheLogIs(o, p)) ?? "restore again, with the --wal-dir of the start";
    throw new BootError(
      "mismatch",
      `${o.dataDir} was restored from a snapshot, but the log in ${walDir} is from before that restore; ${advice}`,
    );
  };
  const isOfRestore = (m: WalSnapshot): boolean =>
    m.index === meta.appliedIndex && m.term === firstTerm;
  // The log can be read only from its newest marker, which a crash in an install leaves ahead of the engine.
  const choose = (all: readonly WalSnapshot[]) =>
    all.some(isOfRestore) ? (all.at(-1) as WalSnapshot) : refuse();
  const limits = { committedBytes: 0 };
  const { contents } = await readLog(p.disk, walDir, choose, 0, limits);
  if (written === undefined) return false;
  if (contents.hardState.term === firstTerm) return true;
  // The log has been used. If it is the restore's own, an older release has started the member.
  return written === resolve(walDir) ? false : await refuse();
}

/**
 * Call at the first start after a restore. Throws if a peer lists client URLs for this member: a
 * restore clears them, so that peer was not restored. This also works with etcd and older releases,
 * but only if they are running.
 */
export async function admitRestored(
  o: Pick<MemberOptions, "dataDir" | "forceNewCluster">,
  p: Pick<MemberPorts, "disk" | "fetchMembers" | "stopping">,
  { nodeId, clusterId }: WalContents["metadata"],
  { cluster }: StateMachine,
): Promise<void> {
  const peers = o.forceNewCluster === true ? [] : cluster.members().filter((m) => m.id !== nodeId);
  const urls = peers.flatMap((m) => m.peerURLs);
  for await (const { url, ...running } of p.fetchMembers(urls, runningAnswerMs)) {
    if (running.clusterId !== clusterId) continue;
    const known = decodeMembers(running.body)?.find((m) => m.id === nodeId);
    if (known === undefined || known.clientURLs.length === 0) continue;
    throw new BootError(
      "emptied",
      `member ${hexId(nodeId)} was restored from a snapshot, but ${url} still runs the cluster from ` +
        "before; to go back to the snapshot, stop all members and restore each from the same file with a new token; " +
        `to repair only this member, remove it, move the data in ${o.dataDir} aside and add it as a new one`,
    );
  }
  p.stopping?.throwIfAborted();
  await p.disk.remove(restoredPath(memberDir(o.dataDir)));
  await p.disk.syncDir(memberDir(o.dataDir));
}
