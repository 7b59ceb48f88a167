/**
 * Stores users, roles and permissions, and checks access. This is replicated state: every change
 * comes from the log and is deterministic. Source: etcd server/auth/store.go, range_perm_cache.go.
 */

import { emptyBytes, equalBytes, toLatin1 } from "../../lib/bytes/bytes.ts";
import { TextMap } from "../../lib/collections/text-map.ts";
import { isValidRange, KeySet } from "./key-set.ts";
import { sortedNames } from "./names.ts";
import { roleBytes, sumOf, userBytes } from "./sizes.ts";
import {
  type AuthInfo,
  type AuthResult,
  type AuthRows,
  type Permission,
  PermissionType,
  type Role,
  type User,
} from "./types.ts";

/** The user and the role that may do everything. */
export const root = "root";

const rootPermission: Permission = {
  permType: PermissionType.ReadWrite,
  key: emptyBytes,
  rangeEnd: new Uint8Array(1),
};

interface UserKeySets {
  readonly read: KeySet;
  readonly write: KeySet;
}

export class AuthStore {
  readonly #rows: AuthRows;
  readonly #users = new TextMap<User>();
  readonly #roles = new TextMap<Role>();
  /** A cache of merged permissions by user name. Every change clears it. */
  readonly #access = new TextMap<UserKeySets>();
  #enabled = false;
  #revision = 1;
  /** The sum of `userBytes` and `roleBytes` over both maps. */
  #bytes = 0;

  constructor(rows: AuthRows) {
    this.#rows = rows;
  }

  /** While false, all requests are permitted. */
  get enabled(): boolean {
    return this.#enabled;
  }

  /** Goes up with every change of users, roles and permissions, and when authentication goes off. */
  get revision(): number {
    return this.#revision;
  }

  /** The estimated size of all users and roles. Applying never reads it. */
  get bytes(): number {
    return this.#bytes;
  }

  user(name: string): User | undefined {
    return this.#users.get(name);
  }

  role(name: string): Role | undefined {
    return this.#roles.get(name);
  }

  // --- restore -------------------------------------------------------------------------------

  /**
   * Replaces the whole state synchronously, so that no request sees a partial one. Revision 0 means
   * that the store was never written. It then starts at 1, as in etcd.
   */
  restore(state: {
    readonly users: readonly User[];
    readonly roles: readonly Role[];
    readonly enabled: boolean;
    readonly revision: number;
  }): void {
    this.#users.clear();
    this.#roles.clear();
    this.#access.clear();
    for (const user of state.users) this.#users.set(user.name, user);
    for (const role of state.roles) this.#roles.set(role.name, role);
    this.#bytes = sumOf(state.users, userBytes) + sumOf(state.roles, roleBytes);
    this.#enabled = state.enabled;
    this.#revision = Math.max(1, state.revision);
    if (state.revision === 0) this.#rows.putRevision(this.#revision);
  }

  // --- on and off ----------------------------------------------------------------------------

