/** Users and roles of the v2 API, and their rules. Error messages are etcd's, because clients print them. */
import { HttpError } from "./admin-route.ts";

/** etcd answers null for a list that was never given, and [] for one that became empty. */
export type Names = readonly string[] | null;

export interface V2User {
  readonly user: string;
  /** bcrypt. */
  readonly passwordHash: string;
  readonly roles: Names;
}

type Access = "read" | "write";
/** A pattern is a key, or a prefix followed by `*`. */
export type Patterns = Readonly<Record<Access, Names>>;

export interface V2Role {
  readonly role: string;
  readonly permissions: { readonly kv: Patterns };
}

interface Change<T> {
  readonly grant: T;
  readonly revoke: T;
}

export const root = "root";
export const guest = "guest";

export const newRole = (role: string, kv: Patterns): V2Role => ({ role, permissions: { kv } });
export const allKeys: Patterns = { read: ["/*"], write: ["/*"] };

export const authError = (status: number, message: string): HttpError =>
  new HttpError(status, `auth: ${message}`);

/** A recursive request needs a pattern that ends in `*`. */
export function permits(role: V2Role, access: Access, key: string, recursive: boolean): boolean {
  if (role.role === root) return true;
  return (role.permissions.kv[access] ?? []).some((pattern) =>
    pattern.endsWith("*") ? key.startsWith(pattern.slice(0, -1)) : !recursive && key === pattern,
  );
}

/** The user root always has the role root. */
export const withRootRole = (user: V2User): V2User =>
  user.user !== root || user.roles?.includes(root)
    ? user
    : { ...user, roles: [...(user.roles ?? []), root] };

/** Throws HttpError if a granted role is there already, or a revoked one is not. */
export function changedRoles({ user, roles }: V2User, { grant, revoke }: Change<Names>): Names {
  const names = new Set(roles);
  for (const name of grant ?? []) {
    if (names.has(name)) throw authError(409, `Granting duplicate role ${name} for user ${user}`);
    names.add(name);
  }
  for (const name of revoke ?? []) {
    if (!names.delete(name))
      throw authError(409, `Revoking ungranted role ${name} for user ${user}`);
  }
  return [...names].sort();
}

/** Throws HttpError if a granted pattern is there already. */
export function changedPatterns(old: Patterns, { grant, revoke }: Change<Patterns>): Patterns {
  const change = (access: Access): Names => {
    const patterns = new Set(old[access]);
    for (const pattern of grant[access] ?? []) {
      if (patterns.has(pattern))
        throw authError(409, `Granting duplicate ${access} permission ${pattern}`);
      patterns.add(pattern);
    }
    for (const pattern of revoke[access] ?? []) patterns.delete(pattern);
    return [...patterns].sort();
  };
  return { read: change("read"), write: change("write") };
}
