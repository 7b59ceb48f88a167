import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import type { LeaseId } from "../../../src/core/types.ts";
import { authpb, type EtcdError, rpcpb } from "../../../src/proto/index.ts";
import type { Member, Reply } from "../../../src/server/index.ts";
import { SpaceAccount } from "../../../src/server/space/account.ts";
import { answer } from "../cluster.ts";
import { memberOptions, startMember, tempDir } from "../rig.ts";

const usedBytes = ({ state, options }: Member): number =>
  new SpaceAccount(state, options).usedBytes("quota");

type Request = Partial<rpcpb.InternalRaftRequest>;

const quotaBytes = 4096;
const hash = Buffer.alloc(60).toString("base64");

const outcome = (send: (reply: Reply<unknown>) => void): Promise<string> =>
  answer(send).then(
    () => "ok",
    (error: EtcdError) => error.code,
  );

const auth = (member: Member, request: Request): Promise<string> =>
  outcome((reply) => member.proposals.auth(request, reply));

const addUser = (name: string): Request => ({
  authUserAdd: rpcpb.newAuthUserAddRequest({ name, hashedPassword: hash }),
});
const addRole = (name: string): Request => ({ authRoleAdd: { name } });
const grantRole = (user: string, role: string): Request => ({ authUserGrantRole: { user, role } });
const permit = (key: string, permType: authpb.PermissionType = 2): Request => ({
  authRoleGrantPermission: {
    name: "r",
    perm: authpb.newPermission({ key: Buffer.from(key), permType }),
  },
});
const setPassword = (hashedPassword: string): Request => ({
  authUserChangePassword: { name: "u", password: "", hashedPassword },
});

const growths: Record<string, (member: Member, i: number) => Promise<string>> = {
  leases: (m) => outcome((reply) => m.proposals.leaseGrant(0n as LeaseId, 600, reply)),
  users: (m, i) => auth(m, addUser(`u${i}`)),
  roles: (m, i) => auth(m, addRole(`r${i}`)),
  permissions: (m, i) => auth(m, permit(`k${i}`)),
  "password hashes": (m, i) => auth(m, setPassword(hash.repeat(i + 2))),
};

for (const [name, grow] of Object.entries(growths)) {
  test(`${name} fill the quota, also after a restart, and are not in the stored counter`, async () => {
    await using dir = await tempDir();
    const options = memberOptions(dir.path, { quotaBytes });
    let member = await startMember(options);
    await using _ = { [Symbol.asyncDispose]: () => member.stop() };
    for (const r of [addUser("u"), addRole("r")]) await auth(member, r);
    let said = "ok";
    for (let i = 0; i < 100 && said === "ok"; i++) said = await grow(member, i);
    assert.equal(said, "NoSpace");
    await until("the alarm", () => member.state.alarms.has(rpcpb.AlarmType.NOSPACE));
    const used = usedBytes(member);
    await member.stop();
    member = await startMember(options);
    assert.deepEqual([usedBytes(member), member.state.backend.meta.logicalBytes], [used, 0]);
  });
}

test("over the quota, alarms and removals of access succeed, and removals free it", async () => {
  await using dir = await tempDir();
  let member = await startMember(memberOptions(dir.path));
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  const existing = [addUser("u"), addRole("r"), addRole("s"), grantRole("u", "r"), permit("k")];
  for (const r of [...existing, grantRole("u", "s")]) assert.equal(await auth(member, r), "ok");
  await answer((reply) => member.proposals.leaseGrant(1n as LeaseId, 600, reply));
  await member.stop();
  member = await startMember(memberOptions(dir.path, { quotaBytes: 1 }));
  assert.equal(await auth(member, grantRole("u", "root")), "NoSpace");
  await until("the alarm", () => member.state.alarms.has(rpcpb.AlarmType.NOSPACE));
  const repeated = await Promise.all(existing.map((r) => auth(member, r)));
  assert.deepEqual(repeated, [
    "UserAlreadyExist",
    "RoleAlreadyExist",
    "RoleAlreadyExist",
    "ok",
    "ok",
  ]);
  const removals: Request[] = [
    setPassword(hash),
    permit("k", 0),
    { authRoleRevokePermission: { role: "r", key: Buffer.from("k"), rangeEnd: Buffer.of() } },
    { authUserRevokeRole: { name: "u", role: "r" } },
    { authRoleDelete: { role: "r" } },
    { authRoleDelete: { role: "s" } },
    { authUserDelete: { name: "u" } },
  ];
  for (const r of removals) assert.equal(await auth(member, r), "ok", Object.keys(r)[0]);
  await answer((reply) => member.proposals.leaseRevoke(1n as LeaseId, reply));
  const { DEACTIVATE: action } = rpcpb.AlarmAction;
  const disarm = { action, memberId: member.id, alarm: rpcpb.AlarmType.NOSPACE };
  await answer((reply) => member.proposals.alarm(disarm, reply));
  assert.deepEqual([usedBytes(member), member.state.alarms.none], [0, true]);
});

test("a caller that may not add a role cannot raise the alarm by trying", async () => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path, { quotaBytes }));
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  for (const r of [addUser("root"), grantRole("root", "root"), { authEnable: {} }]) {
    assert.equal(await auth(member, r), "ok");
  }
  assert.equal(await auth(member, addRole("r".repeat(quotaBytes))), "UserEmpty");
  assert.ok(member.state.alarms.none);
});
