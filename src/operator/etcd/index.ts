/** The operator's client for the members of a cluster. */

export {
  AccessDenied,
  type ChangeResult,
  type EtcdAdmin,
  type EtcdMemberList,
  type EtcdStatus,
  type HandoverRecord,
  type MemberDiskSpace,
  type MemberLogPosition,
  type MemberQuota,
  type MemberUser,
  type QuotaList,
  type SeedAccess,
  type SeedChanges,
  type SourceSurvey,
} from "./admin.ts";
export {
  type AuthAdmin,
  type AuthChange,
  type AuthPage,
  type AuthSession,
  authAdmin,
  type Grant,
  type LoginResult,
  type MemberAddress,
  type StoredAuth,
} from "./auth-admin.ts";
export { ClientAdmin } from "./client-admin.ts";
export { ensureUser } from "./ensure-user.ts";
export { hostOf } from "./page.ts";
