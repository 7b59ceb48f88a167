import assert from "node:assert/strict";
import { test } from "node:test";
import { CallAccount, type Client } from "../../../src/server/fair-share/client.ts";
import { Clients } from "../../../src/server/fair-share/clients.ts";
import { TurnShare } from "../../../src/server/fair-share/turn-share.ts";
import { SimClock } from "../../sim/ports/clock.ts";
import { Actor, World } from "../../sim/world.ts";

test("a quiet client passes the first lists of a thousand new connections of its user", () => {
  const world = new World("newcomers");
  const clock = new SimClock(world, new Actor("member"));
  const clients = new Clients(clock);
  const turns = new TurnShare(clock, true);
  const served: Client[] = [];
  const ask = (client: Client, answerBytes: number): void => {
    const account = new CallAccount(client, { ended: false });
    turns.run(account, () => {
      account.sent(answerBytes);
      served.push(client);
    });
  };
  const quiet = clients.create("agent", "host:0");
  ask(quiet, 300);
  for (let port = 1; port <= 2000; port++) ask(clients.create("agent", `host:${port}`), 500_000);
  const directly = served.length;
  assert.ok(directly < 1000);
  for (let i = 0; i < 10; i++) ask(quiet, 300);
  world.run(world.nowUs + 1_000_000);
  assert.equal(served.length, 2011);
  assert.ok(served.lastIndexOf(quiet) < directly + 20, `${served.lastIndexOf(quiet) - directly}`);
});
