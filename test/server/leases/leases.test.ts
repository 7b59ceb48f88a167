import assert from "node:assert/strict";
import { test } from "node:test";
import { Lessor } from "../../../src/core/lease/index.ts";
import type { LeaseId, MemberId } from "../../../src/core/types.ts";
import type { Clock } from "../../../src/ports/index.ts";
import { EtcdError } from "../../../src/proto/index.ts";
import type { StateMachine } from "../../../src/server/apply/state-machine.ts";
import { Leases } from "../../../src/server/leases/leases.ts";
import type { Pending } from "../../../src/server/requests.ts";

const id = 7n as LeaseId;
const self = 1n as MemberId;

const leaseOf = ({ request }: Pending): LeaseId => request.leaseRevoke?.id as LeaseId;

/** A leader's leases, on a clock that the test advances. */
function world() {
  let now = 0;
  let timers: { readonly at: number; readonly f: () => void }[] = [];
  const clock: Clock = {
    nowMs: () => now,
    wallMs: () => now,
    soon: (f) => f(),
    after: (ms, f) => {
      const timer = { at: now + ms, f };
      timers.push(timer);
      return () => {
        timers = timers.filter((t) => t !== timer);
      };
    },
  };
  const lessor = new Lessor({
    minTtlSeconds: 1,
    random: () => 1n,
    checkpointIntervalSeconds: 10,
  });
  const w = {
    leader: self,
    lessor,
    revoked: [] as LeaseId[],
    waiting: new Set<LeaseId>(),
    ends: new Map<LeaseId, () => void>(),
    /** Applies the revocations that wait, and returns their number. */
    applyRevocations(): number {
      const waiting = [...w.waiting];
      for (const lease of waiting) {
        w.waiting.delete(lease);
        lessor.revoke(lease);
        w.ends.get(lease)?.();
      }
      return waiting.length;
    },
    takenBack: [] as LeaseId[],
    checkpoints: [] as (readonly [lease: LeaseId, remainingTtl: number])[],
    checkpointReplies: [] as ((error: EtcdError | undefined) => void)[],
    confirms: [] as ((error: EtcdError | undefined) => void)[],
    applied: [] as ((error: EtcdError | undefined) => void)[],
    /** Advances time. Without `ticking`, it simulates a paused process. */
    pass(ms: number, ticking = true): void {
      const end = now + ms;
      if (!ticking) now = end;
      for (;;) {
        const next = timers.sort((a, b) => a.at - b.at)[0];
        if (next === undefined || next.at > end) break;
        timers.shift();
        now = Math.max(now, next.at);
        if (ticking) leases.ticked();
        next.f();
      }
      now = end;
    },
    leases: undefined as unknown as Leases,
  };
  const leases = new Leases({
    state: { lessor, keysOfTurn: 5 } as unknown as StateMachine,
    clock,
    self,
    leader: () => w.leader,
    askPeer: () => Promise.reject(new Error("nobody there")),
    heartbeatMs: 250,
    electionMs: 1000,
    timeoutMs: 2000,
    revoke: (lease, ended) => {
      w.ends.set(lease, ended);
      w.revoked.push(lease);
      w.waiting.add(lease);
      return { request: { leaseRevoke: { id: lease } } } as Pending;
    },
    isWaiting: (revocation) => w.waiting.has(leaseOf(revocation)),
    takeBack: (list) => w.takenBack.push(...list.map(leaseOf)),
    checkpoint: (list, reply) => {
      for (const c of list) w.checkpoints.push([c.id, c.remainingTtl]);
      w.checkpointReplies.push(reply);
      return { request: { leaseRevoke: { id: list[0]?.id } } } as Pending;
    },
    confirmLeadership: (reply) => w.confirms.push(reply),
    waitApplied: (reply) => w.applied.push(reply),
  });
  w.leases = leases;
  lessor.grant(id, 5, 0);
  leases.promote();
  leases.start();
  return w;
}

test("a leader that ticks revokes what has expired, without asking", () => {
  const w = world();
  w.pass(5900);
  assert.deepEqual([w.revoked, w.confirms.length], [[], 0]);
  w.pass(700);
  assert.deepEqual([w.revoked, w.confirms.length], [[id], 0]);
});

test("leases with many keys are revoked in groups, each after the one before is applied", () => {
  const w = world();
  for (let lease = 10n; lease < 17n; lease++) {
    w.lessor.grant(lease as LeaseId, 2, 0);
    for (let key = 0; key < 4; key++) w.lessor.attach(lease as LeaseId, `${lease}/${key}`);
  }
  w.pass(4000);
  assert.deepEqual(Array.from({ length: 4 }, w.applyRevocations), [3, 3, 1, 0]);
});

