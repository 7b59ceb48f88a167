/** Changes users and permissions while clients write, and chooses the user of each client's write. */
import type { AuthInfo } from "../../../src/core/auth/index.ts";
import { fromLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { authpb, rpcpb } from "../../../src/proto/index.ts";
import type { Member } from "../../../src/server/index.ts";
import type { SimRandom } from "../random.ts";
import { AuthModel, role, user } from "./auth-model.ts";
import type { World2 } from "./cluster.ts";

/**
 * The first two are adjacent, and together cover all keys of the clients. No two begin at the same
 * key, because a repeated grant may then add a duplicate, as in etcd.
 */
const spans = [
  ["k", "k01"],
  ["k01", "l"],
  ["k00", ""],
  ["k02", "k04"],
] as const;

/** As in the API, the auth revision is that of the member that takes the request. */
export function callerAt(member: Member, random: SimRandom): AuthInfo | undefined {
  const { enabled, revision } = member.state.auth.store;
  return enabled ? { username: random.pick(["root", user]), revision } : undefined;
}

export function startAuthAdmin(w: World2): AuthModel {
  const model = new AuthModel();
  const hasTokens = w.swarm.faults.has("tokens");
  let passwords = 0;
  const newPassword = hasTokens ? () => btoa(`password ${++passwords}`) : undefined;
  w.witness.model.auth = model;
  w.repeat("auth admin", 40_000, (random) => {
    const up = w.serving.filter((h) => !h.actor.paused);
    const member = up.length === 0 ? undefined : random.pick(up).member;
    // Each change ends all JWTs, so they need some time between changes.
    if (member === undefined || (hasTokens && model.isEnabled && random.chance(50))) return;
    const { revision } = member.state.auth.store;
    const who = { username: random.chance(90) ? "root" : user, revision };
    member.proposals.auth(nextRequest(model, random, newPassword), () => undefined, who);
  });
  return model;
}

/**
 * Sets up what is missing, and otherwise changes something at random. With `newPassword`, users have
 * passwords, and some permissions allow only reading or only writing.
 */
function nextRequest(
  model: AuthModel,
  random: SimRandom,
  newPassword: (() => string) | undefined,
): Partial<rpcpb.InternalRaftRequest> {
  if (model.permissions === undefined) return { authRoleAdd: { name: role } };
  for (const [name, needed] of [
    ["root", "root"],
    [user, role],
  ] as const) {
    const roles = model.users.get(name);
    if (roles === undefined) {
      const hashedPassword = newPassword?.() ?? "";
      const options = { noPassword: hashedPassword === "" };
      return { authUserAdd: rpcpb.newAuthUserAddRequest({ name, hashedPassword, options }) };
    }
    if (!roles.has(needed)) return { authUserGrantRole: { user: name, role: needed } };
  }
  if (!model.isEnabled) return { authEnable: {} };
  const [from, to] = random.pick(spans);
  const keys = { key: fromLatin1(from), rangeEnd: fromLatin1(to) };
  const dice = random.below(100);
  if (dice < 4) return { authDisable: {} };
  if (dice < 8) return { authUserDelete: { name: user } };
  if (dice < 25 && newPassword !== undefined)
    return { authUserChangePassword: { name: user, password: "", hashedPassword: newPassword() } };
  if (dice < 45) return { authRoleRevokePermission: { role, ...keys } };
  const permType = newPassword === undefined ? 2 : random.pick([0, 1, 2, 2] as const);
  const perm = authpb.newPermission({ ...keys, permType });
  return { authRoleGrantPermission: { name: role, perm } };
}
