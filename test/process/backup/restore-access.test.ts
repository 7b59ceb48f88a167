// Who can log in to restored data: as the restore Job prepares it, and as the operator does on a
// running seed if the Job's image was too old.

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import type { WantedAccess } from "../../../src/backup/index.ts";
import { Client, isEtcdError } from "../../../src/client/index.ts";
import { createClock } from "../../../src/io/index.ts";
import { AccessDenied, ClientAdmin, type MemberUser } from "../../../src/operator/etcd/index.ts";
import { filesBelow, startJobWith, tempDir } from "./backup-rig.ts";

const retired: MemberUser = { name: "root", password: "retired" };
const present: MemberUser = { name: "root", password: "present" };
const shop: MemberUser = { name: "shop", password: "of the shop" };
const signal = AbortSignal.timeout(600_000);
const dir = await tempDir();
const directory = `--directory=${join(dir.path, "backups")}`;
/** The keys of a backup without users, and of one with authentication on. */
const keys = { open: "", locked: "" };

const loginOf = (user: MemberUser | undefined) =>
  user ? { BACKUP_USER: user.name, BACKUP_PASSWORD: user.password } : {};

before(async () => {
  await using member = (await createMembers(quoin, join(dir.path, "source"), 1))[0] as Member;
  member.start();
  await member.ready();
  const save = async (user?: MemberUser): Promise<string> => {
    const flags = [
      `--endpoints=${member.endpoint}`,
      "--cluster=a/b",
      "--lineage=x",
      "--backup=a/b",
    ];
    const job = await startJobWith(loginOf(user), "save", directory, ...flags).ended;
    assert.ok(job.report?.manifest, job.log);
    return job.report.manifest.key;
  };
  using client = member.client();
  await client.kv.put("key", "value");
  keys.open = await save();
  for (const { name, password } of [retired, shop]) await client.auth.userAdd(name, password);
  await client.auth.userAdd("no-password", "", { noPassword: true });
  await client.auth.roleAdd("zebra");
  await client.auth.userGrantRole("no-password", "zebra");
  await client.auth.userGrantRole(retired.name, "root");
  await client.auth.enable();
  keys.locked = await save(retired);
});
after(() => dir[Symbol.asyncDispose]());

let restores = 0;

async function restoreJob(key: string, access?: WantedAccess, user?: MemberUser) {
  const member = (await createMembers(quoin, join(dir.path, `seed-${restores++}`), 1))[0] as Member;
  const env = { ...loginOf(user), ...(access && { BACKUP_ACCESS: JSON.stringify(access) }) };
  const job = await startJobWith(
    env,
    ...["restore", directory, `--key=${key}`, `--data-dir=${member.dataDir}`, "--name=m1"],
    ...[`--initial-cluster=m1=${member.peerUrl}`, "--initial-cluster-token=new"],
    `--initial-advertise-peer-urls=${member.peerUrl}`,
  ).ended;
  return { member, job };
}

