// A real kube-apiserver keeps its data behind one address, and goes through switchovers without a restart.

import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { writePair, writeText } from "../rigs/certificates.ts";
import { admin, startApiServer } from "../rigs/kube/api-server.ts";
import { Churn } from "./kubernetes/churn.ts";
import { History } from "./kubernetes/history.ts";
import { configMaps, createNamespace, makeConfigMap, namespace } from "./kubernetes/story.ts";
import {
  createNamespace as createSite,
  deleteNamespace,
  on,
  TestCluster,
  TestS3,
  until,
  useNamespace,
} from "./rig/index.ts";
import { bucket, patienceSeconds, TwoSites } from "./switchover/two-sites.ts";

let s3: TestS3;
const north = new TestCluster(useNamespace("north", prepare), "store");
const south = new TestCluster("e2e-south", "store");
const sites = new TwoSites(north, south);
after(() =>
  Promise.all([sites[Symbol.asyncDispose](), s3?.stop(), deleteNamespace(south.namespace)]),
);

async function prepare(): Promise<void> {
  s3 = await TestS3.start([bucket]);
  await createSite(south.namespace);
  await sites.start(s3, { replicas: 1, storage: { size: "1Gi" } });
}

test(
  "a watch that never lists again tells every write once, there and back",
  on(north, async (t) => {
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
