// Lock and Campaign calls that fail, and their retries, on simulated members.

import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { apiMethods } from "../../src/api/index.ts";
import { LocalClient } from "../../src/api/local/index.ts";
import type { LeaseId } from "../../src/core/types.ts";
import { v3electionpb, v3lockpb } from "../../src/proto/index.ts";
import { silent } from "../server/rig.ts";
import { Story } from "./l2/story.ts";
import { SimClock } from "./ports/clock.ts";

const name = Buffer.from("n");
const leases = [1n, 2n, 3n] as LeaseId[];
const [first, second] = leases as [LeaseId, LeaseId];
type Kind = "Lock" | "Campaign";

interface Call {
  /** "ok", or the text of the failure. Undefined while the call runs. */
  outcome?: string;
  answer?: Uint8Array | undefined;
  readonly cancel: () => void;
}

class LineStory extends Story {
  readonly #clients = new Map<number, LocalClient>();

  static async of(seed = "0"): Promise<LineStory> {
    const story = await new LineStory(`line/${seed}`, { voters: 3 }).begin();
    const { world, list } = story.w;
    for (const { slot, actor } of list) {
      const clock = new SimClock(world, actor);
      const context = { clock, random: world.random, logger: silent, watchProgressMs: 600_000 };
      story.#clients.set(
        slot,
        new LocalClient(apiMethods({ ...context, member: story.member(slot) }), clock),
      );
    }
    for (const id of leases)
      await story.call((reply) => story.member(1).proposals.leaseGrant(id, 9000, reply));
    return story;
  }

  send(slot: number, path: string, request: Uint8Array): Call {
    const peer = { address: "10.0.0.1:1", socket: new Socket() };
    const metadata = { get: () => undefined, getAll: () => [] };
    const origin = { peer, metadata, authority: "", deadlineMs: Infinity };
    const client = this.#clients.get(slot) as LocalClient;
    const call: Call = {
      cancel: client.unary(path, request, origin, (failure, answer) => {
        call.outcome = failure?.message ?? "ok";
        call.answer = answer && Buffer.concat(answer);
      }),
    };
    return call;
  }

  contend(kind: Kind, slot: number, lease: LeaseId): Call {
    if (kind === "Lock")
      return this.send(slot, "/v3lockpb.Lock/Lock", v3lockpb.encodeLockRequest({ name, lease }));
    const request = v3electionpb.encodeCampaignRequest({ name, lease, value: name });
    return this.send(slot, "/v3electionpb.Election/Campaign", request);
  }

  async outcomeOf(call: Call): Promise<string | undefined> {
    await this.within(30_000, () => call.outcome !== undefined);
    return call.outcome;
  }

  /** The first lease wins, and the second one waits at the second member. */
  async waiter(kind: Kind): Promise<Call> {
    await this.outcomeOf(this.contend(kind, 1, first));
    const call = this.contend(kind, 2, second);
    await this.pass(500);
    assert.deepEqual([call.outcome, this.hasKey(second)], [undefined, true]);
    return call;
  }

  async unlock(lease: LeaseId): Promise<void> {
    const request = v3lockpb.encodeUnlockRequest({ key: Buffer.from(`n/${lease}`) });
    await this.outcomeOf(this.send(1, "/v3lockpb.Lock/Unlock", request));
  }

  /** By the member that has applied the most. */
  hasKey(lease: LeaseId): boolean {
    const [newest] = [1, 2, 3]
      .map((slot) => this.member(slot))
      .sort((a, b) => b.kv.revision - a.kv.revision);
    return newest?.kv.lookUp(`n/${lease}`) !== undefined;
  }
}

for (const kind of ["Lock", "Campaign"] as const) {
  test(`a ${kind} that a sick member sends away leaves no key`, async () => {
    using story = await LineStory.of();
    const waiter = await story.waiter(kind);
    story.host(2).disk.hang();
    await story.lead(3);
    assert.match(`${await story.outcomeOf(waiter)}`, /stepped aside/);
    assert.deepEqual([story.hasKey(first), story.hasKey(second)], [true, false]);
  });

  for (const isRetried of [false, true]) {
    test(`the late withdrawal of a ${kind} ${isRetried ? "spares a key that a retry has won" : "removes its key"}`, async () => {
      using story = await LineStory.of();
      const waiter = await story.waiter(kind);
      story.w.isolate(story.host(2));
      waiter.cancel();
      await story.unlock(first);
      if (isRetried) assert.equal(await story.outcomeOf(story.contend(kind, 3, second)), "ok");
      await story.pass(10_000);
      story.w.network.heal();
      await story.pass(10_000);
      assert.equal(story.hasKey(second), isRetried);
    });
  }

  test(`a ${kind} does not win without its key`, async () => {
    using story = await LineStory.of();
    const waiter = await story.waiter(kind);
    await story.unlock(second);
    await story.unlock(first);
    assert.match(`${await story.outcomeOf(waiter)}`, /session is expired|not leader/);
  });

  test(`a repeated ${kind} of a winner that never waited writes nothing`, async () => {
    using story = await LineStory.of();
    await story.waiter(kind);
    const { revision } = story.member(1).kv;
    assert.equal(await story.outcomeOf(story.contend(kind, 1, first)), "ok");
    assert.equal(story.member(1).kv.revision, revision);
  });
}

for (const seed of [1, 2, 3].map((i) => `${process.env["FUZZ_SEED"] ?? 0}/${i}`)) {
  test(`one candidate leads at a time, and has its key until it resigns (seed ${seed})`, async () => {
    using story = await LineStory.of(seed);
    const random = story.w.world.random.fork("candidates");
    const slot = (): number => 1 + random.below(3);
    const candidates = leases.map((lease) => ({ lease, calls: [] as Call[] }));
    const winOf = (calls: readonly Call[]) => calls.find(({ outcome }) => outcome === "ok");
    for (let step = 0, terms = 0; terms < 12; step++) {
      assert.ok(step < 10_000, "the election has stopped");
      const { lease, calls } = random.pick(candidates);
      const win = winOf(calls);
      if (win === undefined) {
        if (calls.length < 2) calls.push(story.contend("Campaign", slot(), lease));
        else calls.splice(random.below(2), 1)[0]?.cancel();
      } else {
        for (const call of calls) call.cancel();
        if (random.chance(15)) {
          const request = v3electionpb.encodeResignRequest(
            v3electionpb.decodeCampaignResponse(win.answer as Uint8Array),
          );
          const resign = () =>
            story.outcomeOf(story.send(1, "/v3electionpb.Election/Resign", request));
          while ((await resign()) !== "ok") await story.pass(100);
          calls.length = 0;
          terms++;
        }
      }
      if (random.chance(15)) {
        story.w.network.heal();
        story.w.isolate(story.host(2 + random.below(2)));
      }
      await story.pass(random.pick([0, 1, 5, 600]));
      const leaders = candidates.filter((it) => winOf(it.calls) !== undefined);
      assert.ok(
        leaders.length <= 1 && leaders.every((it) => story.hasKey(it.lease)),
        `step ${step}`,
      );
    }
  });
}

test("beside etcd, a withdrawal is not repeated, because a retry may have won there", async () => {
  using story = await LineStory.of();
  story.likeEtcd.add(3);
  const waiter = await story.waiter("Lock");
  story.w.isolate(story.host(2));
  waiter.cancel();
  await story.pass(10_000);
  story.w.network.heal();
  await story.pass(20_000);
  assert.ok(story.hasKey(second));
});
