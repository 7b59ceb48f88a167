// Closes and reopens a simulated cluster under load and faults. Time is virtual.

import assert from "node:assert/strict";
import { test } from "node:test";
import { seededRandom } from "../../rigs/random.ts";
import type { LeaseId } from "../../src/core/types.ts";
import { fromLatin1 } from "../../src/lib/bytes/bytes.ts";
import { type EtcdError, quoinpb, rpcpb } from "../../src/proto/index.ts";
import type { Member, Reply } from "../../src/server/index.ts";
import { V2Scene } from "./l2/v2-scene.ts";

const { PREPARED, CLOSED, REOPENED } = quoinpb.HandoverPhase;
const lease = 7n as LeaseId;
const ttl = 20;
const expiring = {
  action: "set",
  path: "/keys/expiring",
  value: fromLatin1("v"),
  ttlMs: 5000,
} as const;

const requestOf = (member: Member, phase: quoinpb.HandoverPhase, revisionBump = 0) => ({
  set: quoinpb.newHandover({ phase, id: "h" }),
  after: member.state.handover.index,
  revisionBump,
});

const set = (scene: V2Scene, phase: quoinpb.HandoverPhase, bump = 0): Promise<quoinpb.Handover> =>
  scene.call((reply) =>
    scene.leader.handovers.request(requestOf(scene.leader, phase, bump), reply),
  );

async function errorOf(scene: V2Scene, request: (reply: Reply<never>) => void) {
  const errors: (EtcdError | undefined)[] = [];
  request((error) => errors.push(error));
  await scene.until(() => errors.length > 0);
  return errors[0];
}

async function assertAgreed(scene: V2Scene): Promise<void> {
  const members = scene.w.list.map((host) => host.member as Member);
  await scene.until(() => members.every((m) => m.appliedIndex === scene.leader.commitIndex));
  const states: unknown[] = [];
  for (const member of members) {
    const { handover } = member.state;
    void member.reads.hashKv(0).then((hash) => states.push({ ...hash, handover }));
  }
  await scene.until(() => states.length === members.length);
  for (const state of states) assert.deepEqual(state, states[0]);
}

for (let seed = 1; seed <= 6; seed++) {
  test(`a closed cluster acknowledges no write and expires nothing, seed ${seed}`, async () => {
    const random = seededRandom(seed);
    const options = { snapshotCount: 5, snapshotCatchupEntries: 1, recentLogBytes: 1 };
    const scene = await new V2Scene(3, options).ready();
    const { w } = scene;
    const acknowledged: number[] = [];
    const write = (): void => {
      const put = rpcpb.newPutRequest({ key: fromLatin1(`k${random.below(9)}`), lease });
      for (const { member } of w.serving) {
        member?.proposals.put(put, rpcpb.encodePutRequest(put), (_, result) => {
          if (result !== undefined) acknowledged.push(result.revision);
        });
      }
    };
    await scene.call((reply) => scene.leader.proposals.leaseGrant(lease, ttl, reply));
    const checkpoints = [{ id: lease, remainingTtl: 3 }];
    await scene.call((reply) => scene.leader.proposals.leaseCheckpoint(checkpoints, reply));
    assert.deepEqual(await scene.write(scene.follower, expiring), ["ok"]);

    let isClosed = false;
    scene.leader.handovers.request(requestOf(scene.leader, CLOSED), (error) => {
      assert.ifError(error);
      isClosed = true;
    });
    while (!isClosed) {
      write();
      await scene.advance(1 + random.below(3));
    }
    const closed = scene.leader.state.handover;
    for (let round = 0; round < 6; round++) {
      const host = w.list[random.below(3)]!;
      const isCrash = random.below(2) === 0;
      if (isCrash) host.crash();
      else w.isolate(host);
      for (let i = 0; i < 10; i++) {
        write();
        // These entries are still taken, so the member may need a snapshot afterwards.
        w.leader()?.member?.proposals.alarm(rpcpb.newAlarmRequest(), () => undefined);
        await scene.advance(500);
      }
      w.network.heal();
      if (!host.running) host.start();
      await scene.ready();
    }
    await assertAgreed(scene);
    assert.ok(w.witness.said.has("applied snapshot"), "the record has come in a snapshot");
    assert.equal(scene.leader.kv.revision, closed.revision);
    assert.ok(acknowledged.length > 0 && Math.max(...acknowledged) <= closed.revision);
    assert.match((await scene.write(scene.follower, expiring))[0]!, /is closed/);

    const bump = seed % 2 === 0 ? 1000 : 0;
    const missing = scene.hostOf(scene.follower);
    missing.crash();
    assert.equal((await set(scene, REOPENED, bump)).revision, closed.revision + bump);
    await scene.advance((ttl - 1) * 1000);
    assert.ok(scene.leader.state.lessor.has(lease), "the lease has its full TTL");
    assert.deepEqual(await scene.paths(), [], "v2's TTLs go by the wall clock");
    await scene.until(() => !scene.leader.state.lessor.has(lease));
    for (let i = 0; i < 20; i++) await scene.putRow("later", "v");
    missing.start();
    await scene.ready();
    await assertAgreed(scene);
    assert.equal(scene.leader.kv.compactRevision, bump > 0 ? closed.revision + bump : -1);
  });
}

test("a read that waits while the cluster closes is refused", async () => {
  const scene = await new V2Scene(3).ready();
  const { follower } = scene;
  const errors: unknown[] = [];
  const handover = requestOf(scene.leader, CLOSED);
  scene.isolate(follower);
  await scene.call((reply) =>
    scene.leader.proposals.propose(rpcpb.newInternalRaftRequest({ handover }), reply),
  );
  follower.reads.range(rpcpb.newRangeRequest({ key: fromLatin1("k") }), (e) =>
    errors.push(e?.code),
  );
  const read = { path: "/keys", recursive: false, quorum: true };
  follower.v2.get(read, (result) => errors.push(result.kind === "error" && result.cause));
  scene.w.network.heal();
  await scene.until(() => errors.length === 2);
  assert.deepEqual(errors, ["Closed", "etcdserver: the cluster is closed for a handover"]);
});

test("a member that is older or does not answer prevents the close", async () => {
  const scene = await new V2Scene(3).ready();
  const { leader, follower } = scene;
  const close = () =>
    errorOf(scene, (r) => leader.handovers.request(requestOf(leader, CLOSED), r as Reply<unknown>));
  const { name } = follower.options;
  scene.older.add(name);
  const host = scene.hostOf(follower);
  host.crash();
  assert.match(`${await close()}`, new RegExp(`member ${name} does not answer`));
  host.start();
  await scene.ready();
  assert.match(`${await close()}`, new RegExp(`member ${name} does not support`));
  assert.equal(leader.state.handover.index, 0);
});

test("of two changes of one state, one takes effect, also on a member that has missed that state", async () => {
  const scene = await new V2Scene(3).ready();
  const prepared = await set(scene, PREPARED);
  const { leader, follower } = scene;
  await scene.until(() => follower.state.handover.index === prepared.index);
  // An older release drops the record when it installs a snapshot.
  follower.state.handover = quoinpb.newHandover();
  const codes: unknown[] = [];
  for (let i = 0; i < 2; i++) {
    leader.handovers.request(requestOf(leader, CLOSED), (error) => codes.push(error?.code));
  }
  await scene.until(() => codes.length === 2);
  assert.deepEqual(codes, [undefined, "HandoverChanged"]);
  await assertAgreed(scene);
});