  enable(): AuthResult {
    if (this.#enabled) return undefined;
    const user = this.#users.get(root);
    if (user === undefined) return "RootUserNotExist";
    if (!user.roles.includes(root)) return "RootRoleNotExist";
    this.#enabled = true;
    this.#rows.putEnabled(true);
    return undefined;
  }

  disable(): void {
    if (!this.#enabled) return;
    this.#enabled = false;
    this.#rows.putEnabled(false);
    this.#commit();
  }

  // --- users ---------------------------------------------------------------------------------

  /** `password` is the bcrypt hash, or undefined if the request's hash could not be decoded. */
  userAdd(
    name: string,
    password: Uint8Array | undefined,
    options: { readonly noPassword: boolean },
  ): AuthResult {
    if (name === "") return "UserEmpty";
    if (this.#users.has(name)) return "UserAlreadyExist";
    if (!options.noPassword && password === undefined) return "NoPasswordUser";
    const kept = options.noPassword ? emptyBytes : (password as Uint8Array);
    this.#putUser({ name, password: kept, roles: [], options });
    this.#commit();
    return undefined;
  }

  userDelete(name: string): AuthResult {
    if (this.#enabled && name === root) return "InvalidAuthMgmt";
    this.#bytes -= userBytes(this.#users.get(name));
    if (!this.#users.delete(name)) return "UserNotFound";
    this.#rows.deleteUser(name);
    this.#commit();
    return undefined;
  }

  /** `password` is as in `userAdd`. A user created without a password does not get one. */
  userChangePassword(name: string, password: Uint8Array | undefined): AuthResult {
    const user = this.#users.get(name);
    if (user === undefined) return "UserNotFound";
    const noPassword = user.options?.noPassword === true;
    if (!noPassword && password === undefined) return "NoPasswordUser";
    this.#putUser({ ...user, password: noPassword ? emptyBytes : (password as Uint8Array) });
    this.#commit();
    return undefined;
  }

  userGrantRole(name: string, role: string): AuthResult {
    const user = this.#users.get(name);
    if (user === undefined) return "UserNotFound";
    if (role !== root && !this.#roles.has(role)) return "RoleNotFound";
    if (user.roles.includes(role)) return undefined;
    this.#putUser({ ...user, roles: sortedNames([...user.roles, role]) });
    this.#commit();
    return undefined;
  }

  userRevokeRole(name: string, role: string): AuthResult {
    if (this.#enabled && name === root && role === root) return "InvalidAuthMgmt";
    const user = this.#users.get(name);
    if (user === undefined) return "UserNotFound";
    if (!user.roles.includes(role)) return "RoleNotGranted";
    this.#putUser({ ...user, roles: user.roles.filter((r) => r !== role) });
    this.#commit();
    return undefined;
  }

  /** Sorted by bytes. */
  userNames(): string[] {
    return sortedNames(this.#users.keys());
  }

  // --- roles ---------------------------------------------------------------------------------

  roleAdd(name: string): AuthResult {
    if (name === "") return "RoleEmpty";
    if (this.#roles.has(name)) return "RoleAlreadyExist";
    this.#putRole({ name, permissions: [] });
    this.#commit();
    return undefined;
  }

  roleDelete(name: string): AuthResult {
    if (this.#enabled && name === root) return "InvalidAuthMgmt";
    this.#bytes -= roleBytes(this.#roles.get(name));
    if (!this.#roles.delete(name)) return "RoleNotFound";
    this.#rows.deleteRole(name);
    for (const user of [...this.#users.values()]) {
      if (!user.roles.includes(name)) continue;
      this.#putUser({ ...user, roles: user.roles.filter((r) => r !== name) });
    }
    this.#commit();
    return undefined;
  }

  /** Replaces the role's permission on the same range, if it has one. */
  roleGrantPermission(name: string, permission: Permission | undefined): AuthResult {
    if (permission === undefined) return "PermissionNotGiven";
    if (!isValidRange(permission.key, permission.rangeEnd)) return "InvalidAuthMgmt";
    const role = this.#roles.get(name);
    if (role === undefined) return "RoleNotFound";
    this.#putRole({ name, permissions: withPermission(role.permissions, permission) });
    this.#commit();
    return undefined;
  }

  roleRevokePermission(name: string, key: Uint8Array, rangeEnd: Uint8Array): AuthResult {
    const role = this.#roles.get(name);
    if (role === undefined) return "RoleNotFound";
    const permissions = role.permissions.filter((p) => !isOn(p, key, rangeEnd));
    if (permissions.length === role.permissions.length) return "PermissionNotGranted";
    this.#putRole({ name, permissions });
    this.#commit();
    return undefined;
  }

  /** Undefined for an unknown role. The root role reports access to all keys. */
  rolePermissions(name: string): readonly Permission[] | undefined {
    const role = this.#roles.get(name);
    if (role === undefined) return undefined;
    return name === root ? [rootPermission] : role.permissions;
  }

  /** Sorted by bytes. */
  roleNames(): string[] {
    return sortedNames(this.#roles.keys());
  }

  // --- permission checks ---------------------------------------------------------------------

  /** Checks write permission on a range, or on one key if `rangeEnd` is empty. */
  checkWrite(who: AuthInfo, key: Uint8Array, rangeEnd: Uint8Array): AuthResult {
    return this.#check(who, "write", key, rangeEnd);
  }

  checkRead(who: AuthInfo, key: Uint8Array, rangeEnd: Uint8Array): AuthResult {
    return this.#check(who, "read", key, rangeEnd);
  }

  /** Checks that the user has the root role. An old auth revision is accepted. */
  checkAdmin(who: AuthInfo | undefined): AuthResult {
    if (!this.#enabled) return undefined;
    if (who === undefined || who.username === "") return "UserEmpty";
    const user = this.#users.get(who.username);
    if (user === undefined) return "UserNotFound";
    return user.roles.includes(root) ? undefined : "PermissionDenied";
  }

  hasRole(username: string, role: string): boolean {
    return this.#users.get(username)?.roles.includes(role) === true;
  }

  #check(
    who: AuthInfo,
    kind: keyof UserKeySets,
    key: Uint8Array,
    rangeEnd: Uint8Array,
  ): AuthResult {
    if (!this.#enabled) return undefined;
    if (who.revision === 0) return "UserEmpty";
    if (who.revision < this.#revision) return "AuthOldRevision";
    const user = this.#users.get(who.username);
    if (user === undefined) return "PermissionDenied";
    if (user.roles.includes(root)) return undefined;
    return this.#accessOf(user)[kind].covers(key, rangeEnd) ? undefined : "PermissionDenied";
  }

  #accessOf(user: User): UserKeySets {
    let access = this.#access.get(user.name);
    if (access !== undefined) return access;
    const all = user.roles.flatMap((role) => this.#roles.get(role)?.permissions ?? []);
    const { Read, Write, ReadWrite } = PermissionType;
    const both = (p: Permission): boolean => p.permType === ReadWrite;
    access = {
      read: new KeySet(all.filter((p) => both(p) || p.permType === Read)),
      write: new KeySet(all.filter((p) => both(p) || p.permType === Write)),
    };
    this.#access.set(user.name, access);
    return access;
  }

  #putUser(user: User): void {
    this.#bytes += userBytes(user) - userBytes(this.#users.get(user.name));
    this.#users.set(user.name, user);
    this.#rows.putUser(user);
  }

  #putRole(role: Role): void {
    this.#bytes += roleBytes(role) - roleBytes(this.#roles.get(role.name));
    this.#roles.set(role.name, role);
    this.#rows.putRole(role);
  }

  #commit(): void {
    this.#access.clear();
    this.#revision++;
    this.#rows.putRevision(this.#revision);
  }
}

const isOn = (p: Permission, key: Uint8Array, rangeEnd: Uint8Array): boolean =>
  equalBytes(p.key, key) && equalBytes(p.rangeEnd, rangeEnd);

/**
 * The permission that a grant updates. Like etcd, this looks only at the first permission with the same
 * key. If [a, b) comes first, granting [a, c) twice therefore stores it twice.
 */
export function updatedBy(
  list: readonly Permission[],
  granted: Permission,
): Permission | undefined {
  const key = toLatin1(granted.key);
  const found = list.find((p) => toLatin1(p.key) >= key);
  return found !== undefined && isOn(found, granted.key, granted.rangeEnd) ? found : undefined;
}

/** Adds or updates a permission. */
function withPermission(list: readonly Permission[], added: Permission): Permission[] {
  const found = updatedBy(list, added);
  if (found !== undefined) {
    return list.map((p) => (p === found ? { ...p, permType: added.permType } : p));
  }
  return sortByKey([...list, added]);
}

/** Stable, as is Go's sort for up to twelve elements. */
function sortByKey(list: readonly Permission[]): Permission[] {
  const keyed = list.map((permission) => ({ permission, key: toLatin1(permission.key) }));
  keyed.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  return keyed.map(({ permission }) => permission);
}