test("at most 500 leases are revoked in half a second", () => {
  const w = world();
  for (let lease = 10n; lease < 610n; lease++) w.lessor.grant(lease as LeaseId, 2, 0);
  w.pass(2000);
  assert.deepEqual([w.applyRevocations(), w.applyRevocations()], [500, 0]);
  w.pass(500);
  assert.equal(w.applyRevocations(), 100);
});

test("a leader that stood still asks before it revokes, also when a tick comes first", () => {
  const w = world();
  w.pass(1000);
  const before = w.leases;
  w.pass(20_000, false);
  before.ticked();
  w.pass(500);
  assert.deepEqual(w.revoked, []);
  assert.equal(w.confirms.length, 1);
  w.confirms[0]?.(undefined);
  assert.deepEqual(w.revoked, [id]);
});

test("one that leads no more when the answer comes revokes and renews nothing", () => {
  const w = world();
  w.pass(20_000, false);
  const answers: unknown[] = [];
  w.leases.renewHere(id, (error, ttl) => answers.push(error?.code ?? ttl));
  assert.ok(w.confirms.length > 0);
  w.leader = 2n as MemberId;
  for (const confirm of w.confirms) confirm(undefined);
  assert.deepEqual([w.revoked, answers], [[], ["LeaderChanged"]]);
});

test("a leader remembers in the log what long leases have left, and forgets it at a renewal", () => {
  const w = world();
  const long = 8n as LeaseId;
  w.lessor.grant(long, 30, 0);
  w.pass(10_500);
  assert.deepEqual(w.checkpoints, [[long, 20]]);
  w.lessor.checkpoint(long, 20, 10_500);
  w.leases.renewHere(long, () => undefined);
  assert.deepEqual(w.checkpoints.at(-1), [long, 0]);
  w.lessor.checkpoint(long, 20, 10_500);
  w.leases.demote();
  w.leases.promote();
  assert.equal(w.lessor.timeToLive(long, false, 10_500).ttl, 21, "and not thirty again");
});

for (const state of ["applied", "proposed"]) {
  test(`a renewal is answered only after it has cleared a checkpoint that is ${state}`, () => {
    const w = world();
    const long = 8n as LeaseId;
    w.lessor.grant(long, 30, 0);
    w.pass(10_500);
    if (state === "applied") w.lessor.checkpoint(long, 20, 10_500);
    assert.equal(w.leases.renewNow(long), undefined);
    const answers: unknown[] = [];
    w.leases.keepAlive(long, (error, ttl) => answers.push(error ?? ttl));
    w.checkpointReplies.at(-1)?.(new EtcdError("Timeout"));
    w.pass(100);
    assert.deepEqual(
      w.checkpoints.map(([, ttl]) => ttl),
      [20, 0, 0],
    );
    assert.deepEqual(answers, []);
    w.checkpointReplies.at(-1)?.(undefined);
    assert.deepEqual(answers, [30]);
  });
}

test("demote() takes checkpoints back that are still queued", () => {
  const w = world();
  const long = 8n as LeaseId;
  w.lessor.grant(long, 30, 0);
  w.pass(10_500);
  w.leases.demote();
  assert.ok(w.takenBack.includes(long));
});

test("demote() takes revocations back that are still queued", () => {
  const w = world();
  w.pass(6500);
  assert.deepEqual(w.revoked, [id]);
  w.leases.demote();
  assert.deepEqual(w.takenBack, [id]);
});

test("demote() takes back all that wait, also those of long ago, and none that are done", () => {
  const w = world();
  const ids = Array.from({ length: 5000 }, (_, i) => BigInt(100 + i) as LeaseId);
  for (const lease of ids) w.lessor.grant(lease, 5, 0);
  w.pass(5900);
  assert.equal(w.applyRevocations(), 500);
  w.pass(1500);
  assert.equal(w.revoked.length, 1000, "the third group waits for the second");
  w.leases.demote();
  assert.deepEqual(w.takenBack, w.revoked.slice(500));
});

test("keepAlive() of a lease not known yet waits for what is committed to be applied", () => {
  const w = world();
  const answers: unknown[] = [];
  w.leases.keepAlive(9n as LeaseId, (error, ttl) => answers.push(error?.code ?? ttl));
  assert.deepEqual(answers, []);
  w.lessor.grant(9n as LeaseId, 30, 0);
  for (const reply of w.applied) reply(undefined);
  assert.deepEqual(answers, [30]);
});

test("keepAlive() gives up in the end where no leader comes", () => {
  const w = world();
  w.leader = 0n as MemberId;
  const answers: unknown[] = [];
  w.leases.keepAlive(id, (error, ttl) => answers.push(error?.code ?? ttl));
  w.pass(1900);
  assert.deepEqual(answers, []);
  w.pass(200);
  assert.deepEqual(answers, ["NoLeader"]);
});
