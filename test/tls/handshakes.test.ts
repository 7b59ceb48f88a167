// Drawn arrivals, growth and ends of handshakes, against the rules that the queue promises.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  beginsPerTurn,
  floodGraceTicks,
  grownBytesMax,
  type Handshake,
  Handshakes,
  runningBytesOf,
  waitingBytesMax,
} from "../../src/tls/handshakes.ts";
import { generator } from "../rpc/conversation.ts";

class Client implements Handshake {
  state: "waiting" | "running" | "dropped" | "ended" = "waiting";
  bytes = 1500;
  ticks = 0;
  readonly bytesRead = (): number => this.bytes;

  begin(): void {
    assert.equal(this.state, "waiting");
    this.state = "running";
  }

  drop(): void {
    assert.ok(this.state === "waiting" || this.state === "running");
    this.state = "dropped";
  }
}

function setUp() {
  let due: (() => void) | undefined;
  const atEndOfTurn: (() => void)[] = [];
  const endTurn = (): void => {
    for (const run of atEndOfTurn.splice(0)) run();
  };
  const settle = (): void => {
    while (atEndOfTurn.length > 0) endTurn();
  };
  const queue = new Handshakes({
    soon: (f) => void atEndOfTurn.push(f),
    after: (_ms, f) => {
      due = f;
      return () => undefined;
    },
  });
  const clients: Client[] = [];
  const those = (state: Client["state"]): Client[] => clients.filter((it) => it.state === state);
  const arriveInOneTurn = (count: number): void => {
    const from = clients.length;
    for (let i = 0; i < count; i++) clients.push(new Client());
    for (const client of clients.slice(from)) queue.add(client);
  };
  const arrive = (count: number): void => {
    arriveInOneTurn(count);
    settle();
  };
  const end = (client: Client, outcome: "trusted" | "failed" = "trusted"): void => {
    client.state = "ended";
    queue.remove(client, outcome);
    settle();
  };
  const tick = (): void => {
    for (const client of those("running")) client.ticks++;
    const run = due;
    due = undefined;
    run?.();
    settle();
  };
  const isTicking = (): boolean => due !== undefined;
  return { clients, those, arrive, arriveInOneTurn, endTurn, end, tick, isTicking };
}

test("a burst of handshakes is spread over many turns", () => {
  const { those, arriveInOneTurn, endTurn } = setUp();
  arriveInOneTurn(100);
  assert.equal(those("running").length, beginsPerTurn);
  endTurn();
  assert.equal(those("running").length, 2 * beginsPerTurn);
});

test("a burst of clients that answer within two seconds loses none", () => {
  const { those, arrive, end, tick, isTicking } = setUp();
  arrive(5000);
  assert.ok(those("running").length < 500);
  while (isTicking()) {
    tick();
    for (const client of those("running")) if (client.ticks === 40) end(client);
  }
  assert.equal(those("ended").length, 5000);
});

test("a client waits for less than five seconds behind 4,000 that never answer", () => {
  const { those, arrive, tick } = setUp();
  arrive(4001);
  for (let ticks = 0; ticks < 100; ticks++) tick();
  assert.equal(those("waiting").length, 0);
});

test("a few large handshakes that stall are taken for a flood at once", () => {
  const { those, arrive, tick } = setUp();
  arrive(100);
  for (const client of those("running")) client.bytes = 110_000;
  tick();
  for (let ticks = 0; ticks < 50; ticks++) {
    arrive(2);
    for (const client of those("waiting")) client.bytes = 110_000;
    tick();
  }
  assert.ok(those("waiting").length < 50);
});

test("strangers who leave just in time keep nobody waiting for longer", () => {
  const { those, arrive, end, tick } = setUp();
  arrive(4001);
  for (let ticks = 0; ticks < 100; ticks++) {
    tick();
    for (const client of those("running")) if (client.ticks === 39) end(client, "failed");
  }
  assert.equal(those("waiting").length, 0);
});

test("a flood that is over costs no slow client its handshake", () => {
  const { those, arrive, end, tick } = setUp();
  arrive(1000);
  while (those("waiting").length > 0) tick();
  for (const client of those("running")) end(client, "failed");
  const dropped = those("dropped").length;
  arrive(1000);
  for (let ticks = 0; ticks < 40; ticks++) tick();
  assert.equal(those("dropped").length, dropped);
});

for (let seed = 1; seed <= 10; seed++) {
  test(`memory is bounded, the order is kept, and nobody waits for ever: seed ${seed}`, () => {
    const below = generator(seed);
    const { clients, those, arrive, end, tick } = setUp();
    for (let step = 0; step < 40; step++) {
      arrive(below(300));
      for (const client of [...those("running"), ...those("waiting")]) {
        if (below(20) === 0) end(client);
        else if (below(10) === 0) client.bytes = 20_000 + below(100_000);
      }
      tick();
      const running = those("running").map(({ bytes }) => runningBytesOf(bytes));
      assert.ok(running.reduce((a, b) => a + b, 0) <= grownBytesMax);
      assert.ok(those("waiting").reduce((sum, it) => sum + it.bytes, 0) <= waitingBytesMax);
      const states = clients.map(({ state }) => state);
      assert.ok(
        !states.includes("waiting") || states.indexOf("waiting") > states.lastIndexOf("running"),
      );
      assert.ok(
        those("dropped").every(({ bytes, ticks }) => bytes > 1500 || ticks > floodGraceTicks),
      );
    }
    for (let step = 0; step < 5000 && those("waiting").length > 0; step++) tick();
    assert.equal(those("waiting").length, 0);
  });
}
