// Tests how top merges members whose figures cover different times.

import assert from "node:assert/strict";
import { test } from "node:test";
import { usagepb } from "../../../src/client/noisy-clients/index.ts";
import { ratesOf, type TopQuery } from "../../../src/commands/top/rates.ts";
import type { MemberUsage } from "../../../src/commands/top/survey.ts";

const query: TopQuery = {
  by: "client",
  client: "",
  sort: "load",
  spanMs: 10_000,
  agoMs: 0,
  rowsMax: 20,
};

const member = (coveredMs: number, ...rows: Partial<usagepb.Usage>[]): MemberUsage => ({
  name: "m",
  usage: usagepb.newTopResponse({ coveredMs, clients: rows.map((it) => usagepb.newUsage(it)) }),
});

test("each member's rate is over its own time, but a restart inflates none", () => {
  const shop = { user: "shop", requests: 200 };
  const members = [member(10_000, shop), member(20_000, shop), member(100, shop), member(0)];
  assert.deepEqual(
    ratesOf(members, query).map((it) => it.requests),
    [20 + 10 + 20],
  );
  assert.equal(ratesOf([member(2000, shop)], query)[0]?.requests, 100);
});

test("a client is a user or else a host, and the others come last", () => {
  const rows = [
    { others: true, requests: 900 },
    { user: "10.0.0.1", address: "10.0.0.2:1", requests: 10 },
    { address: "10.0.0.1:1", requests: 20 },
    { address: "10.0.0.1", requests: 20 },
  ];
  assert.deepEqual(
    ratesOf([member(10_000, ...rows)], query).map((it) => [it.user, it.address, it.requests]),
    [
      ["", "10.0.0.1", 4],
      ["10.0.0.1", "", 1],
      ["", "", 90],
    ],
  );
});

test("a connection comes before the sum of many light ones", () => {
  const rows = [
    { address: "10.0.0.1", requests: 900 },
    { address: "10.0.0.1:1", requests: 20 },
  ];
  const rates = ratesOf([member(10_000, ...rows)], { ...query, by: "connection" });
  assert.deepEqual(
    rates.map((it) => it.address),
    ["10.0.0.1:1", "10.0.0.1"],
  );
});
