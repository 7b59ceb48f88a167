// Google's and Azure's storages against their emulators.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { startAzurite, startGcs } from "../../../rigs/cloud-emulators.ts";
import { destinationFrom, openDestination } from "../../../src/backup/storage/destination.ts";
import { destinationContract, failsAs, listed } from "./contract.ts";

const [gcs, azure] = await Promise.all([startGcs(), startAzurite()]);
const open = (flags: object, env: Record<string, string>, signal?: AbortSignal) =>
  openDestination(destinationFrom(new Map(Object.entries(flags))), signal, env);

for (const [kind, holder, emulator] of [
  ["gcs", "gcs-bucket", gcs],
  ["azure", "azure-container", azure],
] as const) {
  const { flags, env } = emulator;
  after(() => emulator[Symbol.asyncDispose]());
  destinationContract(kind, {
    open: (folder, signal) => open({ ...flags, [`${kind}-prefix`]: folder }, env, signal),
  });

  test(`${kind}: a missing bucket is neither empty nor a missing object`, async (t) => {
    const destination = await open({ ...flags, [holder]: "missing" }, env);
    t.after(() => destination.close());
    await assert.rejects(listed(destination, ""), { code: "BucketMissing" });
    await assert.rejects(destination.readSmall("k", 1), { code: "BucketMissing" });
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
});
