/** The records of users, roles and permissions, named as in etcd's authpb. */

/**
 * The user of a request, and the auth revision of their credentials. Revision 0 means anonymous.
 */
export interface AuthInfo {
  readonly username: string;
  readonly revision: number;
}

/** authpb.PermissionType. */
export const PermissionType = { Read: 0, Write: 1, ReadWrite: 2 } as const;

/** authpb.Permission: a key (`rangeEnd` empty), a range, or all from `key` on (`rangeEnd` one zero byte). */
export interface Permission {
  readonly permType: number;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** authpb.User. `password` is the bcrypt hash as ASCII, or empty for a user without a password. */
export interface User {
  readonly name: string;
  readonly password: Uint8Array;
  /** Sorted by bytes. */
  readonly roles: readonly string[];
  /** Absent in rows written by old etcd versions. */
  readonly options: { readonly noPassword: boolean } | undefined;
}

/** authpb.Role; permissions are sorted by key. */
export interface Role {
  readonly name: string;
  readonly permissions: readonly Permission[];
}

/** Persists changes of the auth store. */
export interface AuthRows {
  putUser(user: User): void;
  deleteUser(name: string): void;
  putRole(role: Role): void;
  deleteRole(name: string): void;
  putEnabled(enabled: boolean): void;
  putRevision(revision: number): void;
}

/** Names of src/proto's errors. */
type AuthErrorCode =
  | "RootUserNotExist"
  | "RootRoleNotExist"
  | "UserAlreadyExist"
  | "UserEmpty"
  | "UserNotFound"
  | "RoleAlreadyExist"
  | "RoleNotFound"
  | "RoleEmpty"
  | "AuthFailed"
  | "NoPasswordUser"
  | "PermissionNotGiven"
  | "PermissionDenied"
  | "RoleNotGranted"
  | "PermissionNotGranted"
  | "AuthNotEnabled"
  | "AuthOldRevision"
  | "InvalidAuthMgmt";

/** Undefined means success. */
export type AuthResult = AuthErrorCode | undefined;
