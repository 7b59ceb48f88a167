// Plays one script of membership changes on real members, and on the two fakes that stand in for them
// in the stories and in the tests with an API server. All must give the same answers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeEtcd } from "../../../rigs/kube/kubelet.ts";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { createClock } from "../../../src/io/index.ts";
import type { Step } from "../../../src/operator/cluster/plan/index.ts";
import { ClientAdmin, type EtcdAdmin } from "../../../src/operator/etcd/index.ts";
import type { Pod } from "../../../src/operator/types/index.ts";
import { run } from "../../operator/story.ts";
import { Refused, World } from "../../operator/world.ts";
import { tempDir } from "../backup/backup-rig.ts";

/** A cluster of one member, which a second one can join. Members are known by their number. */
interface Members {
  /** Whether the change was accepted. */
  change(kind: "add" | "promote" | "remove" | "lead", member: number): Promise<boolean>;
  setRunning(isRunning: boolean): Promise<void>;
  /** Such as "voter learner". Undefined without a quorum. */
  roles(): Promise<string | undefined>;
  /** Whether the second member's status names a leader. Undefined if it has none. */
  follows(): Promise<boolean | undefined>;
}

async function play(m: Members): Promise<void> {
  assert.equal(await m.change("add", 1), true);
  assert.equal(await m.change("add", 1), true, "a repeated step");
  assert.equal(await m.change("add", 2), false, "a second learner");
  assert.equal(await m.change("promote", 1), false, "a learner that has not started");
  assert.equal(await m.change("promote", 2), false, "no member");
  assert.equal(await m.change("remove", 2), true, "a member that is gone already");
  assert.deepEqual([await m.roles(), await m.follows()], ["voter learner", undefined]);
  await m.setRunning(true);
  await until("the learner's status", () => m.follows());
  assert.equal(await m.change("lead", 1), false, "a learner cannot lead");
  await until("the promotion", () => m.change("promote", 1));
  assert.equal(await m.change("promote", 1), true, "a repeated step");
  assert.equal(await m.roles(), "voter voter");
  await m.setRunning(false);
  assert.equal(await m.roles(), undefined);
  assert.equal(await m.change("remove", 1), false, "no quorum");
}

const rolesOf = (members: readonly { learner: boolean }[]): string =>
  members
    .map((m) => (m.learner ? "learner" : "voter"))
    .sort()
    .reverse()
    .join(" ");

function throughAdmin(
  admin: EtcdAdmin,
  endpoints: readonly string[],
  peerUrls: readonly string[],
  setRunning: Members["setRunning"],
): Members {
  const [first = "", second = ""] = endpoints;
  const signal = AbortSignal.timeout(600_000);
  const ids = new Map<string | undefined, string>();
  const list = async () => {
    const { members } = await admin.memberList(first, signal);
    for (const m of members) ids.set(m.peerUrls[0], m.id);
    return members;
  };
  return {
    setRunning,
    async change(kind, member) {
      await list().catch(() => undefined);
      const id = ids.get(peerUrls[member]) ?? "abc";
      const changes = {
        add: () => admin.memberAddLearner(first, peerUrls[member] ?? "", signal),
        promote: () => admin.memberPromote(first, id, signal),
        remove: () => admin.memberRemove(first, id, signal),
        lead: () => admin.moveLeader(first, id, signal).then(() => "done"),
      };
      return (await changes[kind]().catch(() => "refused")) === "done";
    },
    roles: () => list().then(rolesOf, () => undefined),
    follows: () =>
      admin.status(second, signal).then(
        (s) => s.leader !== undefined,
        () => undefined,
      ),
  };
}

for (const user of [undefined, { name: "root", password: "secret" }]) {
  test(`real members ${user ? "with" : "without"} a password`, async () => {
    await using dir = await tempDir();
    const members = await createMembers(quoin, dir.path, 3);
    const [first, second] = members as [Member, Member];
    await using stack = new AsyncDisposableStack();
    const alone = `--initial-cluster=m1=${first.peerUrl}`;
    stack.use(first).start({ flags: [alone, "--quoin-quick-learners"] });
    await first.ready();
    if (user) {
      using client = first.client();
      await client.auth.userAdd(user.name, user.password);
      await client.auth.userGrantRole(user.name, "root");
      await client.auth.enable();
    }
    const admin = stack.adopt(new ClientAdmin(createClock()), (a) => a.close());
    for (const { endpoint } of members) admin.secure(endpoint, undefined, user);
    const flags = [`${alone},m2=${second.peerUrl}`, "--initial-cluster-state=existing"];
    const setRunning = async (isRunning: boolean) =>
      isRunning ? stack.use(second).start({ flags }) : second.stop("SIGKILL");
    await play(
      throughAdmin(
        admin,
        members.map((m) => m.endpoint),
        members.map((m) => m.peerUrl),
        setRunning,
      ),
    );
  });
}

