/** Compares a running cluster with a backup where no ID can tell, as with etcd and older releases. */

import { type Client, isEtcdError } from "../../client/index.ts";
import type { Manifest } from "../types.ts";

/** Same proves a common past. None is left after a compaction. */
export type Evidence = "Same" | "Other" | "None";

const hashTimeoutMs = 600_000;

/** The member must have the backup's revision. It reads all of its data. */
export async function compareHashes(
  client: Client,
  endpoint: string,
  backup: Manifest,
  signal: AbortSignal,
): Promise<Evidence> {
  const options = { timeoutMs: hashTimeoutMs, signal };
  const hashAt = (at: number) => client.maintenance.hashKv(endpoint, at, options);
  try {
    const saved = await hashAt(backup.revision);
    // At the revision of a compaction, a member answers with the hash and the compact revision from before it.
    // That hash may also lack deleted keys. So only the current state, which is revision 0, can contradict.
    const isEqual = saved.hash === backup.hashKV;
    const now = isEqual ? saved : await hashAt(0);
    const compacted = Math.max(0, Number(now.compactRevision));
    if (compacted < backup.compactRevision && !isEqual) return "Other";
    if (compacted !== backup.compactRevision) return "None";
    const isCurrent = now.header?.revision === backup.revision;
    if (!isEqual && compacted === backup.revision && !isCurrent) return "None";
    if ((isCurrent ? now : saved).hash !== backup.hashKV) return "Other";
    // All clusters are alike before their first write.
    return backup.revision > 1 ? "Same" : "None";
  } catch (error) {
    if (isEtcdError(error, "Compacted")) return "None";
    throw error;
  }
}
