/** The result of `quoin backup list`, and its table. The plugin prints it too. */

import { formatBytes } from "../../lib/format-bytes.ts";
import { table } from "../../lib/table.ts";
import type { BackupProof, Lock } from "../types.ts";

/** The optional fields come from the manifest. */
export interface ListedBackup {
  readonly key: string;
  /** `<namespace>/<name>`. */
  readonly cluster: string;
  /** When the snapshot began, in RFC 3339. */
  readonly time: string;
  readonly state: "Verified" | "Unverified" | "Damaged" | "Incomplete" | "NoManifest";
  readonly sizeBytes: number;
  /** It was deleted, and the storage still keeps a version of it. */
  readonly hidden?: boolean;
  readonly problem?: string | undefined;
  readonly revision?: number;
  readonly lineage?: string;
  readonly schedule?: string | undefined;
  readonly possiblyStale?: boolean;
  readonly verified?: BackupProof | undefined;
  /** The public keys for which it is encrypted. */
  readonly recipients?: readonly string[] | undefined;
  readonly lock?: Lock | undefined;
}

const head = ["CLUSTER", "TIME", "REVISION", "SIZE", "STATE", "LINEAGE", "KEY", "ENCRYPTED FOR"];

export function formatListing(backups: readonly ListedBackup[], output: "table" | "json"): string {
  if (output === "json") return `${JSON.stringify({ backups })}\n`;
  if (backups.length === 0) return "No backups.\n";
  const rows = backups.map((it) =>
    [
      ...[it.cluster, it.time.replace(/\.\d+Z$/, "Z"), it.revision, formatBytes(it.sizeBytes)],
      ...[stateOf(it), it.lineage, it.key, it.recipients?.join(",")],
      // Whoever can write to the storage must not control the terminal.
    ].map((cell) => cell?.toString().replace(/\p{C}/gu, "?")),
  );
  return table(head, rows);
}

function stateOf({ state, verified, hidden, possiblyStale }: ListedBackup): string {
  const notes = [verified?.kind, possiblyStale && "possibly stale", hidden && "hidden"].filter(
    Boolean,
  );
  return notes.length === 0 ? state : `${state} (${notes.join(", ")})`;
}
