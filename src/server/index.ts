/**
 * One member of a cluster. `boot` opens its data and `Member` runs it. `initDataDir` prepares an
 * empty data directory for a new cluster.
 */

export {
  type AuthApplied,
  type ClientCredentials,
  createTokens,
  Passwords,
  permissionToProto,
  TokenOptionsError,
  type Tokens,
} from "./auth/index.ts";
export { type Booted, boot } from "./boot.ts";
export { initDataDir } from "./bootstrap.ts";
export { type Caller, runForCaller } from "./caller.ts";
export { type CompactionPolicy, Compactor } from "./compactor.ts";
export { suggestsEngineDamage } from "./damage.ts";
export { DataDirError, type DataDirErrorCode } from "./data-dir.ts";
export { readDiskBudget } from "./disk-budget.ts";
export { BootError, type BootErrorCode, DiscoveryError, exitCodeOf, exitCodes } from "./errors.ts";
export { type ForceNewOptions, type ForceNewResult, forceNew, forgetFormer } from "./force-new.ts";
export { indexPathOf } from "./index-file.ts";
export { type DataDirReport, inspectDataDir } from "./inspect.ts";
export { deleteResponse, putResponse, rangeResponse, txnResponse } from "./kv-responses.ts";
export { Measures } from "./measures.ts";
export { Member } from "./member.ts";
export {
  type Discovery,
  type MemberOptions,
  type MemberPorts,
  requestTimeoutMs,
} from "./options.ts";
export { memberRoutes, versionJson } from "./peer-routes.ts";
export type { HashKvResult, SnapshotSource } from "./reads.ts";
export type { Reply } from "./requests.ts";
export type { Applied } from "./state-machine.ts";
export type { AskPeer, OutgoingSnapshot, Transport, TransportHandler } from "./transport.ts";
export type { V2WatchRequest } from "./v2/index.ts";
