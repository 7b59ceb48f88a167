/**
 * One member of a cluster. `boot` opens its data and `Member` runs it. `initDataDir` prepares an
 * empty data directory for a new cluster.
 */

export { deleteResponse, putResponse, rangeResponse, txnResponse } from "./apply/kv-responses.ts";
export {
  type AuthApplied,
  type ClientCredentials,
  createTokens,
  type Login,
  Passwords,
  permissionToProto,
  type Tokens,
} from "./auth/index.ts";
export { type Booted, boot } from "./boot/boot.ts";
export { suggestsEngineDamage } from "./boot/damage.ts";
export type { DataDirErrorCode } from "./boot/data-dir.ts";
export { type DataDirPorts, readDataDir } from "./boot/data-dir.ts";
export { initDataDir } from "./boot/form-cluster.ts";
export { refuseUnfinishedRestore } from "./boot/restored.ts";
export { type Caller, runForCaller } from "./caller.ts";
export { checkConversion } from "./convert/check.ts";
export { type CertificateFindings, convertEtcdFolder, type FileLocks } from "./convert/convert.ts";
export { readDiskBudget } from "./disk-budget.ts";
export { BootError, type BootErrorCode, DiscoveryError, exitCodeOf, exitCodes } from "./errors.ts";
export { type AnswerTurn, CallAccount, type Client } from "./fair-share/client.ts";
export { type CompactionPolicy, Compactor } from "./kv/compactor.ts";
export type { HashKvResult, SnapshotSource } from "./kv/reads.ts";
export { Measures } from "./measures.ts";
export { Member } from "./member.ts";
export { type DataDirReport, inspectDataDir } from "./offline/inspect.ts";
export {
  type ForceNewOptions,
  type ForceNewResult,
  forceNew,
  forgetFormer,
} from "./offline/new-identity.ts";
export {
  type Discovery,
  type MemberOptions,
  type MemberPorts,
  requestTimeoutMs,
} from "./options.ts";
export { memberDir, snapDirOf, walDirOf } from "./paths.ts";
export { memberRoutes, versionJson } from "./peer-routes.ts";
export type { RefusalCause, Refusals } from "./refusals.ts";
export { Replay } from "./replay/replay.ts";
export {
  type FinishOptions,
  ReplayError,
  type ReplayOptions,
  type ReplayPosition,
  type ReplayUntil,
} from "./replay/types.ts";
export type { Reply } from "./requests.ts";
export { sickCauses } from "./sick-members/health.ts";
export { meteredTenantsMax } from "./tenants/quotas.ts";
export type { AskPeer, Transport, TransportHandler } from "./transport.ts";
export type { V2WatchRequest } from "./v2/index.ts";
