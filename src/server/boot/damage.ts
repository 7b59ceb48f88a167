/**
 * Classifies problems with a data directory, each with its own exit code. The operator may replace
 * a member that lost its data, but not one that only has a wrong flag.
 */
import { EntryType } from "../../core/raft/index.ts";
import { hexId, type MemberId } from "../../core/types.ts";
import { replaceMemberAdvice } from "../../lib/advice.ts";
import { messageOf } from "../../lib/caught.ts";
import { type BackendMeta, isEngineDamage } from "../../storage/backend/index.ts";
import { SnapshotError } from "../../storage/snapshot/index.ts";
import { readMetadata, type WalContents, WalError } from "../../storage/wal/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { BootError } from "../errors.ts";
import type { MemberOptions, MemberPorts } from "../options.ts";

/** Wraps damage to log, engine or snapshots in a BootError. Other errors (EIO) pass through. */
export function asBootError(error: unknown, dataDir: string): unknown {
  if (error instanceof WalError && error.kind !== "exists") {
    return new BootError("corrupt", error.message, error);
  }
  if (error instanceof SnapshotError && error.code === "foreign") {
    return new BootError("foreign", error.message, error);
  }
  if (error instanceof SnapshotError && (error.code === "corrupt" || error.code === "hash")) {
    return new BootError("corrupt", `${error.message}. ${replaceMemberAdvice}`, error);
  }
  if (isEngineDamage(error)) {
    const message = messageOf(error);
    return new BootError(
      "corrupt",
      `the engine in ${dataDir} is damaged: ${message}. ${replaceMemberAdvice}`,
    );
  }
  return error;
}

/** Whether the error or one of its causes suggests that the engine's files are damaged. */
export const suggestsEngineDamage = (error: unknown): boolean =>
  error instanceof Error && (isEngineDamage(error) || suggestsEngineDamage(error.cause));

const lastIndexOf = ({ snapshot, entries }: WalContents): number =>
  entries.at(-1)?.index ?? snapshot.index;

/** Throws if the engine's applied entry is not in the log (src/server/boot/DESIGN.md#boot). */
export function refuseMismatch(log: WalContents, meta: BackendMeta, dataDir: string): void {
  const { appliedIndex, appliedTerm } = meta;
  const refuse = (problem: string): never => {
    throw new BootError(
      "mismatch",
      `${dataDir}: ${problem}: they are from different members, or one lost data. ${replaceMemberAdvice}`,
    );
  };
  const last = lastIndexOf(log);
  if (appliedIndex < log.snapshot.index || appliedIndex > last) {
    refuse(
      `the engine has applied index ${appliedIndex}, the log holds ${log.snapshot.index + 1} to ${last}`,
    );
  }
  const logged = log.entries[appliedIndex - log.base.index - 1];
  if (logged !== undefined && logged.term !== appliedTerm) {
    refuse(
      `the engine has applied entry ${appliedIndex} of term ${appliedTerm}, the log has one of term ${logged.term}`,
    );
  }
}

/**
 * Throws if a gap in the log has swallowed entries that were durable. The only voter commits nothing
 * before its own sync. Any other member may save an entry and its commit in one write, which a crash can tear.
 */
export function refuseGap(
  log: WalContents,
  commitAfterGap: number,
  { appliedIndex, confState }: BackendMeta,
  walDir: string,
): void {
  const last = lastIndexOf(log);
  // Entries that were left out to save memory may have added voters.
  if (commitAfterGap <= last || log.base.index > appliedIndex) return;
  const changes = log.entries.filter((e) => e.index > appliedIndex && e.type !== EntryType.Normal);
  const votersMax = (confState?.voters.length ?? 0) + changes.length;
  if (votersMax > 1) return;
  throw new BootError(
    "corrupt",
    `the log in ${walDir} has a gap after entry ${last}, but entry ${commitAfterGap} was committed. ` +
      `The disk has lost or changed data. ${replaceMemberAdvice}`,
  );
}

/**
 * With --quoin-cluster-id, rejects the log of another cluster before anything is changed. Without
 * the flag any data is accepted, as in etcd.
 */
export async function refuseForeign(
  o: Pick<MemberOptions, "dataDir" | "clusterId">,
  p: Pick<MemberPorts, "disk">,
  walDir: string,
): Promise<void> {
  if (o.clusterId === undefined) return;
  const { clusterId } = await readMetadata(p.disk, walDir);
  if (clusterId === o.clusterId) return;
  throw new BootError(
    "foreign",
    `${o.dataDir} holds data of cluster ${hexId(clusterId)}, but this is a member of cluster ` +
      `${hexId(o.clusterId)}; nothing was changed: mount the member's own volume, or replace the member`,
  );
}

/** Refuses data of another member of the same cluster: a copied volume would vote twice. */
export function refuseOtherMember(
  o: Pick<MemberOptions, "dataDir" | "clusterId" | "initialAdvertisePeerUrls">,
  state: StateMachine,
  id: MemberId,
): void {
  if (o.clusterId === undefined) return;
  const known = state.cluster.member(id);
  if (known === undefined || sharesHost(known.peerURLs, o.initialAdvertisePeerUrls)) return;
  throw new BootError(
    "foreign",
    `${o.dataDir} holds the data of member ${hexId(id)} at ${known.peerURLs.join(",")}, but this member ` +
      `is at ${o.initialAdvertisePeerUrls.join(",")}: two members on copies of one disk would break the cluster; ` +
      "mount the member's own volume, or replace the member",
  );
}

/**
 * Warns if the restore was given another peer URL than the start. It is no error, because a single
 * member works all the same, and scripts for etcd often restore one without any URL.
 */
export function warnOfOtherMember(
  o: Pick<MemberOptions, "dataDir" | "initialAdvertisePeerUrls">,
  { logger }: Pick<MemberPorts, "logger">,
  { cluster }: StateMachine,
  id: MemberId,
): void {
  const known = cluster.member(id);
  if (known === undefined || sharesHost(known.peerURLs, o.initialAdvertisePeerUrls)) return;
  logger.warn(
    "the data was restored for another peer URL, and the restore's members count instead of " +
      "--initial-cluster; if they are wrong, restore again with the flags of this start",
    {
      "data-dir": o.dataDir,
      "restored-peer-urls": known.peerURLs,
      "initial-advertise-peer-urls": o.initialAdvertisePeerUrls,
      "restored-members": cluster.members().map((m) => `${m.name}=${m.peerURLs.join(",")}`),
    },
  );
}

const sharesHost = (a: readonly string[], b: readonly string[]): boolean =>
  a.some((url) => b.map(hostOf).includes(hostOf(url)));

/** Ignores the scheme, because TLS may have been turned on since the URL was recorded. */
const hostOf = (url: string): string => URL.parse(url)?.host ?? url;
