// Two namespaces take turns at serving one address: by switchovers, after a forced promotion, and by reopening.
// They never get spec.pair. kubernetes.e2e.ts adds it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { on, until } from "../rig/index.ts";
import { backupsOf, patienceSeconds, plugin } from "./two-sites.ts";
import { useSites } from "./use-sites.ts";

const sites = useSites("east", "west", "orders", 3);
const { serving: east, standby: west } = sites;

/** Writes through the address, and resolves to the revision. */
function put(key: string): Promise<number> {
  const write = async (): Promise<number | undefined> => {
    using client = new Client(sites.access);
    return (await client.kv.put(key, "yes")).header?.revision;
  };
  return until(`a write of ${key}`, write, patienceSeconds);
}

test(
  "switchovers back and forth keep every write, a lease, a watch and the history",
  on(east, async (t) => {
    using client = new Client(sites.access);
    // The lease outlasts the test, so that no verdict depends on the length of a pause.
    const { id: lease } = await client.lease.grant(7200);
    const first = (await client.kv.put("held", "yes", { lease })).header?.revision ?? 0;
    const seen: number[] = [];
    const watching = (async (): Promise<void> => {
      for await (const { events } of client.watch.watch("", {
        prefix: true,
        startRevision: first,
        signal: t.signal,
      })) {
        seen.push(...events.map(({ kv }) => kv?.modRevision ?? 0));
      }
    })();
    // It also fails when the end of the test stops it.
    watching.catch(() => {});

    for (const next of [west, east, west]) {
      t.diagnostic((await sites.switchOverUnderLoad()).text);
      assert.equal(sites.serving, next);
      assert.ok((await client.lease.keepAliveOnce(lease)).ttl > 0);
      const { kvs } = await client.kv.get("held", { revision: first });
      assert.equal(kvs[0]?.modRevision, first);
      assert.equal(await client.kv.getText("held"), "yes");
      assert.equal((await sites.standby.get()).status?.abandoned, undefined);
    }

    const last = await put("last");
    const isTold = (): boolean => (seen.at(-1) ?? 0) >= last;
    await Promise.race([until("the last event", isTold, patienceSeconds), watching]);
    const odd = seen.findIndex((revision, i) => revision !== first + i);
    assert.equal(odd, -1, `the watch told of revision ${seen[odd]} after ${seen[odd - 1]}`);
  }),
);

test(
  "a handover that no standby awaits leaves the source open, and is voided without a jump",
  on(west, async () => {
    const before = await put("before");
    await west.patch({ handover: { id: "unawaited", standby: `${east.namespace}/${east.name}` } });
    await west.statusReaches("the handover", (it) => it.handover?.id === "unawaited");
    assert.equal(await put("meanwhile"), before + 1);
    assert.match(
      await plugin(west, "switchover", west.name, "--reopen", "--apply"),
      /has not taken/,
    );
    assert.equal(await put("after"), before + 2);
  }),
);

test(
  "after a forced promotion, the old source is superseded, and names its writes as a standby",
  on(west, async () => {
    const shared = await put("shared");
    await east.statusReaches("the last shared write", (it) => it.standby?.revision === shared);
    await plugin(east, "promote", east.name, "--force", "--wait");
    await put("abandoned-1");
    const last = await put("abandoned-2");
    await backupsOf(east).archived("all");
    // A source that returns starts its archiver again.
    await west.kubectl("delete", "pod", (await backupsOf(west).archiver("all")).metadata.name);
    await west.reaches("Superseded", "True");

    await sites.moveClients();
    await sites.isReady(west, east);
    const to = `--to=${east.namespace}/${east.name}`;
    assert.match(await plugin(west, "switchover", west.name, to, "--apply"), /ABANDONED WRITES/);
    const { fromRevision, toRevision, backup = "" } = (await west.get()).status?.abandoned ?? {};
    assert.deepEqual([fromRevision, toRevision], [shared + 1, last]);
    assert.equal((await backupsOf(west).succeeded(backup)).status?.artifact?.revision, last);
    using client = new Client(sites.access);
    assert.deepEqual((await client.kv.get("abandoned-", { prefix: true })).kvs, []);
    await sites.assertNothingLost();
  }),
);

test(
  "the same steps lead back, and a source that reopens after them jumps in its revision",
  on(east, async () => {
    const last = await put("before the way back");
    await sites.switchOver("--keep-closed");
    assert.equal(await put("after the way back"), last + 1);
    await sites.assertNothingLost();
    assert.equal((await east.get()).status?.handover?.revision, last);

    assert.match(await plugin(east, "switchover", east.name, "--reopen", "--apply"), /has jumped/);
    using reopened = new Client(await east.access());
    const { header, kvs } = await until("a read", () => reopened.kv.get("before the way back"));
    assert.equal(kvs[0]?.modRevision, last);
    assert.ok((header?.revision ?? 0) >= last + 1e9);
  }),
);
