/** A reference implementation of users, roles and permissions, for the requests of auth-admin.ts. */
import { toLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { authpb, type rpcpb } from "../../../src/proto/index.ts";
import type { StateMachine } from "../../../src/server/apply/state-machine.ts";

type Request = rpcpb.InternalRaftRequest;
/** Keys in [start, end), as latin1. */
type Span = readonly [start: string, end: string];
type Keys = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };
type Permission = readonly [...Span, type: number];

/** What a request needs a permission for. */
export interface Need {
  readonly access: "read" | "write";
  readonly span: Span;
}

/** The only user and the only role besides root. */
export const user = "writer";
export const role = "writers";

export function spanOf({ key, rangeEnd }: Keys): Span {
  const start = toLatin1(key);
  return [start, rangeEnd?.length ? toLatin1(rangeEnd) : `${start}\0`];
}

export class AuthModel {
  isEnabled = false;
  revision = 1;
  /** The roles of each user. */
  readonly users = new Map<string, Set<string>>();
  /** A password is its own hash. No password is used twice. */
  readonly passwords = new Map<string, string>();
  /** The permissions of `role`. Undefined until it is added. */
  permissions: readonly Permission[] | undefined;

  copy(): AuthModel {
    return Object.assign(new AuthModel(), structuredClone({ ...this }));
  }

  /** Equals `describeAuth` of a member that has applied the same entries. */
  describe(): string {
    const users = [...this.users].map(
      ([name, roles]) => `${name}:${this.passwords.get(name)}:${[...roles].sort()}`,
    );
    return summary(this.isEnabled, this.revision, users, this.permissions);
  }

  /** Returns the error code if the request is refused. Otherwise applies it, if it is about auth. */
  apply(r: Request, keysOfLease: (id: bigint) => Iterable<string>): string | undefined {
    if (r.authenticate !== undefined) return this.#authenticate(r.authenticate);
    const isAdmin = Object.entries(r).some(
      ([name, value]) => name.startsWith("auth") && value !== undefined,
    );
    if (!isAdmin) return this.isEnabled ? this.#refuse(r, keysOfLease) : undefined;
    const refused = this.isEnabled ? this.#refuseAdmin(r) : undefined;
    return refused ?? this.#switch(r) ?? this.#changeUser(r) ?? this.#changeRole(r);
  }

