/** Lets root name a user or a role that is not UTF-8 (src/core/auth/DESIGN.md#names-that-are-not-utf-8). */
import { type AuthInfo, hasEscapedByte, meantName } from "../../core/auth/index.ts";
import { EtcdError, type rpcpb } from "../../proto/index.ts";
import type { UnaryCall } from "../../rpc/index.ts";
import type { ApiContext } from "./types.ts";

export type Proposed = Partial<rpcpb.InternalRaftRequest>;

type Rename = (name: string) => string;

/**
 * Continues with a request that has the stored names in place of the shown ones. For a caller other
 * than root, each name means itself. Errors: MemberNeedsUtf8, and those of a linearizable read.
 */
export function withStoredNames(
  { member }: ApiContext,
  call: UnaryCall,
  who: AuthInfo | undefined,
  request: Proposed,
  refuse: (error: EtcdError) => void,
  then: (request: Proposed) => void,
): void {
  if (!namesIn(request).some(hasEscapedByte)) {
    then(request);
    return;
  }
  const lookUp = async (): Promise<void> => {
    const { store } = member.state.auth;
    if (store.checkAdmin(who) !== undefined) return then(request);
    const meant = renamed(
      request,
      (user) => meantName(user, store.userNames()),
      (role) => meantName(role, store.roleNames()),
    );
    const isUtf8 = namesIn(meant).every((name) => name.isWellFormed());
    const unfit = isUtf8 ? [] : await member.membersThatNeedUtf8();
    if (unfit.length > 0) refuse(new EtcdError("MemberNeedsUtf8", unfit.join(", ")));
    else if (call.ended) refuse(new EtcdError("Canceled"));
    else then(meant);
  };
  member.linearize((error) => (error === undefined ? void lookUp() : refuse(error)), call);
}

function namesIn(request: Proposed): string[] {
  const names: string[] = [];
  const note: Rename = (name) => {
    names.push(name);
    return name;
  };
  renamed(request, note, note);
  return names;
}

/** Replaces the names that refer to an existing user or role. */
function renamed(request: Proposed, user: Rename, role: Rename): Proposed {
  const { authUserGet, authUserDelete, authUserChangePassword: change } = request;
  if (authUserGet) return { authUserGet: { name: user(authUserGet.name) } };
  if (authUserDelete) return { authUserDelete: { name: user(authUserDelete.name) } };
  if (change) return { authUserChangePassword: { ...change, name: user(change.name) } };
  const { authUserGrantRole: grant, authUserRevokeRole: revoke } = request;
  if (grant) return { authUserGrantRole: { user: user(grant.user), role: role(grant.role) } };
  if (revoke) return { authUserRevokeRole: { name: user(revoke.name), role: role(revoke.role) } };
  const { authRoleGet, authRoleDelete } = request;
  if (authRoleGet) return { authRoleGet: { role: role(authRoleGet.role) } };
  if (authRoleDelete) return { authRoleDelete: { role: role(authRoleDelete.role) } };
  const { authRoleGrantPermission: permit, authRoleRevokePermission: forbid } = request;
  if (permit) return { authRoleGrantPermission: { ...permit, name: role(permit.name) } };
  if (forbid) return { authRoleRevokePermission: { ...forbid, role: role(forbid.role) } };
  return request;
}
