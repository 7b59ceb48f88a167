/**
 * Formats what `kubectl quoin status` says about log archives and a standby.
 *
 * See docs/concepts.md#the-archive.
 */
import { reportedGapsMax } from "../../backup/index.ts";
import {
  type ArchiveStatus,
  type ClusterStandby,
  consentsTo,
  type EtcdBackupSchedule,
  type EtcdCluster,
  isPrimary,
} from "../../operator/types/index.ts";
import { age, durationText, row } from "./table.ts";

const unprovenTexts = {
  NoDrill: "none, because spec.verify is not Restore",
  NoPrivateKey: "none, because spec.encryption has no private key",
};

/** A time that can be restored, or one that cannot. */
interface ArchivePart {
  readonly from: string;
  readonly to: string;
  /** Only a gap has a cause. */
  readonly cause?: string;
}

/** The stretches of unbroken log and the gaps, oldest first. A gap can also come first or last. */
function partsOf(archive: ArchiveStatus): ArchivePart[] {
  const last = archive.completeTime ?? archive.lastRestorableTime;
  let from = archive.firstRestorableTime;
  const gaps = (archive.gaps ?? []).toSorted((a, b) => Date.parse(a.from) - Date.parse(b.from));
  if (from === undefined || last === undefined) return gaps;
  const parts: ArchivePart[] = [];
  for (const gap of gaps) {
    if (!isAfter(from, gap.from) && !isAfter(from, last)) parts.push({ from, to: gap.from });
    parts.push(gap);
    if (isAfter(gap.to, from)) from = gap.to;
  }
  return isAfter(from, last) ? parts : [...parts, { from, to: last }];
}

const isAfter = (a: string, b: string): boolean => Date.parse(a) > Date.parse(b);

const rangeText = ({ from, to }: ArchivePart): string => `${from} to ${to}`;

function newestText(stretch: ArchivePart, { lastRevision, lagSeconds }: ArchiveStatus): string {
  const revision = lastRevision === undefined ? "" : ` (revision ${lastRevision})`;
  const lag = lagSeconds === undefined ? "" : `, ${durationText(lagSeconds)} behind`;
  return rangeText(stretch) + revision + lag;
}

/**
 * Without completeTime, the cluster has no backup yet from which its log could be replayed. The
 * other times may then be those of an earlier cluster of this name.
 */
const hasOwnBase = (archive: ArchiveStatus): boolean => archive.completeTime !== undefined;

/** One line with the newest stretch. Empty until the archiver has read the storage. */
export function archiveRows({ metadata, status }: EtcdBackupSchedule, isNamed: boolean): string {
  if (status?.archive === undefined) return "";
  const { archive } = status;
  const parts = partsOf(archive);
  const newest = parts.findLast((it) => it.cause === undefined);
  const name = isNamed ? `${metadata.name}: ` : "";
  if (newest === undefined) return row("Restorable", `${name}nothing yet`);
  const more = parts.length > 1 ? "; -o wide has the gaps and other times" : "";
  if (hasOwnBase(archive)) return row("Restorable", name + newestText(newest, archive) + more);
  return row("Also stored", `${name}${rangeText(newest)}, possibly of another cluster${more}`);
}

/** Every stretch and gap, and the proof. Empty until the archiver has read the storage. */
export function describeArchive({ metadata, status }: EtcdBackupSchedule): string {
  if (status?.archive === undefined) return "";
  const { archive } = status;
  const { history, unproven } = archive;
  const isOwn = hasOwnBase(archive);
  const parts = partsOf(archive);
  const newest = parts.findLast((it) => it.cause === undefined);
  const partRow = (part: ArchivePart, at: number): string => {
    if (part.cause !== undefined) return row("Gap", `${rangeText(part)} (${part.cause})`);
    if (!isOwn) return row("Also stored", `${rangeText(part)}, possibly of another cluster`);
    const isCut = at === 0 && archive.gaps?.length === reportedGapsMax;
    const doubt = isCut ? ", with any older gaps, which kubectl quoin backup list has" : "";
    return row("Restorable", part === newest ? newestText(part, archive) : rangeText(part) + doubt);
  };
  const proven = isOwn ? archive.proven : undefined;
  const proof = proven
    ? `${rangeText(proven)}; the last replay took ${durationText(proven.restoreSeconds)}`
    : "nothing yet";
  return [
    `ARCHIVE of ${metadata.name}${history ? `, history ${history}` : ""}\n`,
    row("Restorable", !(isOwn && newest) && "nothing yet"),
    ...parts.map(partRow),
    row("Proven", unproven && !proven ? unprovenTexts[unproven] : proof),
  ].join("");
}

/**
 * Whether the cluster that the standby follows still archives. `standby.source` is the standby's
 * own verdict. An older image reports only `growsUntil`, the time by which the next piece of log is
 * due. That is less exact, because it may have passed only because the status is old.
 */
export const isSourceAlive = (standby: ClusterStandby | undefined, nowMs: number): boolean =>
  standby?.source ? standby.source === "Live" : Date.parse(standby?.growsUntil ?? "") > nowMs;

function sourceText(standby: ClusterStandby, nowMs: number): string {
  const { source, growsUntil } = standby;
  if (source === "Live") return "alive: its archive grows";
  if (source === "Silent") {
    return `silent: it has archived nothing that was due${growsUntil ? ` by ${growsUntil}` : ""}`;
  }
  return isSourceAlive(standby, nowMs) ? `counts as alive until ${growsUntil}` : "not known now";
}

/** The handover that a standby's spec waits for, in words. */
export function awaitedHandover(cluster: EtcdCluster): string | undefined {
  if (cluster.spec.pair) {
    const isPromoted = consentsTo("promote", cluster) || consentsTo("force", cluster);
    return isPrimary(cluster) && !isPromoted ? "a handover" : undefined;
  }
  const { takeOver } = cluster.spec.bootstrap?.restore?.standby ?? {};
  return takeOver && `handover ${takeOver}`;
}

export function describeStandby(cluster: EtcdCluster, nowMs: number): string {
  const { status } = cluster;
  if (status?.standby === undefined) return "";
  const { state, history, revision, replayedTime, lagSeconds, provenTime } = status.standby;
  const source = status.transition?.restore?.source.location.cluster ?? "its source";
  const position = `${replayedTime}, ${age(replayedTime, nowMs)} ago (revision ${revision} of history ${history})`;
  const awaited = awaitedHandover(cluster);
  const readiness = state === "AwaitingHandover" ? "; it is ready" : "";
  return [
    `STANDBY of ${source}: ${state}\n`,
    row("Replayed to", replayedTime && position),
    row("Lag", lagSeconds !== undefined && durationText(lagSeconds)),
    row("Proven", provenTime ? `equal to the backup of ${provenTime}` : "nothing yet"),
    row("Source", sourceText(status.standby, nowMs)),
    row("Takes over", awaited && `when its source closes for ${awaited}${readiness}`),
  ].join("");
}
