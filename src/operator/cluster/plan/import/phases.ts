/**
 * Records the phases of an import, and adds and removes its finalizer. See
 * src/operator/cluster/plan/import/DESIGN.md#imports.
 *
 * If the EtcdCluster is deleted during the import, the finalizer lets the operator take its members
 * out of the old cluster first.
 */

import {
  type BootstrapImport,
  type EtcdClusterStatus,
  explainStop,
  type ImportStatus,
  importFinalizer,
  type Message,
  sharesMembersWithEtcd,
} from "../../../types/index.ts";
import { type Facts, stepPlan, stopPlan } from "../facts/facts.ts";
import type { LatchSet, Plan } from "../types.ts";

export const reason = "Importing";

export const requestedImport = (facts: Facts): BootstrapImport | undefined => facts.intent.import;

export const blocked = (message: Message, requeueMs = 3_000): Plan =>
  stopPlan("ImportBlocked", message, requeueMs);

/** Latches fields of status.import. `set` goes into the same status write. */
export function latchImport(
  facts: Facts,
  change: Partial<ImportStatus>,
  message: string,
  set: LatchSet = {},
): Plan {
  const { now: since } = facts.context;
  const { action: _, ...kept }: ImportStatus = facts.status.import ?? { phase: "Checking", since };
  const next = { ...kept, ...change, ...(change.phase && { since }) };
  return stepPlan({ kind: "latch", set: { ...set, import: next } }, reason, message);
}

export const hasImportFinalizer = ({ cluster }: Facts): boolean =>
  cluster.metadata.finalizers?.includes(importFinalizer) === true;

export const setFinalizer = ({ isPresent }: { isPresent: boolean }, message: string): Plan =>
  stepPlan({ kind: "hold", finalizer: importFinalizer, isPresent }, reason, message);

/**
 * Adds the finalizer before a member joins the old cluster, and removes it once no old member is
 * left.
 */
export function syncFinalizer(facts: Facts): Plan | undefined {
  const isNeeded = sharesMembersWithEtcd(facts.cluster);
  if (isNeeded === hasImportFinalizer(facts)) return undefined;
  const hasVolumes = facts.observed.foreignVolumes.length > 0 || facts.members.length > 0;
  if (!isNeeded && facts.status.import === undefined && hasVolumes) {
    return blocked(
      explainStop(
        "this cluster has lost the status of its import, and its members may vote in the old cluster",
        "do not delete this EtcdCluster, and follow docs/runbooks/import-blocked.md#the-status-was-lost",
      ),
    );
  }
  return setFinalizer(
    { isPresent: isNeeded },
    `${isNeeded ? "adding" : "removing"} finalizer ${importFinalizer}`,
  );
}

/**
 * For status.import. Its `action` is a change that the user has to make to the old StatefulSet or a
 * Service, and stays only while the plan asks for it. The last one, which scales the old
 * StatefulSet to 0, stays until it is done.
 */
export function importStatus(facts: Facts, plan: Plan): Pick<EtcdClusterStatus, "import"> {
  if (facts.status.import === undefined) return {};
  const { action: last, ...kept } = facts.status.import;
  const action = kept.phase === "Completed" && facts.observed.import?.replicas ? last : plan.action;
  const isListed = sharesMembersWithEtcd(facts.cluster) && facts.observed.live !== undefined;
  const oldMembers = facts.oldMembers.map((it) => it.name).sort();
  return { import: { ...kept, ...(isListed && { oldMembers }), ...(action && { action }) } };
}
