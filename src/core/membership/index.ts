/**
 * Cluster membership: members and ids, conf changes, etcd's JSON and rows, URLs, version rules.
 *
 * A server boots with `bootstrapCluster` (new), `assignIds` (joining) or `clusterFromRows`
 * (restart). Before it proposes a change it calls `mayAddMember` or a similar check. For each
 * committed conf change it calls `validateConfChange` and `applyConfChange`, and persists the rows.
 */
export type {
  ClusterState,
  ConfChangeRecord,
  MembershipEffect,
  MembershipRow,
} from "./cluster.ts";
export {
  bootstrapCluster,
  Cluster,
  clusterFromRows,
  emptyCluster,
} from "./cluster.ts";
export type { MembershipError } from "./errors.ts";
export { assignIds } from "./join.ts";
export {
  decodeContext,
  decodeMember,
  decodeMembers,
  encodeMemberContext,
  encodePromoteContext,
  membersJson,
} from "./json.ts";
export type { Member } from "./member.ts";
export { computeMemberId } from "./member.ts";
export type { Connectivity } from "./reconfig.ts";
export {
  healthIntervalMs,
  mayAddMember,
  mayPromoteMember,
  mayRemoveMember,
} from "./reconfig.ts";
export type { MemberUrl, Result, UrlsMap } from "./urls.ts";
export {
  formatInitialCluster,
  hasDuplicateUrl,
  isHostPort,
  parseInitialCluster,
  parseUrls,
} from "./urls.ts";
export { decodeV2Store, encodeV2Store, type StoreNode } from "./v2-store.ts";
export {
  decideClusterVersion,
  downgradeTarget,
  haveVersion,
  isBelow,
  isCompatibleWithCluster,
  minClusterVersion,
  parseTargetVersion,
  parseVersion,
  serverVersion,
} from "./version.ts";
