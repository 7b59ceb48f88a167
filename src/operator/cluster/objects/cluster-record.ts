/** The part of status that has to outlive the EtcdCluster. Every member's volume keeps a copy. */
import {
  type EtcdClusterStatus,
  mergeRestores,
  type PastRestore,
  pastRestore,
  type Volume,
} from "../../types/index.ts";

export const annotationClusterRecord = "quoin.dev/cluster-record";

export type ClusterRecord = Pick<
  EtcdClusterStatus,
  | "defaultQuotaBytes"
  | "podDefaults"
  | "resilienceDefaults"
  | "lineage"
  | "ancestors"
  | "restores"
  | "failedRestores"
>;

/** Every manifest repeats the ancestors, and has to fit into a Job's report. */
const ancestorsMax = 16;

/** Each lineage once, in the given order, without the cluster's own. */
export const mergeAncestors = (all: readonly string[], own?: string): string[] =>
  [...new Set(all)].filter((it) => it !== "" && it !== own).slice(0, ancestorsMax);

/** The largest quota, the newest defaults, the first lineage, and the ancestors and restores of all. */
export function mergeRecords(records: readonly ClusterRecord[]): ClusterRecord {
  const defaultQuotaBytes = Math.max(0, ...records.map((r) => r.defaultQuotaBytes ?? 0));
  const podDefaults = Math.max(0, ...records.map((r) => r.podDefaults ?? 0));
  const resilienceDefaults = Math.max(0, ...records.map((r) => r.resilienceDefaults ?? 0));
  const lineage = records.find((r) => typeof r.lineage === "string" && r.lineage !== "")?.lineage;
  const ancestors = mergeAncestors(
    records.flatMap((r) => r.ancestors ?? []),
    lineage,
  );
  const restores = mergeRestores(records.flatMap((r) => r.restores ?? []));
  const failedRestores = mergeRestores(records.flatMap((r) => r.failedRestores ?? []));
  return {
    ...(defaultQuotaBytes > 0 ? { defaultQuotaBytes } : {}),
    ...(podDefaults > 0 ? { podDefaults } : {}),
    ...(resilienceDefaults > 0 ? { resilienceDefaults } : {}),
    ...(lineage === undefined ? {} : { lineage }),
    ...(ancestors.length > 0 ? { ancestors } : {}),
    ...(restores.length > 0 ? { restores } : {}),
    ...(failedRestores.length > 0 ? { failedRestores } : {}),
  };
}

export function clusterRecordOf(status: EtcdClusterStatus): ClusterRecord {
  const last = pastRestore(status.transition);
  return mergeRecords([{ restores: last === undefined ? [] : [last] }, status]);
}

/** Empty if the volume has none, or one that cannot be read. */
export function readClusterRecord({ metadata }: Volume): ClusterRecord {
  try {
    const text = metadata.annotations?.[annotationClusterRecord] ?? "{}";
    const {
      defaultQuotaBytes = 0,
      podDefaults = 0,
      resilienceDefaults = 0,
      lineage = "",
      ancestors = [],
      restores = [],
      failedRestores = [],
    } = JSON.parse(text) as ClusterRecord;
    const isValid =
      [defaultQuotaBytes, podDefaults, resilienceDefaults].every(Number.isSafeInteger) &&
      ancestors.every((it) => typeof it === "string") &&
      [...restores, ...failedRestores].every(isRestore);
    return isValid
      ? mergeRecords([
          {
            defaultQuotaBytes,
            podDefaults,
            resilienceDefaults,
            lineage,
            ancestors,
            restores,
            failedRestores,
          },
        ])
      : {};
  } catch {
    return {};
  }
}

const isRestore = ({ name, time }: PastRestore): boolean =>
  typeof name === "string" && !Number.isNaN(Date.parse(time));

/**
 * The record's defaults that status lacks, as after a write under an older definition. That write has
 * dropped spec.repair.sickMembers too, so `resilienceDefaults` must not come back.
 */
export const lostDefaults = (
  {
    restores: _r,
    failedRestores: _f,
    lineage: _l,
    ancestors: _a,
    resilienceDefaults: _d,
    ...defaults
  }: ClusterRecord,
  status: EtcdClusterStatus = {},
): ClusterRecord =>
  Object.fromEntries(Object.entries(defaults).filter(([field]) => !(field in status)));
