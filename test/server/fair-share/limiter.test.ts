import assert from "node:assert/strict";
import { test } from "node:test";
import { usagepb } from "../../../src/proto/index.ts";
import type { Caps } from "../../../src/server/fair-share/caps.ts";
import { CallAccount, type Client } from "../../../src/server/fair-share/client.ts";
import { Clients } from "../../../src/server/fair-share/clients.ts";
import { Gate } from "../../../src/server/fair-share/gate.ts";
import { Limiter } from "../../../src/server/fair-share/limiter.ts";
import { TurnShare } from "../../../src/server/fair-share/turn-share.ts";
import { SimClock } from "../../sim/ports/clock.ts";
import { Actor, World } from "../../sim/world.ts";
import { silent } from "../rig.ts";

/** A gate in virtual time, at which the users "ann" and "cat" have a cap. */
class Capped {
  readonly world = new World("caps");
  readonly clock = new SimClock(this.world, new Actor("member"));
  readonly clients = new Clients(this.clock);
  readonly limiter: Limiter;
  readonly #gate: Gate;

  constructor(cap: Partial<usagepb.Cap>) {
    this.limiter = new Limiter(usagepb.newCap(cap), this.clock, silent);
    const caps = {
      limiterOf: (user: string) => (user === "ann" || user === "cat" ? this.limiter : undefined),
    };
    this.#gate = new Gate(new TurnShare(this.clock, true), caps as Caps);
  }

  /** Keeps `atOnce` requests going. Each is answered after a millisecond, and only then shows its cost. */
  load(client: Client, atOnce: number, { bytes = 0, busyMs = 0, requestBytes = 0 } = {}) {
    const score = { served: 0, refused: 0 };
    const next = (): void => {
      const call = { ended: false };
      const account = new CallAccount(client, call);
      this.#gate.enter(account, new Uint8Array(requestBytes), true, (request) => {
        if (request === "OverCap") score.refused++;
        else {
          score.served++;
          this.clock.after(1, () => {
            account.sent(bytes);
            account.worked(busyMs);
            call.ended = true;
            next();
          });
        }
      });
    };
    for (let i = 0; i < atOnce; i++) next();
    return score;
  }

  connect(user = "ann"): Client {
    return this.clients.create(user, "host:1");
  }

  pass(ms: number): void {
    this.world.run(this.world.nowUs + ms * 1000);
  }
}

test("each kind of limit holds over time, with a burst of one second", () => {
  for (const cap of [{ requests: 100 }, { bytes: 100_000 }, { busyMs: 200 }]) {
    const capped = new Capped(cap);
    const score = capped.load(capped.connect(), 20, { bytes: 1000, busyMs: 2 });
    capped.pass(20_000);
    assert.ok(Math.abs(score.served - 2100) <= 25, `${score.served} with ${JSON.stringify(cap)}`);
    assert.equal(score.refused, 0);
  }
});

test("costly requests go on one by one, once their cost is known", () => {
  const capped = new Capped({ busyMs: 100 });
  const score = capped.load(capped.connect(), 4, { busyMs: 100 });
  capped.pass(3500);
  assert.equal(score.served, 5);
  capped.pass(1000);
  assert.equal(score.served, 6);
});

test("a capped user's connections share its cap, and other users have none", () => {
  const capped = new Capped({ requests: 100 });
  const [noisy, quiet, other] = [500, 2, 1].map((n) =>
    capped.load(capped.connect(n === 1 ? "bob" : "ann"), n),
  );
  capped.pass(10_000);
  assert.deepEqual(
    [noisy, quiet, other].map((it) => Math.round((it?.served ?? 0) / 100)),
    [6, 5, 100],
  );
});

test("a cap that only reports delays nothing, and counts the requests over it", () => {
  const capped = new Capped({ requests: 100, reportOnly: true });
  const score = capped.load(capped.connect(), 1);
  capped.pass(1999.5);
  assert.equal(score.served, 2000);
  assert.equal(capped.clients.report(10_000).clients[0]?.overCap, 2000 - 299);
});

test("delayed requests go on when the cap is lifted, and are refused when they have waited too long", () => {
  const capped = new Capped({ requests: 1 });
  const client = capped.connect();
  const score = capped.load(client, 10);
  capped.pass(500);
  capped.limiter.expire(0);
  assert.deepEqual([score, client.waiting.count], [{ served: 1, refused: 9 }, 1]);
  capped.limiter.change(usagepb.newCap({}));
  capped.pass(9.5);
  assert.equal(score.served, 11);
});

test("when too much waits, the connection that has filled the gate is refused, and no other", () => {
  const capped = new Capped({ requests: 1 });
  const noisy = capped.load(capped.connect(), 100, { requestBytes: 1 << 20 });
  const quiet = capped.load(capped.connect(), 1);
  capped.pass(3000);
  assert.equal(noisy.refused, 100 - 32);
  assert.deepEqual([quiet.served > 0, quiet.refused], [true, 0]);
});

test("a burst of large requests does not lock its user out", () => {
  const capped = new Capped({ bytes: 1 << 20 });
  capped.load(capped.connect(), 32, { bytes: 2 << 20 });
  capped.pass(10);
  const small = capped.load(capped.connect(), 1);
  capped.pass(6990);
  assert.ok(small.served > 0);
});

test("one capped user cannot take the room at the gate from another", () => {
  const capped = new Capped({ requests: 1 });
  assert.ok(capped.load(capped.connect(), 60, { requestBytes: 1 << 20 }).refused > 0);
  assert.equal(capped.load(capped.connect("cat"), 100).refused, 0);
});
