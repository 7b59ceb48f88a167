// A cluster that `quoin util init --enable-auth` has formed serves nobody without a login.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import {
  bareEnvironment,
  createMembers,
  lacksHistory,
  type Member,
  type Program,
  quoin,
  released,
} from "../../../rigs/members/member.ts";
import { latestRelease } from "../../../rigs/releases.ts";
import { until } from "../../../rigs/until.ts";
import { Client, isEtcdError } from "../../../src/client/index.ts";
import { tempDir } from "../backup/backup-rig.ts";

const dir = await tempDir();
after(() => dir[Symbol.asyncDispose]());
const user = { name: "operator", password: "secret" };
const login = { INIT_USER: user.name, INIT_PASSWORD: `${user.password}\n` };

let clusters = 0;
const newMembers = (count: number): Promise<Member[]> =>
  createMembers(quoin, join(dir.path, `${clusters++}`), count);

function init(member: Member, flags: string[], env = {}, program: Program = quoin) {
  const [node, entry = ""] = program.command;
  const identity = [
    `--data-dir=${member.dataDir}`,
    `--name=${member.name}`,
    `--initial-cluster=${member.name}=${member.peerUrl}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
  ];
  const options = { env: { ...bareEnvironment(), ...env }, encoding: "utf8" } as const;
  return spawnSync(node, [entry, "util", "init", ...identity, ...flags], options);
}

const clientOf = (member: Member, as?: typeof user): Client =>
  new Client({ endpoints: [member.endpoint], requestTimeoutMs: 60_000, ...(as && { user: as }) });

/** The first answer of each call that a client without a user makes as soon as the port is open. */
async function assertRefusesStrangers(member: Member, withStatus: boolean): Promise<void> {
  await until("the open port", () => fetch(`${member.endpoint}/version`));
  using stranger = clientOf(member);
  const calls: Promise<unknown>[] = [stranger.kv.get("key", { serializable: true })];
  if (withStatus) calls.push(stranger.maintenance.status(member.endpoint));
  const isRefusal = (error: unknown): boolean => isEtcdError(error, "UserEmpty");
  await Promise.all(calls.map((call) => assert.rejects(call, isRefusal)));
}

test("the seed and a member that joins it refuse strangers, also while they apply the first entries", async () => {
  const [first, second] = (await newMembers(2)) as [Member, Member];
  await using seed = first;
  await using joiner = second;
  const flags = ["--enable-auth", "--root-user=a, b"];
  assert.equal(init(seed, flags, login).status, 0);
  assert.equal(init(seed, flags, login).status, 0, "a Job may run twice");
  const slow = { GOFAIL_FAILPOINTS: "beforeApplyOneEntryNormal=7*sleep(300)" };
  const existing = "--initial-cluster-state=existing";
  seed.start({ env: slow, flags: [existing] });
  await assertRefusesStrangers(seed, true);

  using root = clientOf(seed, user);
  await root.kv.put("key", "value");
  assert.deepEqual((await root.auth.userList()).users, ["a, b", "operator", "root"]);
  assert.deepEqual((await root.auth.userGet("a, b")).roles, ["root"]);
  using guess = clientOf(seed, { name: "root", password: user.password });
  await assert.rejects(guess.kv.get("key"), (error) => isEtcdError(error, "AuthFailed"));

  await root.cluster.memberAdd([joiner.peerUrl], { learner: true });
  joiner.start({ env: slow, flags: [existing] });
  await assertRefusesStrangers(joiner, false);

  await seed.stop("SIGKILL");
  seed.start({ flags: [existing] });
  await assertRefusesStrangers(seed, true);
});

test("init forms no cluster that nobody could log in to, and takes no open one for its own", async () => {
  const [member] = (await newMembers(1)) as [Member];
  const two = `--initial-cluster=m1=${member.peerUrl},m2=http://127.0.0.1:1`;
  for (const [flags, env, message] of [
    [["--enable-auth"], {}, /nobody could log in/],
    [["--root-user=a"], {}, /needs --enable-auth/],
    [["--enable-auth"], { INIT_USER: "a" }, /together/],
    [["--enable-auth"], { ...login, INIT_PASSWORD: "é".repeat(37) }, /72 bytes/],
    [["--enable-auth", two], login, /one member/],
  ] as const) {
    assert.match(init(member, [...flags], env).stderr, message);
    assert.equal(existsSync(join(member.dataDir, "member")), false);
  }
  assert.equal(init(member, []).status, 0);
  assert.match(init(member, ["--enable-auth"], login).stderr, /already contains a member/);
});

test("the previous release forms nothing with the flag, and keeps such a cluster closed", {
  skip: lacksHistory(),
}, async () => {
  const program = released(dir.path, latestRelease);
  await using member = (await newMembers(1))[0] as Member;
  // The operator looks for this text.
  assert.match(
    init(member, ["--enable-auth"], login, program).stderr,
    /unknown flag: --enable-auth/,
  );
  assert.equal(existsSync(member.dataDir), false);
  assert.equal(init(member, ["--enable-auth"], login).status, 0);
  member.start({ program });
  await assertRefusesStrangers(member, false);
  using root = clientOf(member, user);
  await root.kv.put("key", "value");
});
