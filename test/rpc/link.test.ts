import assert from "node:assert/strict";
import { test } from "node:test";
import { LentMessage } from "../../src/rpc/index.ts";
import { Link } from "../../src/rpc/relay/link.ts";

test("returned batches are freed beyond 16 MiB, and all of them when the timer ends", () => {
  const soon: (() => void)[] = [];
  const timers: (() => void)[] = [];
  const clock = {
    soon: (f: () => void) => void soon.push(f),
    after: (_: number, f: () => void) => {
      timers.push(f);
      return () => undefined;
    },
  };
  const batches: ArrayBuffer[] = [];
  const user = { yields: false, turn: () => undefined };
  const post = (batch: ArrayBuffer): void => {
    batches.push(batch);
    receiver.receive(batch);
  };
  const sender = new Link({ clock, post }, { ...user, record: () => undefined });
  const receiver: Link = new Link(
    { clock, post: (batch) => sender.receive(batch) },
    {
      ...user,
      record: (_kind, _code, _id, _value, payload) => {
        assert.ok(payload instanceof LentMessage);
        payload.onWritten();
      },
    },
  );
  sender.send(1, 0, 1, 0, Buffer.alloc(20 << 20));
  for (const turn of soon) turn();
  const wholeBatches = (): number => batches.filter((b) => b.byteLength === 64 << 10).length;
  assert.equal(wholeBatches(), 256);
  for (const timer of timers) timer();
  assert.equal(wholeBatches(), 0);
});
