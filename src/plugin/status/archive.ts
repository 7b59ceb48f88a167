/**
 * Formats what `kubectl quoin status` says about log archives and a standby.
 *
 * See docs/concepts.md#the-archive.
 */
import {
  type ClusterStandby,
  consentsTo,
  type EtcdBackupSchedule,
  type EtcdCluster,
  isPrimary,
} from "../../operator/types/index.ts";
import { age, durationText, hanging } from "./table.ts";

export const row = (name: string, text: string | false | undefined): string =>
  text ? `  ${name.padEnd(12)} ${hanging(text, 15)}\n` : "";

const unprovenTexts = {
  NoDrill: "none, because spec.verify is not Restore",
  NoPrivateKey: "none, because spec.encryption has no private key",
};

/** Empty for a schedule that has never archived. */
export function describeArchive({ metadata, spec, status }: EtcdBackupSchedule): string {
  if (status?.archive === undefined && spec.continuous === undefined) return "";
  const archive = status?.archive ?? {};
  const { firstRestorableTime: first, lastRevision, lagSeconds, unproven } = archive;
  // Without completeTime, the cluster has no backup yet from which its log could be replayed. The
  // other times may then be those of an earlier cluster of this name.
  const isOwn = archive.completeTime !== undefined;
  const proven = isOwn ? archive.proven : undefined;
  const last = archive.completeTime ?? archive.lastRestorableTime;
  const revision = lastRevision === undefined ? "" : ` (revision ${lastRevision})`;
  const times = first && last && `${first} to ${last}${revision}`;
  const proof = proven
    ? `${proven.from} to ${proven.to}; the last replay took ${durationText(proven.restoreSeconds)}`
    : "nothing yet";
  return [
    `ARCHIVE of ${metadata.name}${archive.history ? `, history ${archive.history}` : ""}\n`,
    row("Restorable", (isOwn && times) || "nothing yet"),
    row("Also stored", !isOwn && times && `${times}, possibly of another cluster`),
    ...(archive.gaps ?? []).map(({ from, to, cause }) => row("Gap", `${from} to ${to} (${cause})`)),
    row("Lag", lagSeconds !== undefined && durationText(lagSeconds)),
    row("Proven", unproven && !proven ? unprovenTexts[unproven] : proof),
    row("PROOF FAILED", archive.proofProblem),
    row("Problem", archive.upkeepProblem),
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
