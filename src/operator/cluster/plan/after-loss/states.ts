/** Says which states of a cluster are known to outlast its namespace. Pure. */
import { type EtcdBackupSchedule, type StoredStatus, sideOf } from "../../../types/index.ts";
import { folderName } from "../../objects/index.ts";
import type { LossFacts } from "./types.ts";

export interface KnownState extends StoredStatus {
  /** Absent for the state that the cluster was restored from. */
  readonly schedule?: EtcdBackupSchedule;
}

/** A volume is deleted with its namespace. */
const isBucket = (folder: string): boolean => !folder.startsWith("pvc:");

export const hasBucket = ({ schedules }: LossFacts): boolean =>
  schedules.some(({ spec }) => spec.destination.pvc === undefined);

export const folderOf = ({ cluster }: LossFacts, { spec }: EtcdBackupSchedule): string =>
  folderName(spec.destination, sideOf(cluster));

/** An archive that grows has no time, and is newer than any backup. */
const timeMs = ({ time }: KnownState): number =>
  time === undefined ? Number.MAX_SAFE_INTEGER : Date.parse(time);

/** The newest first. */
export function knownStates(facts: LossFacts): KnownState[] {
  const stored = facts.schedules.flatMap((schedule): KnownState[] =>
    schedule.status?.stored ? [{ ...schedule.status.stored, schedule }] : [],
  );
  const origin = restoredState(facts);
  const isKnown = stored.some((it) => it.folder === origin?.folder);
  return [...stored.sort((a, b) => timeMs(b) - timeMs(a)), ...(origin && !isKnown ? [origin] : [])].filter(
    (it) => isBucket(it.folder),
  );
}

/** Until a schedule has stored there, only the restore shows that its folder has a state. */
function restoredState({ cluster }: LossFacts): KnownState | undefined {
  const { transition, clusterToken } = cluster.status ?? {};
  const { location, history } = transition?.restore?.source ?? {};
  const side = sideOf(cluster);
  if (transition?.token !== clusterToken || !location?.key?.startsWith(`${side}/`)) return undefined;
  return { folder: folderName(location, side), ...(history ? { history } : { key: location.key }) };
}

/** Whether a cluster that starts with `start` gives up nothing of `newest`. */
export const hasAllOf = (start: KnownState, newest: KnownState): boolean =>
  (start.folder === newest.folder && start.history === newest.history && start.key === newest.key) ||
  (start.revision !== undefined &&
    start.revision === newest.revision &&
    start.lineage === newest.lineage);
