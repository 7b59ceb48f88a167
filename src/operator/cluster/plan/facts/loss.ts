/**
 * Decides from an observation which members are permanently lost, and why.
 *
 * The operator replaces a lost member.
 *
 * Terms: src/operator/DESIGN.md#terms
 */
import { parseDuration } from "../../../../lib/text/duration.ts";
import type { EtcdCluster, Replacing } from "../../../types/index.ts";
import { causeSick, causeStorage } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";

/** Why a member is lost. Also the value of the label quoin.dev/lost on its kept volume. */
type LossCause =
  /** The volume, or the disk behind it, does not exist any more. */
  | "VolumeGone"
  /** The volume was deleted and disappears when its pod stops. This cannot be undone. */
  | "VolumeDeleted"
  /** The volume is there, its data is not. */
  | "DataEmptied"
  /** Log or engine are damaged. */
  | "DataDamaged"
  /** The data is another cluster's or another member's. */
  | "DataForeign"
  /** The data is that of a member that was removed. */
  | "DataOutdated"
  /** Its node has not answered for longer than spec.repair.gracePeriod. */
  | "NodeDead"
  /** The Node of its local volume has not existed for longer than spec.repair.gracePeriod. */
  | "NodeGone";

export interface Loss {
  readonly member: ObservedMember;
  readonly cause: LossCause;
  /** Completes the sentence "member a-x is lost: ". */
  readonly what: string;
}

/** The server's exit codes that report a problem with its data (src/server/errors.ts). */
const byExitCode: Readonly<Record<number, readonly [LossCause, string]>> = {
  71: ["DataOutdated", "its disk holds the data of a member that was removed"],
  73: ["DataDamaged", "part of its data is gone"],
  74: ["DataDamaged", "its disk lost data that it had"],
  75: ["DataDamaged", "its log and its engine do not belong together"],
  76: ["DataEmptied", "its data directory is empty"],
  77: ["DataDamaged", "its data is damaged"],
  78: ["DataForeign", "its volume holds foreign data"],
};

/** The exit code of a server without data that could not join the cluster. */
export const exitJoin = 70;

/** Exit codes that mean that the member's data is unusable (src/server/errors.ts). */
const destroyedCodes: ReadonlyMap<number, string> = new Map([
  [70, "its volume is empty, or its node has not mounted the disk"],
  [73, "part of its data is missing"],
  [75, "its engine and log do not belong together"],
  [76, "its volume is empty, or its node has not mounted the disk"],
  [77, "its data is damaged"],
  [78, "its volume holds foreign data"],
]);

/** Why no recovery can use the member's data. */
export function destructionOf({ volume, pod }: ObservedMember): string | undefined {
  if (volume === undefined) return "its volume claim is gone";
  if (volume.lost) return `the disk behind ${volume.name} is gone`;
  const code = pod?.exit?.code ?? 0;
  const cause = pod?.exit?.running === false ? destroyedCodes.get(code) : undefined;
  return cause && `${cause} (exit code ${code})`;
}

/**
 * Why the member has no node. Its data does not count as destroyed, because the Node may register
 * again with its disk.
 */
export const goneNodeText = ({ goneNode }: ObservedMember): string | undefined =>
  goneNode && `its volume is on node ${goneNode.host}, which no longer exists`;

/**
 * Whether a member may have written to this volume, and the data is not known to be destroyed. The
 * operator writes `initialCluster` on a volume before its member starts. So a PVC that a
 * StatefulSet has created again has none.
 */
export const mayHaveData = (member: ObservedMember): boolean =>
  member.volume?.initialCluster !== undefined && destructionOf(member) === undefined;

/**
 * The limit on kept volumes of lost members. Reaching it suggests that something keeps destroying
 * disks, so the operator stops replacing members.
 */
export const keptVolumesMax = 8;

const defaultGraceMs = 600_000;

/** spec.repair.gracePeriod in milliseconds. */
export function graceMs(cluster: EtcdCluster): number {
  const text = cluster.spec.repair?.gracePeriod;
  return (text === undefined ? undefined : parseDuration(text)) ?? defaultGraceMs;
}

/** Undefined for a member that may come back by itself. */
export function lossOf(cluster: EtcdCluster, member: ObservedMember): Loss | undefined {
  return volumeLoss(member) ?? nodeLoss(cluster, member) ?? dataLoss(cluster, member);
}

/** Reports a missing or deleted volume, even if the member still serves from it. */
export function volumeLoss(member: ObservedMember): Loss | undefined {
  const { volume } = member;
  if (volume === undefined) {
    return { member, cause: "VolumeGone", what: "its volume is gone" };
  }
  if (volume.lost) {
    const what = `the disk behind its volume ${volume.name} is gone (phase Lost)`;
    return { member, cause: "VolumeGone", what };
  }
  if (!volume.deleting) return undefined;
  const what = `its volume ${volume.name} was deleted, which cannot be undone`;
  return { member, cause: "VolumeDeleted", what };
}

/**
 * Reports a node that is gone or unreachable beyond the grace period, unless the member itself
 * still answers.
 */
function nodeLoss(cluster: EtcdCluster, member: ObservedMember): Loss | undefined {
  if (member.probe !== undefined) return undefined;
  const { goneNode } = member;
  if (goneNode !== undefined && goneNode.ms >= graceMs(cluster)) {
    const what = `node ${goneNode.host}, which has its volume, has been gone since ${goneNode.since}`;
    return { member, cause: "NodeGone", what };
  }
  const unreachable = member.pod?.unreachable;
  if (unreachable === undefined || unreachable.ms < graceMs(cluster)) return undefined;
  const what = `its node has not answered since ${unreachable.since}`;
  return { member, cause: "NodeDead", what };
}

/**
 * Detects lost data from the exit code. While the process runs again, the code counts only if the
 * member is already being replaced, because the user may have put the data back.
 */
function dataLoss(cluster: EtcdCluster, member: ObservedMember): Loss | undefined {
  const exit = member.pod?.exit;
  if (exit === undefined || member.probe !== undefined || member.pod?.ready === true)
    return undefined;
  if (exit.running && cluster.status?.replacing?.member !== member.name) return undefined;
  const detail = exit.message === "" ? "" : `: ${exit.message}`;
  const known = byExitCode[exit.code];
  if (known !== undefined) {
    const what = `${known[1]} (exit code ${exit.code}${detail})`;
    return { member, cause: known[0], what };
  }
  // Only a member without data tries to join, so a voter that does has lost its data. This covers
  // the cluster's first member, whose --initial-cluster has no peer that could detect the emptied
  // volume.
  if (exit.code !== exitJoin || member.peer?.learner !== false) return undefined;
  const what = `its data directory is empty (exit code ${exit.code}${detail})`;
  return { member, cause: "DataEmptied", what };
}

/** Whether the pod is stuck terminating on a dead node. It is neither awaited nor force-deleted. */
export const isOnDeadNode = (member: ObservedMember): boolean =>
  member.pod?.deleting === true && member.pod.unreachable !== undefined;

/** Whether the member is replaced although it is not lost. members/retire.ts nominates it. */
export const isForSicknessOrStorage = (replacing: Replacing | undefined): boolean =>
  replacing?.cause === causeSick || replacing?.cause === causeStorage;
