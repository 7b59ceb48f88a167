/** Reads the `--storage` of a restore, which names a file or a folder. */

import { KubeError } from "../../operator/runtime/index.ts";
import { clusterOfFile, type SourceLocation } from "../../operator/types/index.ts";
import { type CommandLine, listTimeoutMs } from "../commands/line.ts";
import { type CommandContext, Refusal } from "../context.ts";
import { runListJob } from "./list-job.ts";
import { checkStorage, clusterPath, jobOf, parseStorageFlag } from "./storage.ts";
import { targetFlags } from "./target.ts";

/**
 * A schedule stores its backups as PREFIX/NAMESPACE/NAME/FILE, and the user may name any of three levels:
 *
 * - `s3://bucket/prod` is the prefix. The cluster is --source-cluster, or else the one to restore.
 * - `s3://bucket/prod/shop/orders` is one cluster's folder. It becomes the prefix `prod` and the cluster `shop/orders`.
 * - `s3://bucket/prod/etcd.db` is one file.
 *
 * The URL and the flags often show which is meant. If they do not, a Job lists the path. Backups directly
 * in it make it a cluster's folder, and backups further down a prefix. If the Job finds none or fails, the
 * path is taken for a file, unless a final slash or a flag needs a folder.
 */
export async function locationOf(
  uri: string,
  { cluster: target, flags }: CommandLine,
  context: CommandContext,
): Promise<SourceLocation> {
  const { lineage, "source-cluster": given } = flags;
  const { path, at: locationAt } = parseStorageFlag(uri, flags);
  await checkStorage(locationAt(""), context);
  const targetPath = `${context.namespace}/${target}`;
  const wanted = given ? clusterPath("--source-cluster", given, context.namespace) : targetPath;
  const folder = (prefix: string, cluster = wanted): SourceLocation => ({
    ...locationAt(prefix),
    ...(cluster === targetPath ? {} : { cluster }),
    ...(lineage === undefined ? {} : { lineage }),
  });
  const parts = path.split("/");
  const above = parts.slice(0, -2).join("/");
  const lastTwo = parts.slice(-2).join("/");
  const file = { ...locationAt(""), key: path };
  if (lastTwo === wanted) return folder(above);
  if (clusterOfFile(path) !== undefined) return file;
  if (path === "" || given !== undefined) return folder(path);
  const isTargeted = targetFlags.some((name) => flags[name] !== undefined);
  const isFolder = uri.endsWith("/") || lineage !== undefined;
  if (!isFolder && parts.at(-1)?.includes(".")) return file;
  const request = { storage: locationAt(path), like: flags.like ?? target };
  const { backups } = await runListJob(
    { ...request, ...jobOf(flags), timeoutMs: listTimeoutMs },
    context,
  ).catch((error: unknown) => {
    const isExpected = error instanceof Refusal || error instanceof KubeError;
    if (!isExpected || context.signal.aborted) throw error;
    context.stderr(`cannot list ${uri}: ${error.message}\n`);
    return { backups: [] };
  });
  const isClusterFolder = parts.length > 1 && backups.some(({ key }) => !key.includes("/"));
  if (isClusterFolder) return folder(above, lastTwo);
  if (isFolder || isTargeted || backups.length > 0) return folder(path);
  context.stderr(`${uri} is taken for a file, because no backups were found below it\n`);
  return file;
}
