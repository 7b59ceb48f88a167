/** Says where the data of a cluster's present members came from. */
import { parseArtifactKey } from "../../../backup/index.ts";
import { timeText } from "../../runtime/time.ts";
import type { DataOrigin, EtcdClusterStatus } from "../generated/status.ts";

type WithStatus = { readonly status?: EtcdClusterStatus };

/**
 * The restore, promotion or recovery that made the present members. Undefined if they began in
 * another way. The next transition overwrites status.transition even if it fails, so the operator
 * keeps the result in status.dataOrigin.
 */
export function dataOriginOf({ status = {} }: WithStatus): DataOrigin | undefined {
  const { transition, clusterToken: token, dataOrigin: kept } = status;
  const grown = transition?.phases.find((it) => it.phase === "Growing");
  if (token === undefined || transition?.token !== token || grown === undefined)
    return kept?.token === token ? kept : undefined;
  const { restore, reached, survivor } = transition;
  const record = { token, time: grown.startTime };
  if (restore === undefined)
    return { ...record, kind: "Recovery", ...(survivor && { from: survivor }) };
  const { key, cluster } = restore.source.location ?? {};
  const backupMs = parseArtifactKey(key?.split("/").slice(-3).join("/") ?? "")?.timeMs;
  const stateTime = reached?.time ?? (backupMs === undefined ? undefined : timeText(backupMs));
  const kind = restore.standby ? "Promotion" : reached ? "Archive" : "Backup";
  const from = kind === "Backup" ? key : (cluster ?? key?.split("/").slice(0, -1).join("/"));
  return { ...record, kind, ...(from && { from }), ...(stateTime && { stateTime }) };
}