test("the fake of the tests with an API server", async () => {
  const fake = new FakeEtcd();
  const urls = ["http://m1", "http://m2", "http://m3"];
  const pod = (name: string) => {
    const args = ["--initial-cluster-token=t", `--initial-advertise-peer-urls=http://${name}`];
    return {
      metadata: { labels: { "quoin.dev/member": name } },
      spec: { containers: [{ args }] },
    } as unknown as Pod;
  };
  fake.init(pod("m1"));
  fake.start(pod("m1"));
  await play(
    throughAdmin(
      fake,
      urls,
      urls,
      async (isRunning) => void (isRunning ? fake.start(pod("m2")) : fake.stop("m2")),
    ),
  );
});

test("the fake of the stories", async () => {
  const world = new World("a", { replicas: 1, storage: { size: "1Gi" } });
  run(world);
  const urlOf = (member: number): string => `http://m${member}-0.a-peer.ns.svc:2380`;
  await play({
    async change(kind, member) {
      const peerUrl = urlOf(member);
      const id = world.peers.find((p) => p.peerUrl === peerUrl)?.id ?? "abc";
      const kinds = {
        add: "memberAdd",
        promote: "memberPromote",
        remove: "memberRemove",
        lead: "moveLeader",
      };
      try {
        world.act({ kind: kinds[kind], id, peerUrl } as Step, undefined);
        return true;
      } catch (error) {
        if (error instanceof Refused) return false;
        throw error;
      }
    },
    async setRunning(running) {
      world.pods.set("m1", {
        uid: "p",
        digest: "",
        running,
        deleting: false,
        restarts: 0,
        justCreatedOrDeleted: false,
      });
      world.elect();
    },
    async roles() {
      const { live } = world.observe();
      return live && rolesOf(live.peers);
    },
    async follows() {
      const { probe } = world.observe().members.find((m) => m.name === "m1") ?? {};
      return probe && probe.leader !== undefined;
    },
  });
});

test("the operator closes a real member, and tells that from an alarm", async () => {
  await using dir = await tempDir();
  await using member = (await createMembers(quoin, dir.path, 1))[0] as Member;
  member.start();
  await member.ready();
  using stack = new DisposableStack();
  const admin = stack.adopt(new ClientAdmin(createClock()), (it) => it.close());
  const { endpoint } = member;
  const { signal } = new AbortController();
  const open = await admin.handover(endpoint, signal);
  assert.equal(open.phase, "None");
  assert.equal(await admin.closeCluster(endpoint, "x", open.index + 1, signal), "notYet");
  assert.equal(await admin.closeCluster(endpoint, "x", open.index, signal), "done");
  const { phase, id, standby, revision } = await admin.handover(endpoint, signal);
  assert.deepEqual([phase, id, standby, revision], ["Closed", "x", "", 1]);
  const { closed, alarms } = await admin.status(endpoint, signal);
  assert.deepEqual([closed, alarms], [true, []]);
  assert.equal((await admin.memberList(endpoint, signal)).members.length, 1);
  await assert.rejects(admin.raiseRevision(endpoint, 500, signal), /closed for handover x/);
});

test("the operator raises a real member's revision, also after an interrupted attempt", async () => {
  await using dir = await tempDir();
  await using member = (await createMembers(quoin, dir.path, 1))[0] as Member;
  member.start();
  await member.ready();
  using stack = new DisposableStack();
  const admin = stack.adopt(new ClientAdmin(createClock()), (it) => it.close());
  const { endpoint } = member;
  const { signal } = new AbortController();
  assert.equal(await admin.closeCluster(endpoint, "first-revision", 0, signal), "done");
  for (const revision of [500, 900, 900, 700])
    assert.equal(await admin.raiseRevision(endpoint, revision, signal), "done");
  using client = member.client();
  assert.equal((await client.kv.put("k", "")).header?.revision, 901);
});
