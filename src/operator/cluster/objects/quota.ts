/**
 * Sizes of volumes, and the backend quota that fits them.
 *
 * With spec.storage.maxSize (the ceiling), the operator grows the volumes with the data, and keeps
 * their size in status.grownSizeBytes.
 *
 * Terms: src/operator/DESIGN.md#terms
 */
import type { EtcdCluster } from "../../types/index.ts";

/** The server's quota when no flag sets one. */
export const serverQuotaBytes = 2 * 1024 ** 3;

/** A volume is this many times as large as its quota. See `fittingQuotaBytes`. */
export const quotasPerVolume = 5;

const units = ["", "K", "M", "G", "T", "P", "E"];

/**
 * Bytes of a Kubernetes quantity such as 8Gi; NaN if it is none. The API server writes 1.1Gi with
 * suffix m.
 */
export function quantityBytes(quantity: string): number {
  const match = /^([0-9.]+(?:e[0-9]+)?)([EPTGMKkm]?)(i?)$/.exec(quantity);
  if (match === null) return Number.NaN;
  const [, number, unit = "", binary] = match;
  const exponent = unit === "m" ? -1 : units.indexOf(unit.toUpperCase());
  return Math.round(Number(number) * (binary === "i" ? 1024 : 1000) ** exponent);
}

/**
 * The largest quota whose alarm fires before a volume of this size is full. A member that installs
 * a snapshot holds its old data, the received file and the new data. The rest is for the log and
 * the file system.
 */
export const fittingQuotaBytes = (size: string): number =>
  Math.ceil(quantityBytes(size) / quotasPerVolume);

export const defaultQuotaBytes = (size: string): number =>
  Math.min(serverQuotaBytes, fittingQuotaBytes(size));

/**
 * status.grownSizeBytes, as far as the ceiling allows it. Without a ceiling the volumes stay as
 * they are.
 */
function grownBytes({ spec: { storage }, status }: EtcdCluster): number {
  const grown = status?.grownSizeBytes ?? 0;
  return storage.maxSize === undefined ? grown : Math.min(grown, quantityBytes(storage.maxSize));
}

/** The size that the volumes should have: the spec's, or what they have grown to. */
export function storageSize(cluster: EtcdCluster): string {
  const { size } = cluster.spec.storage;
  const bytes = grownBytes(cluster);
  if (!(bytes > quantityBytes(size))) return size;
  const exponent = [4, 3, 2].find((it) => bytes % 1024 ** it === 0);
  return exponent ? `${bytes / 1024 ** exponent}${units[exponent]}i` : String(bytes);
}

/** The field of the spec that bounds `storageSize`, for messages. */
export const sizeField = ({ spec, status }: EtcdCluster): string =>
  `spec.storage.${(status?.grownSizeBytes ?? 0) > quantityBytes(spec.storage.size) ? "maxSize" : "size"}`;

/**
 * The default quota for volumes of `storageSize`. Only growth takes it beyond the server's default.
 */
export const wantedQuotaBytes = (cluster: EtcdCluster): number =>
  Math.max(
    defaultQuotaBytes(cluster.spec.storage.size),
    fittingQuotaBytes(String(grownBytes(cluster))),
  );

export const quotaInArgs = (args: readonly string[] = []): number | undefined =>
  Number(args.find((it) => it.startsWith("--quota-backend-bytes="))?.split("=")[1]) || undefined;

/** The value of --quota-backend-bytes; undefined when members get no such flag. */
export const quotaFlag = ({ spec, status }: EtcdCluster): number | undefined =>
  spec.etcdOptions?.quotaBackendBytes ?? status?.defaultQuotaBytes;

/** The quota that members enforce. */
export const quotaBytes = (cluster: EtcdCluster): number => quotaFlag(cluster) || serverQuotaBytes;

/**
 * Scales a time limit with the quota, for work whose duration grows with the data. `limit` must
 * suit 2 GiB on a slow node. For example, a quota of 8 GiB gives four times the limit.
 */
export const scaledByQuota = (cluster: EtcdCluster, limit: number): number =>
  limit * Math.max(1, Math.ceil(quotaBytes(cluster) / serverQuotaBytes));

/**
 * Whether the members get --quoin-quota-compaction from the operator. The flag in extraArgs wins.
 */
export function compactsForQuota({ spec, status }: EtcdCluster): boolean {
  if (spec.extraArgs?.some((arg) => arg.startsWith("--quoin-quota-compaction"))) return false;
  return spec.etcdOptions?.quotaCompaction ?? (status?.podDefaults ?? 0) >= 3;
}
