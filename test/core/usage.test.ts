import assert from "node:assert/strict";
import { test } from "node:test";
import { Ledger, periodMs, prefixOf, type Row, type RowName } from "../../src/core/usage/index.ts";
import { SimRandom } from "../sim/random.ts";

const nameOf = (change: Partial<RowName>): RowName => ({
  user: "",
  address: "",
  prefix: "",
  others: false,
  ...change,
});
const sumOf = (rows: readonly Row[]): number => rows.reduce((sum, row) => sum + row.requests, 0);

function count(
  ledger: Ledger,
  name: Partial<RowName>,
  figures: Partial<Record<"requests" | "leases", number>>,
): void {
  ledger.makeRoom();
  const rows = [
    ledger.clientRow(nameOf({ ...name, prefix: "" })),
    ledger.prefixRow(nameOf({ ...name, address: "" })),
  ];
  for (const row of rows) {
    row.requests += figures.requests ?? 0;
    row.leases += figures.leases ?? 0;
  }
}

test("prefixes have two levels, and follow Kubernetes' layout", () => {
  const expected = {
    "": "",
    plain: "",
    "/plain": "",
    "a/b": "a/",
    "app:users:1:name": "app:users:",
    "a:b/c": "a:b/",
    "/a/b/c/d": "/a/b/",
    "/registry/pods/default/web": "/registry/pods/default/",
    "/registry/pods/": "/registry/pods/",
    "/registry/minions/node-1": "/registry/minions/",
    "/registry/cert-manager.io/certificates/prod/a/b":
      "/registry/cert-manager.io/certificates/prod/",
    "/registryx/pods/default/web": "/registryx/pods/",
    [`a/${"x".repeat(200)}/b`]: "a/",
  };
  for (const [key, prefix] of Object.entries(expected)) {
    for (const likely of ["", prefix, "/a/c/", "b/"])
      assert.equal(prefixOf(Buffer.from(key), likely), prefix, key);
  }
});

test("whatever clients send, a report is bounded and has the exact total of its periods", () => {
  for (let seed = 0; seed < 3; seed++) {
    const random = new SimRandom(`ledger/${seed}`);
    const ledger = new Ledger(0, () => undefined);
    const names = random.pick([3, 300, 1e6]);
    const totals: number[] = [];
    for (let period = 0; period < 8; period++) {
      totals.push(random.below(6000));
      for (let i = 0; i < (totals[period] as number); i++) {
        const user = random.chance(50) ? "" : `u${random.below(names)}`;
        const address = `h${random.below(names)}:${random.below(names)}`;
        count(
          ledger,
          { user, address, prefix: `/${random.below(names)}/${random.below(names)}/` },
          { requests: 1 },
        );
      }
      if (period < 7) assert.ok(ledger.tick((period + 1) * periodMs));
    }
    const nowMs = 7.5 * periodMs;
    for (const [spanMs, agoMs, from, to] of [
      [1e9, 0, 0, 8],
      [periodMs, 0, 6, 8],
      [periodMs, 4.5 * periodMs, 2, 3],
    ] as const) {
      const { clients, prefixes } = ledger.report(nowMs, spanMs, agoMs);
      const expected = totals.slice(from, to).reduce((a, b) => a + b);
      assert.deepEqual([sumOf(clients), sumOf(prefixes)], [expected, expected]);
      assert.ok(Math.max(clients.length, prefixes.length) <= (agoMs > 0 ? 64 : 512));
    }
  }
});

test("an offender among thousands comes first, also if it changes its port or its prefix for each request", () => {
  const cases: [
    name: (i: number) => Partial<RowName>,
    list: "clients" | "prefixes",
    first: Partial<RowName>,
  ][] = [
    [() => ({ address: "bad:1" }), "clients", { address: "bad:1" }],
    [(i) => ({ address: `bad:${i}` }), "clients", { address: "bad" }],
    [(i) => ({ user: "bad", address: `h${i}:1` }), "clients", { user: "bad" }],
    [
      (i) => ({ user: "bad", prefix: `/jobs/${i}/` }),
      "prefixes",
      { user: "bad", prefix: "/jobs/" },
    ],
  ];
  for (const [name, list, first] of cases) {
    const ledger = new Ledger(0, () => undefined);
    for (let i = 0; i < 3000; i++) {
      count(ledger, { address: `good${i}:1`, prefix: `/good/${i % 20}/` }, { requests: 3 });
      count(ledger, name(i), { requests: 1 });
    }
    ledger.tick(periodMs);
    const { user, address, prefix, others } = ledger
      .report(periodMs, periodMs)
      [list].find((it) => !it.others) as Row;
    assert.deepEqual({ user, address, prefix, others }, nameOf(first));
  }
});

test("a leak of leases ranks above a client with many more requests", () => {
  const ledger = new Ledger(0, () => undefined);
  count(ledger, { user: "busy" }, { requests: 5000 });
  count(ledger, { user: "leak" }, { requests: 200, leases: 200 });
  assert.equal(ledger.report(periodMs, periodMs).clients[0]?.user, "leak");
});

test("15 minutes are kept, and a watcher counts once however long the span is", () => {
  const ledger = new Ledger(0, (client) => {
    client(nameOf({ user: "ann" })).watchers += 7;
  });
  count(ledger, { user: "ann" }, { requests: 1 });
  const requestsAt = (periods: number) => {
    for (let i = 1; i <= periods; i++) ledger.tick(i * periodMs);
    const [row] = ledger.report(periods * periodMs, 1e9).clients;
    return [row?.requests, row?.watchers];
  };
  assert.deepEqual(requestsAt(90), [1, 7]);
  assert.deepEqual(requestsAt(92), [0, 7]);
});

test("watchers count once, although periods fold their rows differently", () => {
  const ledger = new Ledger(0, (client) => {
    for (let port = 0; port < 200; port++) client(nameOf({ address: `host:${port}` })).watchers++;
  });
  ledger.tick(periodMs);
  const { clients } = ledger.report(1.5 * periodMs, periodMs);
  assert.equal(
    clients.reduce((sum, row) => sum + row.watchers, 0),
    200,
  );
});
