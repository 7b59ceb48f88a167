/**
 * Finds fields of spec.bootstrap.restore that do not go together.
 *
 * A restore or a switchover by the plugin sets some of these fields, and a later apply of the
 * user's manifest merges others in. For example, the result can have both `source.location` and
 * `source.scheduleRef`. See src/operator/cluster/plan/recovery/DESIGN.md#merged-restores.
 */

import type { BootstrapRestore } from "../generated/spec.ts";

/** The fields that have no effect, because `standby` or a location takes precedence. */
export function overruledFields({ source, standby, ifNoBackup }: BootstrapRestore): string[] {
  const { location } = source;
  const fields = {
    ifNoBackup: (standby ?? location?.key) && ifNoBackup === "StartEmpty",
    "source.scheduleRef": location && source.scheduleRef,
    "source.backupRef": location && source.backupRef,
    "source.location.cluster": location?.key && location.cluster,
    "source.location.lineage": location?.key && location.lineage,
  };
  return Object.entries(fields).flatMap(([name, isOverruled]) => (isOverruled ? name : []));
}

/** The fields among which the user must choose, such as "standby or source.location.key". */
export function conflictingFields({
  source: { location },
  standby,
}: BootstrapRestore): string | undefined {
  if (standby && location?.key) return "standby or source.location.key";
  const storages = (["pvc", "s3", "gcs", "azure"] as const).filter((it) => location?.[it]);
  return storages.length > 1
    ? storages.map((it) => `source.location.${it}`).join(" or ")
    : undefined;
}