/** A running seed, and the operator's client for it. */
async function seedOf(key: string, access: WantedAccess | undefined, user: MemberUser | undefined) {
  const { member, job } = await restoreJob(key, access, user);
  assert.equal(job.code, 0, job.log);
  const stack = new AsyncDisposableStack();
  stack.use(member).start();
  const admin = stack.adopt(new ClientAdmin(createClock()), (a) => a.close());
  admin.secure(member.endpoint, undefined, user);
  const { endpoint } = member;
  const as = (who?: MemberUser): Client =>
    stack.use(
      new Client({ endpoints: [endpoint], requestTimeoutMs: 60_000, ...(who && { user: who }) }),
    );
  await until("the seed to serve", async () => (await fetch(`${endpoint}/readyz`)).ok);
  return { endpoint, admin, as, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

const refusedAs = (code: "AuthFailed" | "UserEmpty") => (error: unknown) =>
  isEtcdError(error, code);

test("the present password replaces the one in the backup, and other users keep theirs", async () => {
  const wanted = { rootUsers: ["operator"], enable: false };
  await using seed = await seedOf(keys.locked, wanted, present);
  assert.deepEqual(await seed.admin.seedAccess(seed.endpoint, wanted, signal), {
    isPrepared: true,
    others: ["no-password", "shop"],
  });
  assert.deepEqual((await seed.as(present).auth.userGet("operator")).roles, ["root"]);
  await seed.as(shop).auth.userGet(shop.name);
  await assert.rejects(seed.as(retired).kv.get("key"), refusedAs("AuthFailed"));
  await assert.rejects(seed.as().kv.get("key"), refusedAs("UserEmpty"));
});

test("a user that had no password gets one, and keeps its roles", async () => {
  const user = { name: "no-password", password: "now it has one" };
  await using seed = await seedOf(keys.locked, { rootUsers: [], enable: false }, user);
  assert.deepEqual((await seed.as(user).auth.userGet(user.name)).roles, ["root", "zebra"]);
});

test("a backup from before authentication is never served without it", async () => {
  const user = { name: "operator", password: "secret" };
  await using seed = await seedOf(keys.open, { rootUsers: [], enable: true }, user);
  await assert.rejects(seed.as().kv.get("key"), refusedAs("UserEmpty"));
  const root = seed.as({ name: "root", password: "anything" });
  await assert.rejects(root.kv.get("key"), refusedAs("AuthFailed"));
  assert.equal((await seed.as(user).kv.get("key")).count, 1);
  await seed.as(user).auth.userChangePassword(present.name, present.password);
  assert.equal((await seed.as(present).kv.get("key")).count, 1);
});

test("data that needs no authentication gets no users", async () => {
  await using seed = await seedOf(keys.open, { rootUsers: ["root"], enable: false }, present);
  assert.deepEqual((await seed.as().auth.userList()).users, []);
});

test("a restore that nobody could log in to leaves nothing behind", async () => {
  const { member, job } = await restoreJob(keys.locked, { rootUsers: [], enable: false });
  assert.deepEqual([job.code, job.report?.reason], [3, "InvalidConfig"]);
  assert.match(job.report?.message ?? "", /has authentication on.*spec\.auth\.secretRef/);
  assert.deepEqual(filesBelow(member.dataDir), []);
});

test("the operator turns authentication on if the Job has not", async () => {
  const wanted = { rootUsers: ["operator"], enable: true };
  await using seed = await seedOf(keys.open, undefined, present);
  const { admin, endpoint } = seed;
  assert.equal((await admin.seedAccess(endpoint, wanted, signal)).isPrepared, false);
  await admin.prepareAccess(endpoint, { ...wanted, deletedUsers: [] }, signal);
  assert.deepEqual(await admin.seedAccess(endpoint, wanted, signal), {
    isPrepared: true,
    others: [],
  });
  await assert.rejects(seed.as().kv.get("key"), refusedAs("UserEmpty"));
});

test("the operator deletes a user again on the seed, and may repeat that", async () => {
  const wanted = { rootUsers: [], enable: true, deletedUsers: [shop.name] };
  await using seed = await seedOf(keys.locked, wanted, present);
  const { admin, endpoint } = seed;
  await admin.prepareAccess(endpoint, wanted, signal);
  await admin.prepareAccess(endpoint, wanted, signal);
  assert.deepEqual((await admin.seedAccess(endpoint, wanted, signal)).others, ["no-password"]);
  await assert.rejects(seed.as(shop).kv.get("key"), refusedAs("AuthFailed"));
});

test("without BACKUP_ACCESS the passwords of the backup stay", async () => {
  await using seed = await seedOf(keys.locked, undefined, present);
  const wanted = { rootUsers: [], enable: true };
  await assert.rejects(seed.admin.seedAccess(seed.endpoint, wanted, signal), AccessDenied);
  assert.equal((await seed.as(retired).kv.get("key")).count, 1);
});
