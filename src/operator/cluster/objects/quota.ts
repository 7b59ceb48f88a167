/** Sizes of volumes, and the backend quota that fits them. */
import type { EtcdCluster } from "../../types/index.ts";

/** The server's quota when no flag sets one. */
const serverQuotaBytes = 2 * 1024 ** 3;

const units = ["", "K", "M", "G", "T", "P", "E"];

/** Bytes of a Kubernetes quantity such as 8Gi; NaN if it is none. The API server writes 1.1Gi with suffix m. */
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
export const fittingQuotaBytes = (size: string): number => Math.ceil(quantityBytes(size) / 5);

export const defaultQuotaBytes = (size: string): number =>
  Math.min(serverQuotaBytes, fittingQuotaBytes(size));

/** The value of --quota-backend-bytes; undefined when members get no such flag. */
export const quotaFlag = ({ spec, status }: EtcdCluster): number | undefined =>
  spec.etcdOptions?.quotaBackendBytes ?? status?.defaultQuotaBytes;

/** The quota that members enforce. */
export const quotaBytes = (cluster: EtcdCluster): number => quotaFlag(cluster) || serverQuotaBytes;

/** Stretches a time limit that suits 2 GiB of data on a slow node, if the quota allows more data. */
export const forQuota = (cluster: EtcdCluster, limit: number): number =>
  limit * Math.max(1, Math.ceil(quotaBytes(cluster) / serverQuotaBytes));

/** Whether the members get --quoin-quota-compaction from the operator. The flag in extraArgs wins. */
export function compactsForQuota({ spec, status }: EtcdCluster): boolean {
  if (spec.extraArgs?.some((arg) => arg.startsWith("--quoin-quota-compaction"))) return false;
  return spec.etcdOptions?.quotaCompaction ?? (status?.podDefaults ?? 0) >= 3;
}
