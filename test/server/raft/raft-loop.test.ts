import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { RawNode, Ready, SoftState } from "../../../src/core/raft/index.ts";
import { memberId } from "../../../src/core/types.ts";
import { noFaults } from "../../../src/io/index.ts";
import type { Clock } from "../../../src/ports/index.ts";
import {
  RaftLoop,
  type RaftLoopLinks,
  type RaftLoopOptions,
} from "../../../src/server/raft/raft-loop.ts";

const self = memberId(1n);
const other = memberId(2n);
const emptyReady = {
  committed: [],
  readStates: [],
  logReads: [],
  messages: [],
  entries: [],
  afterAppend: [],
};

test("what is taken back when leadership goes does not reach the new leader first", () => {
  const ends: (() => void)[] = [];
  const given: Uint8Array[] = [];
  let softState: SoftState | undefined;
  const node = {
    id: self,
    isLeader: true,
    status: () => ({ leader: self }),
    step: () => {
      node.isLeader = false;
      softState = { leader: other, state: "follower" } as SoftState;
    },
    propose: (batch: readonly Uint8Array[]) => {
      given.push(...batch);
      return { kind: "proposed" };
    },
    hasReady: () => softState !== undefined,
    ready: () => {
      const rd = { ...emptyReady, softState } as unknown as Ready;
      softState = undefined;
      return rd;
    },
    appended: () => undefined,
  };
  const clock = { nowMs: () => 0, soon: (f: () => void) => ends.push(f), after: () => () => {} };
  const revocation = Uint8Array.of(1);
  const put = Uint8Array.of(2);
  const options: Partial<RaftLoopOptions> = {
    node: node as unknown as RawNode,
    clock: clock as unknown as Clock,
    faults: noFaults,
    applier: { appliedIndex: 0 } as RaftLoopOptions["applier"],
  };
  const loop = new RaftLoop(options as RaftLoopOptions);
  const links: Partial<RaftLoopLinks> = {
    onSoftState: () => loop.dropProposals((data) => data !== revocation),
  };
  loop.connect(links as RaftLoopLinks);
  // A timer finds leases expired; in the same turn the new leader's message is read.
  loop.propose(revocation);
  loop.propose(put);
  loop.step([{} as never]);
  for (const end of ends.splice(0)) end();
  assert.deepEqual(given, [put]);
});

// The simulator reaches this moment in fewer than one of a thousand seeds.
test("entries reach the log in their order, also while others still wait behind an install", async () => {
  const readys: Ready[] = [];
  const node = {
    id: self,
    status: () => ({ leader: other }),
    hasReady: () => readys.length > 0,
    ready: () => readys.shift(),
    appended: () => undefined,
  };
  const begun: (number | "install")[] = [];
  const unfinished: (() => void)[] = [];
  const begin = (what: number | "install"): Promise<void> => {
    begun.push(what);
    return new Promise((resolve) => unfinished.push(resolve));
  };
  const finishOne = async (): Promise<void> => {
    unfinished.shift()?.();
    await nextTurn();
  };
  const wal = { save: (_: unknown, [entry]: Ready["entries"]) => begin(entry?.index ?? 0) };
  const options: Partial<RaftLoopOptions> = {
    node: node as unknown as RawNode,
    wal: wal as unknown as RaftLoopOptions["wal"],
    clock: { nowMs: () => 0, soon: setImmediate } as unknown as Clock,
    faults: noFaults,
    applier: { appliedIndex: 0 } as RaftLoopOptions["applier"],
    onFatal: assert.ifError,
  };
  const loop = new RaftLoop(options as RaftLoopOptions);
  const links: Partial<RaftLoopLinks> = { installSnapshot: () => begin("install") };
  loop.connect(links as RaftLoopLinks);
  const arrives = async (content: object): Promise<void> => {
    readys.push({ ...emptyReady, ...content } as unknown as Ready);
    loop.pump();
    await nextTurn();
  };

  await arrives({ snapshot: {} });
  for (const index of [11, 12]) await arrives({ entries: [{ index }] });
  await finishOne();
  await arrives({ entries: [{ index: 13 }] });
  while (unfinished.length > 0) await finishOne();
  assert.deepEqual(begun, ["install", 11, 12, 13]);
});
