// A real kube-apiserver keeps its data behind one address, and goes through switchovers without a restart.
// On the way, the two clusters become a pair.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { admin, startApiServer } from "../../rigs/kube/api-server.ts";
import { writePair, writeText } from "../../rigs/tls/certificates.ts";
import { Client } from "../../src/client/index.ts";
import { Churn } from "../kubernetes/churn.ts";
import { History } from "../kubernetes/history.ts";
import { configMaps, createNamespace, makeConfigMap, namespace } from "../kubernetes/story.ts";
import { on, until } from "../rig/index.ts";
import { backupsOf, patienceSeconds, plugin } from "./two-sites.ts";
import { useSites } from "./use-sites.ts";

const sites = useSites("north", "south", "store", 1);

test(
  "a watch that never lists again tells every write once, there and back",
  on(sites.serving, async (t) => {
    using folder = mkdtempDisposableSync(`${tmpdir()}/quoin-switchover-`);
    const { certFile, keyFile } = writePair(folder.path, "client", sites.certificate);
    await using server = await startApiServer("newest", undefined, [
      `--etcd-servers=${sites.url}`,
      `--etcd-cafile=${writeText(folder.path, "ca.crt", sites.ca.cert)}`,
      `--etcd-certfile=${certFile}`,
      `--etcd-keyfile=${keyFile}`,
    ]);
    const api = server.api(admin);
    await createNamespace({ api });
    await using history = await History.from(api, configMaps, namespace);
    await using churn = new Churn(api, configMaps, makeConfigMap, 4, 100);
    const { acknowledged } = churn;
    const moreWrites = async (): Promise<void> => {
      const goal = acknowledged.length + 50;
      await until("more writes", () => acknowledged.length >= goal, patienceSeconds);
    };

    await moreWrites();
    t.diagnostic(await sites.switchOver());
    await sites.convertToPair();
    await moreWrites();
    for (const _ of ["back", "and there again"]) {
      t.diagnostic(await sites.switchOver());
      const { serving, standby } = sites;
      for (const side of [serving, standby]) {
        assert.equal((await side.get()).spec.pair?.primary, `${serving.namespace}/${serving.name}`);
      }
      await moreWrites();
    }
    t.diagnostic(await churn.finish());
    await history.reaches(Math.max(...acknowledged));
    history.assertWhole(acknowledged);
    t.diagnostic(history.summary);
  }),
);

test(
  "after a forced promotion in a pair, the plugin makes the old source a standby",
  on(sites.standby, async () => {
    const { serving: old, standby: promoted } = sites;
    await sites.isReady();
    await plugin(promoted, "promote", promoted.name, "--force", "--wait");
    using client = new Client(sites.access);
    const { header } = await client.kv.put("abandoned", "yes");
    await backupsOf(promoted).archived("all");
    // A source that returns starts its archiver again.
    await old.kubectl("delete", "pod", (await backupsOf(old).archiver("all")).metadata.name);
    await old.reaches("Superseded", "True");
    await sites.moveClients();
    assert.match(await plugin(old, "switchover", old.name, "--apply"), /ABANDONED WRITES/);
    // The API server's leases may have expired after that write.
    assert.ok(((await old.get()).status?.abandoned?.toRevision ?? 0) >= (header?.revision ?? 1));
    await sites.isReady();
  }),
);
