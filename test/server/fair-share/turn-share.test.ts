// New connections and lasting ones, on a main thread that has too much work.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CallAccount, type Client } from "../../../src/server/fair-share/client.ts";
import { Clients } from "../../../src/server/fair-share/clients.ts";
import { TurnShare } from "../../../src/server/fair-share/turn-share.ts";
import { SimClock } from "../../sim/ports/clock.ts";
import { Actor, World } from "../../sim/world.ts";

const listBytes = 500_000;

function setUp() {
  const world = new World("newcomers");
  const clock = new SimClock(world, new Actor("member"));
  const clients = new Clients(clock);
  const turns = new TurnShare(clock, true);
  const served: Client[] = [];
  let ports = 0;
  const connect = (): Client => clients.create("agent", `host:${ports++}`);
  const ask = (client: Client, answerBytes = 300): void => {
    const account = new CallAccount(client, { ended: false });
    turns.run(account, () => {
      account.sent(answerBytes);
      served.push(client);
    });
  };
  const drain = (): void => void world.run(world.nowUs + 10_000_000);
  /** How many requests of others are served before the last of these. */
  const passedBy = (client: Client, requests: number): number => {
    const before = served.length;
    for (let i = 0; i < requests; i++) ask(client);
    drain();
    assert.equal(served.slice(before).filter((it) => it === client).length, requests);
    return served.lastIndexOf(client) + 1 - before - requests;
  };
  return { connect, ask, drain, passedBy };
}

test("a quiet client passes the first lists of a thousand new connections of its user", () => {
  const { connect, ask, passedBy } = setUp();
  const quiet = connect();
  ask(quiet);
  for (let i = 0; i < 2000; i++) ask(connect(), listBytes);
  const others = passedBy(quiet, 10);
  assert.ok(others < 20, `${others}`);
});

test("new connections with small requests wait for one request of each busy connection", () => {
  const { connect, ask, passedBy } = setUp();
  const busy = Array.from({ length: 100 }, connect);
  for (let i = 0; i < 200; i++) for (const client of busy) ask(client);
  for (let i = 0; i < 100; i++) ask(connect());
  // A connection's requests follow each other in runs of 20.
  const others = passedBy(connect(), 1);
  assert.ok(others <= 100 * 20 + 100, `${others}`);
});
