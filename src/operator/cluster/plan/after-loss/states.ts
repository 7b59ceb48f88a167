/** Says which states of a cluster are known to outlast its namespace. Pure. */
import { parseArtifactKey } from "../../../../backup/index.ts";
import {
  dataOriginOf,
  type EtcdBackupSchedule,
  type StoredStatus,
  sideOf,
} from "../../../types/index.ts";
import { folderName } from "../../objects/index.ts";
import type { LossFacts } from "./types.ts";

export interface KnownState extends StoredStatus {
  /** Absent if no schedule stores in the folder, or has ever stored there. */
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
  const seen = seenStates(facts)
    .filter(({ folder }) => !stored.some((it) => it.folder === folder))
    .map((state) => {
      const schedule = facts.schedules.find((it) => folderOf(facts, it) === state.folder);
      return { ...state, ...(schedule && { schedule }) };
    });
  return [...stored, ...seen]
    .filter((it) => isBucket(it.folder))
    .sort((a, b) => timeMs(b) - timeMs(a));
}

/** One state of each folder that a survey or a restore has read. A survey does not say whether a log is encrypted. */
function seenStates(facts: LossFacts): StoredStatus[] {
  const surveyed = surveyedStates(facts);
  const [restored] = restoredStates(facts);
  if (restored === undefined) return surveyed;
  if (!surveyed.some((it) => it.folder === restored.folder)) return [...surveyed, restored];
  return surveyed.map((it) =>
    restored.encrypted && hasAllOf(restored, it) ? { ...it, encrypted: true } : it,
  );
}

/** What the guard has found at the start, or in a folder that the cluster got later. */
const surveyedStates = ({ cluster }: LossFacts): StoredStatus[] =>
  (cluster.status?.guard?.surveys ?? []).flatMap(({ uri: folder, heads = [] }) =>
    heads.slice(0, 1).map(({ time, revision, lineage, key, history, site, isUnverified }) => ({
      folder,
      time,
      revision,
      lineage,
      ...(history ? { history } : key && { key }),
      ...(site && { site }),
      ...(key && parseArtifactKey(key)?.isEncrypted && { encrypted: true }),
      ...(isUnverified && { problem: "Unverified" as const }),
      ...(heads.length > 1 && { problem: "Ambiguous" as const }),
    })),
  );

/** A restore shows that its folder has a state. */
function restoredStates({ cluster }: LossFacts): StoredStatus[] {
  const { transition, clusterToken } = cluster.status ?? {};
  const { location, history } = transition?.restore?.source ?? {};
  const side = sideOf(cluster);
  const time = dataOriginOf(cluster)?.stateTime;
  if (transition?.token !== clusterToken || !location?.key?.startsWith(`${side}/`) || !time)
    return [];
  const chosen = history ? { history } : { key: location.key };
  const site = transition?.site;
  const encrypted = parseArtifactKey(location.key)?.isEncrypted;
  const known = { ...(site && { site }), ...(encrypted && { encrypted }) };
  return [{ folder: folderName(location, side), time, ...chosen, ...known }];
}

/** Whether a cluster that starts with `start` gives up nothing of `newest`. */
export const hasAllOf = (start: KnownState, newest: KnownState): boolean =>
  (start.folder === newest.folder &&
    start.history === newest.history &&
    start.key === newest.key) ||
  (start.revision !== undefined &&
    start.revision === newest.revision &&
    start.lineage === newest.lineage);
