/**
 * Makes sure that the operator can log in to a restored cluster, whose backup may have other
 * passwords. It works on the seed, which is the first member. The restore Job has already changed
 * the users offline, unless its image was too old. See
 * src/operator/cluster/plan/seed/DESIGN.md#access-after-a-restore.
 */
import { randomBytes } from "node:crypto";
import type { WantedAccess } from "../../backup/index.ts";
import { AccessDenied, type MemberUser, type SeedAccess, type SeedChanges } from "./admin.ts";
import {
  type AuthChange,
  AuthSession,
  type LoginResult,
  type MemberAddress,
  type StoredAuth,
} from "./auth-admin.ts";
import { ensureUser } from "./ensure-user.ts";

export interface SeedLogin extends MemberAddress {
  readonly user: MemberUser | undefined;
}

export async function readSeedAccess(
  seed: SeedLogin,
  wanted: WantedAccess,
  signal: AbortSignal,
): Promise<SeedAccess> {
  using stack = new DisposableStack();
  const { stored, changes } = await inspect(seed, wanted, stack, signal);
  const own = rootNames(seed, wanted);
  const others = [...stored.users.keys()].filter((name) => !own.includes(name));
  return { isPrepared: changes.length === 0, others };
}

export async function prepareSeedAccess(
  seed: SeedLogin,
  wanted: SeedChanges,
  signal: AbortSignal,
): Promise<void> {
  using stack = new DisposableStack();
  const { session, stored, changes } = await inspect(seed, wanted, stack, signal);
  for (const user of wanted.deletedUsers) {
    if (stored.users.has(user)) await session.change({ kind: "deleteUser", user }, signal);
  }
  for (const change of changes) await session.change(change, signal);
}

const rootNames = ({ user }: SeedLogin, { rootUsers }: WantedAccess): string[] => [
  ...new Set(["root", ...rootUsers, ...(user ? [user.name] : [])]),
];

/** Tries the password, then the certificate alone. Rejects with AccessDenied if neither is root. */
async function inspect(
  seed: SeedLogin,
  wanted: WantedAccess,
  stack: DisposableStack,
  signal: AbortSignal,
): Promise<{ session: AuthSession; stored: StoredAuth; changes: AuthChange[] }> {
  const names = rootNames(seed, wanted);
  const open = async (user: MemberUser | undefined) => {
    const session = stack.use(new AuthSession(seed, user));
    return { session, stored: await session.read({ users: names, roles: [] }, signal) };
  };
  const { user } = seed;
  const { session, stored } = await open(user).catch((error: unknown) => {
    if (!(error instanceof AccessDenied) || user === undefined || !seed.tls) throw error;
    return open(undefined);
  });
  if (!stored.enabled && !wanted.enable) return { session, stored, changes: [] };
  const logins = new Map<string, LoginResult>();
  if (user)
    logins.set(user.name, stored.enabled ? await session.tryLogin(user, signal) : "refused");
  const changes = names.flatMap((name) => {
    // A user that is created without a password could never get one.
    const randomPassword = stored.users.has(name)
      ? undefined
      : randomBytes(24).toString("base64url");
    const password = name === user?.name ? user.password : randomPassword;
    return ensureUser({ name, password, roles: ["root"] }, logins, stored);
  });
  return { session, stored, changes: stored.enabled ? changes : [...changes, { kind: "enable" }] };
}
