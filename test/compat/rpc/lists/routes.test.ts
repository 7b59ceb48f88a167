// A client that reads its answers is never refused for them, whichever way they take.

import assert from "node:assert/strict";
import { test } from "node:test";
import { TcpProxy } from "../../../../rigs/network/tcp-proxy.ts";
import { until } from "../../../../rigs/until.ts";
import { Client } from "../../../../src/client/index.ts";
import { needsEtcd, ours } from "../../proxy/rig.ts";
import { assertServed, compare, type Load, startMember } from "./rig.ts";

/** Each asks for about three times the member's limit on unsent answers. */
const loads: readonly Load[] = [
  { reads: 20 },
  { reads: 20, kind: "txn" },
  { reads: 1, connections: 20 },
  { reads: 150, keys: 30, kind: "stream" },
  { reads: 200, keys: 1, connections: 20 },
  { reads: 3, keys: 20_000, bytes: 1000, connections: 6 },
];
const bytesPerSecond = 20e6;

test("on the main thread", needsEtcd, (t) => compare(t, {}, loads));

test("with client threads", needsEtcd, (t) => compare(t, { hasThreads: true }, loads));

test("through the proxy", needsEtcd, (t) =>
  compare(t, { hasProxy: true }, [{ reads: 20 }, { reads: 20, kind: "txn" }]),
);

test("over a slow link", needsEtcd, (t) =>
  compare(t, { bytesPerSecond, hasThreads: true }, [{ reads: 2, connections: 5 }]),
);

test("through the proxy and a slow link", needsEtcd, (t) =>
  compare(t, { bytesPerSecond, hasProxy: true }, [{ reads: 16 }]),
);

for (const hasThreads of [false, true]) {
  test(
    `stalled clients give way to one that reads (threads: ${hasThreads})`,
    needsEtcd,
    async (t) => {
      const member = await startMember(t, ours, { hasThreads });
      await assertServed(t, member.endpoint, { reads: 1 });
      await using link = await TcpProxy.start(member.endpoint);
      link.holdAfterDown(1_000_000);
      const stalled = Array.from({ length: 6 }, () => new Client({ endpoints: [link.endpoint] }));
      t.after(() => {
        for (const client of stalled) client.close();
      });
      await Promise.all(stalled.map(({ kv }) => kv.get("small")));
      for (const { kv } of stalled) {
        kv.get("lists/", { prefix: true, timeoutMs: 600_000 }).catch(() => undefined);
      }
      await until("the link to stall", () => link.downBytes >= 1_000_000);
      await assertServed(t, member.endpoint, { reads: 20 });
      assert.match(member.log(), /does not take its answers; closed its connection/);
      assert.doesNotMatch(member.log(), /clients hold too much memory/);
    },
  );
}
