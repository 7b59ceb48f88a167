/**
 * Detects manual changes to a member's StatefulSet. Pure. See
 * src/operator/cluster/DESIGN.md#manual-edits.
 */

import type { Pod, StatefulSet, Volume } from "../../../types/index.ts";
import {
  annotationRestart,
  readRecord,
  recordHash,
  recordOf,
  restartOf,
  type SetRecord,
  versionOf,
} from "../../objects/index.ts";
import type { ObservedMember } from "../types.ts";

interface MemberObjects {
  readonly volume: Volume | undefined;
  readonly set: StatefulSet | undefined;
  readonly pod: Pod | undefined;
}

/**
 * `knownHash` is the record's hash in status. A record is used only if status or the live
 * StatefulSet confirms it. Otherwise, permission to annotate a volume would be enough to run any
 * pod.
 */
export function observeEdits(
  { volume, set, pod }: MemberObjects,
  knownHash: string | undefined,
): Pick<ObservedMember, "given" | "edit" | "restartDue"> {
  const record = volume && readRecord(volume, set);
  const hash = record && recordHash(record);
  const isLive = set !== undefined && hash === recordHash(recordOf(set));
  const given = record !== undefined && (isLive || hash === knownHash) ? { given: record } : {};
  if (set === undefined) return given;
  if (set.spec?.replicas === 0) return { ...given, edit: "stopped" };
  const isChanged = record !== undefined && !isLive && record.version !== versionOf(set);
  if (isChanged || set.spec?.replicas !== 1) return { ...given, edit: "changed" };
  return record && pod && isRestartDue(record, set, pod) ? { ...given, restartDue: true } : given;
}

function isRestartDue(record: SetRecord, set: StatefulSet, { metadata }: Pod): boolean {
  const done = [undefined, record.oldRestart, metadata.annotations?.[annotationRestart]];
  if (!done.includes(restartOf(set))) return true;
  const { observedGeneration, updateRevision } = set.status ?? {};
  if (record.wasEdited !== true || observedGeneration !== set.metadata.generation) return false;
  return metadata.labels?.["controller-revision-hash"] !== updateRevision;
}
