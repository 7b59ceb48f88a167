// Google's and Azure's storages against their emulators.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { startAzurite, startGcs } from "../../../rigs/storage/cloud-emulators.ts";
import { Site } from "../../process/undo/rig.ts";
import { destinationContract, failsAs, listed, openByFlags as open } from "./contract.ts";

const [gcs, azure] = await Promise.all([startGcs(), startAzurite()]);

for (const [kind, holder, emulator, url] of [
  ["gcs", "gcs-bucket", gcs, "gs://backups/short"],
  ["azure", "azure-container", azure, "azure://backups@quointest/short"],
] as const) {
  const { flags, env } = emulator;
  after(() => emulator[Symbol.asyncDispose]());
  destinationContract(kind, {
    open: (folder, signal) => open({ ...flags, [`${kind}-prefix`]: folder }, env, signal),
    locks: kind === "gcs",
  });

  test(`${kind}: a missing bucket is neither empty nor a missing object`, async (t) => {
    const destination = await open({ ...flags, [holder]: "missing" }, env);
    t.after(() => destination.close());
    await assert.rejects(listed(destination, ""), { code: "BucketMissing" });
    await assert.rejects(destination.folders(""), { code: "BucketMissing" });
    await assert.rejects(destination.readSmall("k", 1), { code: "BucketMissing" });
  });

  test(`${kind}: a URL is enough to save and to restore`, async () => {
    await using site = await Site.start(quoin);
    const variables = Object.entries(env).map(([name, value]) => `${name}='${value}'`);
    const run = async (command: string) => {
      const line = `quoin backup ${command} ${url} --${kind}-endpoint=${emulator.endpoint}`;
      return JSON.parse((await site.run(`env ${variables.join(" ")} ${line}`)).stdout);
    };
    await run("save --keep-last=1");
    await site.put({ a: "1" });
    const { uri, manifest, pruned } = await run("save --keep-last=1");
    assert.deepEqual([uri, pruned], [`${url}/${manifest.key}`, { deleted: 1, kept: 1 }]);
    assert.equal((await run("restore --data-dir=new")).manifest.revision, 2);
  });

  test(`${kind}: without credentials, nothing is searched for`, async () => {
    await assert.rejects(open(flags, {}), failsAs("InvalidConfig", /no credentials/));
  });
}

test("gcs: the pod's token does not go through the proxy", async (t) => {
  const { GCE_METADATA_HOST = "" } = gcs.env;
  const env = {
    GCE_METADATA_HOST,
    HTTP_PROXY: "127.0.0.1:1",
    NO_PROXY: new URL(gcs.endpoint).host,
  };
  const destination = await open({ ...gcs.flags, "gcs-gke-environment": "true" }, env);
  t.after(() => destination.close());
  assert.deepEqual(await listed(destination, "nothing/"), []);
});

test("azure: a wrong key is denied", async (t) => {
  const destination = await open(azure.flags, { AZURE_STORAGE_KEY: btoa("wrong") });
  t.after(() => destination.close());
  await assert.rejects(listed(destination, ""), { code: "AccessDenied" });
  await assert.rejects(destination.folders(""), { code: "AccessDenied" });
});

test("a bucket or a container in the endpoint is named", async () => {
  for (const [emulator, change, message] of [
    [gcs, { "gcs-endpoint": `${gcs.endpoint}/backups` }, /has a path/],
    [azure, { "azure-endpoint": `${azure.endpoint}/backups` }, /names the container/],
    [
      azure,
      { "azure-endpoint": `${azure.endpoint}/backups`, "azure-container": "folder" },
      /without .*bucket .*container/,
    ],
  ] as const) {
    const list = async () => {
      const destination = await open({ ...emulator.flags, ...change }, emulator.env);
      await listed(destination, "").finally(() => destination.close());
    };
    await assert.rejects(list, failsAs("InvalidConfig", message));
  }
});
