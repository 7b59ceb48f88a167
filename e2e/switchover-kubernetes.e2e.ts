// A real kube-apiserver keeps its data behind one address, and goes through switchovers without a restart.

import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { writePair, writeText } from "../rigs/certificates.ts";
import { admin, startApiServer } from "../rigs/kube/api-server.ts";
import { Churn } from "./kubernetes/churn.ts";
import { History } from "./kubernetes/history.ts";
import { configMaps, createNamespace, makeConfigMap, namespace } from "./kubernetes/story.ts";
import { on, until } from "./rig/index.ts";
import { patienceSeconds } from "./switchover/two-sites.ts";
import { useSites } from "./switchover/use-sites.ts";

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
    for (const _ of ["there", "back"]) {
      t.diagnostic(await sites.switchOver());
      await moreWrites();
    }
    t.diagnostic(await churn.finish());
    await history.reaches(Math.max(...acknowledged));
    history.assertWhole(acknowledged);
    t.diagnostic(history.summary);
  }),
);
