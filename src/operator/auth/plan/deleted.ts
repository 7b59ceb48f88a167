/**
 * Remembers the users and roles that the operator has deleted, because a restore can bring them
 * back. See ../DESIGN.md#deletion.
 */
import type { StoredAuth } from "../../etcd/index.ts";
import type { AuthStatus, EtcdCluster } from "../../types/index.ts";
import type { NameClaims } from "./claims.ts";
import type { ObservedAuth } from "./types.ts";

/** For each kind. A password never expires, so a name leaves only when newer ones need its place. */
export const deletedMax = 1024;

type Kind = "users" | "roles";

/**
 * The names that the operator may delete: those that it manages, and after a restore or a recovery
 * those that it has deleted before. A promoted standby has the other side's data, in which such a
 * name may be another's.
 */
export function deletableNames({ status }: EtcdCluster, kind: Kind): string[] {
  const { auth, clusterToken, transition } = status ?? {};
  const isReplaced = auth?.deleted?.token !== clusterToken && !transition?.restore?.standby;
  return [...new Set([...(auth?.[kind] ?? []), ...((isReplaced && auth?.deleted?.[kind]) || [])])];
}

/**
 * The next status.auth.deleted. A name enters once its resource and its user or role are both gone.
 * It leaves when either exists again: the operator then manages it, is about to delete it, or finds
 * that someone has created it by hand.
 */
export function deletedStatus(
  { cluster, listProblem }: ObservedAuth,
  stored: StoredAuth,
  claims: Readonly<Record<Kind, NameClaims<unknown>>>,
): AuthStatus["deleted"] {
  const { auth, clusterToken: token = "" } = cluster.status ?? {};
  const names = (kind: Kind): string[] => {
    const managed = listProblem === undefined ? (auth?.[kind] ?? []) : [];
    return [...new Set([...(auth?.deleted?.[kind] ?? []), ...managed])]
      .filter((name) => !claims[kind].accepted.has(name) && !stored[kind].has(name))
      .slice(-deletedMax);
  };
  const users = names("users");
  const roles = names("roles");
  if (users.length + roles.length === 0) return undefined;
  return { token, ...(users.length > 0 && { users }), ...(roles.length > 0 && { roles }) };
}