  #refuseAdmin({ header }: Request): string | undefined {
    if (!header?.username) return "UserEmpty";
    const roles = this.users.get(header.username);
    if (roles === undefined) return "UserNotFound";
    return roles.has("root") ? undefined : "PermissionDenied";
  }

  #refuse(r: Request, keysOfLease: (id: bigint) => Iterable<string>): string | undefined {
    const isRoot = this.#refuseAdmin(r) === undefined;
    const leased = (id: bigint): Need[] =>
      isRoot
        ? []
        : [...keysOfLease(id)].map((key) => ({ access: "write", span: [key, `${key}\0`] }));
    const ops = [...(r.txn?.success ?? []), ...(r.txn?.failure ?? [])];
    const puts = [r.put, ...ops.map((op) => op.requestPut)].filter((put) => put !== undefined);
    const deletes = [r.deleteRange, ...ops.map((op) => op.requestDeleteRange)];
    const writes = [...puts, ...deletes].filter((write) => write !== undefined);
    const reads = [
      ...writes.filter((write) => write.prevKv),
      ...(r.txn?.compare ?? []),
      ...ops.flatMap((op) => op.requestRange ?? []),
    ];
    const needs = [
      ...writes.map((keys): Need => ({ access: "write", span: spanOf(keys) })),
      ...reads.map((keys): Need => ({ access: "read", span: spanOf(keys) })),
      ...puts.flatMap((put) => leased(put.lease)),
      ...(r.leaseRevoke === undefined ? [] : leased(r.leaseRevoke.id)),
    ];
    if (needs.length === 0) return undefined;
    const { username = "", authRevision = 0 } = r.header ?? {};
    if (authRevision === 0) return "UserEmpty";
    if (authRevision < this.revision) return "AuthOldRevision";
    return needs.every((need) => this.permits(username, need)) ? undefined : "PermissionDenied";
  }

  permits(name: string, need: Need): boolean {
    const roles = this.users.get(name);
    return roles !== undefined && (roles.has("root") || (roles.has(role) && this.#covers(need)));
  }

  /** Adjacent permissions cover a range together. */
  #covers({ access, span: [start, end] }: Need): boolean {
    const useless = access === "read" ? authpb.PermissionType.WRITE : authpb.PermissionType.READ;
    const found = this.permissions?.find(
      ([from, to, type]) => from <= start && start < to && type !== useless,
    );
    if (found === undefined) return false;
    return end <= found[1] || this.#covers({ access, span: [found[1], end] });
  }

  #authenticate({ name }: rpcpb.InternalAuthenticateRequest): string | undefined {
    if (!this.isEnabled) return "AuthNotEnabled";
    return this.users.has(name) ? undefined : "AuthFailed";
  }

  #switch(r: Request): string | undefined {
    if (r.authEnable !== undefined && !this.isEnabled) {
      if (!this.users.has("root")) return "RootUserNotExist";
      if (!this.users.get("root")?.has("root")) return "RootRoleNotExist";
      this.isEnabled = true;
    } else if (r.authDisable !== undefined && this.isEnabled) {
      this.isEnabled = false;
      this.revision++;
    }
    return undefined;
  }

  #changeUser(r: Request): string | undefined {
    if (r.authUserAdd !== undefined) {
      if (this.users.has(r.authUserAdd.name)) return "UserAlreadyExist";
      this.users.set(r.authUserAdd.name, new Set());
      this.passwords.set(r.authUserAdd.name, atob(r.authUserAdd.hashedPassword));
    } else if (r.authUserChangePassword !== undefined) {
      const { name, hashedPassword } = r.authUserChangePassword;
      if (!this.users.has(name)) return "UserNotFound";
      this.passwords.set(name, atob(hashedPassword));
    } else if (r.authUserDelete !== undefined) {
      if (!this.users.delete(r.authUserDelete.name)) return "UserNotFound";
      this.passwords.delete(r.authUserDelete.name);
    } else if (r.authUserGrantRole !== undefined) {
      const { user: name, role: granted } = r.authUserGrantRole;
      const roles = this.users.get(name);
      if (roles === undefined) return "UserNotFound";
      if (granted === role && this.permissions === undefined) return "RoleNotFound";
      if (roles.has(granted)) return undefined;
      roles.add(granted);
    } else return undefined;
    this.revision++;
    return undefined;
  }

  #changeRole(r: Request): string | undefined {
    const granted = r.authRoleGrantPermission?.perm;
    const changed = granted ?? r.authRoleRevokePermission;
    if (r.authRoleAdd !== undefined) {
      if (this.permissions !== undefined) return "RoleAlreadyExist";
      this.permissions = [];
    } else if (changed !== undefined) {
      if (this.permissions === undefined) return "RoleNotFound";
      const span = spanOf(changed);
      const rest = this.permissions.filter(([from, to]) => from !== span[0] || to !== span[1]);
      if (granted === undefined && rest.length === this.permissions.length)
        return "PermissionNotGranted";
      this.permissions = granted === undefined ? rest : [...rest, [...span, granted.permType]];
    } else return undefined;
    this.revision++;
    return undefined;
  }
}

/** Describes a member's users and roles like `AuthModel.describe`. */
export function describeAuth({ store }: StateMachine["auth"]): string {
  const users = store.userNames().map((name) => {
    const { password = new Uint8Array(0), roles } = store.user(name) ?? {};
    return `${name}:${toLatin1(password)}:${roles}`;
  });
  const permissions = store
    .rolePermissions(role)
    ?.map((p): Permission => [...spanOf(p), p.permType]);
  return summary(store.enabled, store.revision, users, permissions);
}

const summary = (
  isEnabled: boolean,
  revision: number,
  users: readonly string[],
  permissions: readonly Permission[] | undefined,
): string => JSON.stringify([isEnabled, revision, users.toSorted(), permissions?.toSorted()]);
