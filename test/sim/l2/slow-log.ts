// A lone client writes at a steady rate while all disks or links are slow. The fair share must not fail it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { rpcpb } from "../../../src/proto/index.ts";
import { Tab } from "../../../src/server/index.ts";
import { Story } from "./story.ts";

export const alone = { where: "a single member", voters: 1, slot: 1 };
export const leader = { where: "the leader", voters: 3, slot: 1 };
export const follower = { where: "a follower", voters: 3, slot: 2 };

const seconds = 20;
const sizes = { maxRequestBytes: 1 << 20, tierBytes: 64 << 20, walSegmentBytes: 64 << 20 };

class Writer {
  readonly errors: string[] = [];
  longestMs = 0;
  pending = 0;
  readonly put: (bytes: number) => void;

  constructor(story: Story, slot: number) {
    const { clients, proposals } = story.member(slot);
    const { world } = story.w;
    const client = clients.create("ann", "10.0.0.1:1");
    this.put = (bytes) => {
      const request = rpcpb.newPutRequest({ key: Buffer.from("k"), value: Buffer.alloc(bytes) });
      const begunUs = world.nowUs;
      const done = (error: { code: string } | undefined): void => {
        this.pending--;
        if (error !== undefined) this.errors.push(error.code);
        this.longestMs = Math.max(this.longestMs, (world.nowUs - begunUs) / 1000);
      };
      this.pending++;
      const tab = new Tab(client, { ended: false });
      proposals.put(request, rpcpb.encodePutRequest(request), done, undefined, tab);
    };
  }
}

interface SlowLog {
  readonly syncMs?: number;
  readonly linkMs?: number;
  readonly perSecond: number;
  readonly bytes: number;
}

export function testSlowLog(
  { syncMs = 0, linkMs = 0, perSecond, bytes }: SlowLog,
  { where, voters, slot }: typeof alone,
  bursts: number,
): void {
  const delay = syncMs > 0 ? `syncs of ${syncMs} ms` : `links of ${linkMs} ms`;
  test(`with ${delay} after ${bursts} fast bursts, ${where} takes ${perSecond} puts of ${bytes} bytes a second`, async () => {
    using story = await new Story("slow-log", { voters, ...sizes }).begin();
    const writer = new Writer(story, slot);
    // Each burst makes the member measure a round trip that will no longer hold.
    for (let i = 0; i < bursts; i++) {
      for (let j = 0; j < 6; j++) writer.put(100_000);
      await story.pass(2100);
    }
    for (const { disk } of story.w.list) disk.faults.slowUs = syncMs * 1000;
    if (linkMs > 0) story.w.network.faults.delayMinUs = linkMs * 1000;
    for (let i = 0; i < perSecond * seconds; i++) {
      writer.put(bytes);
      await story.pass(1000 / perSecond);
    }
    await story.within(10_000, () => writer.pending === 0);
    assert.equal(writer.errors.length, 0, writer.errors[0]);
    const unsharedMs = 2 * syncMs + 4 * linkMs;
    assert.ok(writer.longestMs < unsharedMs + 2000, `one put took ${writer.longestMs} ms`);
  });
}
