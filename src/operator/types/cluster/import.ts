/**
 * The import of a running etcd, in spec and status. See
 * src/operator/cluster/plan/import/DESIGN.md#imports.
 *
 * In mode Join, Quoin's new members join the Raft group of the old etcd members, and then replace
 * them one by one. In mode Snapshot, a new cluster starts from a snapshot of the old one.
 */
import type { ImportStatus } from "../generated/status.ts";

export type Selector = Readonly<Record<string, string>>;

/** Holds a cluster that is being deleted until its members have left the old cluster. */
export const importFinalizer = "quoin.dev/import";

type WithImport = { readonly status?: { readonly import?: ImportStatus } };

/**
 * Whether an import in mode Join has the old etcd members and the new members in one Raft group.
 */
export function sharesMembersWithEtcd({ status }: WithImport): boolean {
  const phase = status?.import?.phase;
  return phase === "Following" || phase === "TakingOver" || phase === "Returning";
}

/** Whether an import has begun and has not completed. */
export const isImporting = ({ status }: WithImport): boolean =>
  status?.import !== undefined && status.import.phase !== "Completed";
