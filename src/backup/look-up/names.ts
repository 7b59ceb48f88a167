/**
 * Finds the names of the clusters in a storage.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { BackupError } from "../errors.ts";
import { isClusterPrefix } from "../object-keys.ts";
import type { NamespacedName } from "../options.ts";
import type { Destination } from "../types.ts";

/** The most names that a message lists. */
const shownMax = 10;

/** The cluster that is meant without --cluster. Rejects unless the storage has exactly one. */
export async function soleCluster(destination: Destination): Promise<NamespacedName> {
  const names: string[] = [];
  for (const namespace of await destination.folders("")) {
    if (names.length > shownMax) break;
    if (!isClusterPrefix(`${namespace}a/`)) continue;
    names.push(...(await destination.folders(namespace)).filter(isClusterPrefix));
  }
  const [namespace, name] = names[0]?.split("/") ?? [];
  if (namespace === undefined || name === undefined) {
    throw new BackupError(
      "ArtifactMissing",
      `${destination.uri} has no cluster's backups. Nothing was changed. Give the URL that they were saved to, or name a snapshot file by --key.`,
    );
  }
  if (names.length === 1) return { namespace, name };
  const shown = names.slice(0, shownMax).map((it) => `--cluster=${it.slice(0, -1)}`);
  throw new BackupError(
    "AmbiguousSource",
    `${destination.uri} has backups of several clusters. Nothing was changed. Choose one: ` +
      `${shown.join(", ")}${names.length > shownMax ? ", or another that `quoin backup list` shows" : ""}.`,
  );
}
