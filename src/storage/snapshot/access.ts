// Changes the users of a snapshot while it is restored, so that the restorer can log in afterwards.
// The rows have etcd's format (server/storage/schema/auth*.go).

import { root, sortedNames } from "../../core/auth/index.ts";
import { emptyBytes } from "../../lib/bytes/bytes.ts";
import type { Row } from "../../ports/index.ts";
import { authpb, decodeStoredUser } from "../../proto/index.ts";
import { type RestoredAccess, SnapshotError } from "./types.ts";

/** The rows of the two buckets that a restore may change. */
export interface AuthBuckets {
  readonly auth: readonly Row[];
  readonly authUsers: readonly Row[];
}

const enabledKey = Buffer.from("authEnabled");
const revisionKey = Buffer.from("authRevision");

/** Changes nothing if authentication is off and stays off. Throws SnapshotError "access". */
export function withAccess(stored: AuthBuckets, access: RestoredAccess): AuthBuckets {
  const { rootUsers, login, enable } = access;
  if (!enable && rowValue(stored.auth, enabledKey)?.[0] !== 1) return stored;
  if (rootUsers.length === 0 && login === undefined) {
    throw new SnapshotError("access", "authentication is on, and no user is given for it");
  }
  // etcd requires the user root. Without a hash it cannot log in until it gets a password.
  const names = new Set([root, ...rootUsers, ...(login ? [login.name] : [])]);
  const users = [...names].map((name): Row => {
    const key = Buffer.from(name);
    const value = rowValue(stored.authUsers, key);
    const user = value ? decodeStoredUser(value) : newUser(key);
    const roles = sortedNames(new Set([...user.roles, root]));
    const password = name === login?.name ? withPassword(login.passwordHash) : {};
    return [key, authpb.encodeUser({ ...user, roles, ...password })];
  });
  // A higher revision ends the JWTs that were issued for the old passwords.
  const revision = Buffer.alloc(8);
  const before = rowValue(stored.auth, revisionKey);
  revision.writeBigUInt64BE((before ? Buffer.from(before).readBigUInt64BE() : 1n) + 1n);
  return {
    auth: merged(stored.auth, [
      [enabledKey, Uint8Array.of(1)],
      [revisionKey, revision],
    ]),
    authUsers: merged(stored.authUsers, users),
  };
}

const withPassword = (password: Uint8Array) => ({ password, options: { noPassword: false } });

const newUser = (name: Uint8Array): authpb.User =>
  authpb.newUser({ name, ...withPassword(emptyBytes) });

const rowValue = (rows: readonly Row[], key: Uint8Array): Uint8Array | undefined =>
  rows.find(([other]) => Buffer.compare(other, key) === 0)?.[1];

const merged = (rows: readonly Row[], changed: readonly Row[]): Row[] =>
  [...rows.filter(([key]) => rowValue(changed, key) === undefined), ...changed].sort((a, b) =>
    Buffer.compare(a[0], b[0]),
  );
