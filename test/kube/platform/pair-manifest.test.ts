// The manual's pair on a real API server: its Secrets, and applying it again after the plugin's changes.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { generateX25519Identity } from "age-encryption";
import { findProgram } from "../../../rigs/kube/api-server.ts";
import {
  api,
  noElection,
  register,
  server,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { createClock } from "../../../src/io/index.ts";
import { resources } from "../../../src/operator/types/index.ts";
import { checkSharedArchive } from "../../../src/plugin/switchover/archives.ts";
import { send } from "../../../src/plugin/switchover/changes.ts";
import { certificateProblems, userProblems } from "../../../src/plugin/switchover/clients.ts";
import { byPair } from "../../../src/plugin/switchover/pair.ts";
import { readSecret, readSide, type SwitchSide } from "../../../src/plugin/switchover/sides.ts";
import { kubectl } from "../rig/deletions.ts";
import "../rig/server.ts";

const examples = join(import.meta.dirname, "../../../manifests/examples");
const manifest = readFileSync(join(examples, "pair.yaml"), "utf8");

/** One side applies on the server, and the other in the client. */
async function applyToBoth(text: string): Promise<void> {
  const file = join(server.folder, "pair.yaml");
  writeFileSync(file, text);
  for (const flags of [["-n=shop", "--server-side"], ["-n=dr"]]) {
    assert.doesNotMatch(await kubectl("apply", "-f", file, ...flags), /error|invalid/i);
  }
}

function sideIn(namespace: string): Promise<SwitchSide> {
  const { signal } = new AbortController();
  const context = { api, namespace, signal, clock: createClock(), stdout() {}, stderr() {} };
  return readSide({ context, name: "orders", kubeContext: undefined });
}

async function sharesSecrets(): Promise<void> {
  const cwd = server.folder;
  writeFileSync(join(cwd, "identity"), await generateX25519Identity());
  const PATH = `${dirname(findProgram("kubectl", "newest") ?? "")}:${process.env["PATH"]}`;
  const script = [join(examples, "pair-secrets.sh"), "shop", "dr", "etcd.example.com"];
  for (const namespace of ["shop", "dr"]) {
    await kubectl("create", "namespace", namespace);
    await kubectl("-n", namespace, "create", "secret", "generic", "s3-keys");
    // The second run is a renewal, which must keep the CA and the password.
    const file = join(cwd, "secrets.yaml");
    writeFileSync(file, execFileSync("bash", script, { cwd, env: { PATH } }));
    await kubectl("-n", namespace, "apply", "-f", file);
  }
  await applyToBoth(manifest);
  await using _ = startOperator([noElection]);
  const clientSecret = (namespace: string) =>
    until("the clients' Secret", async () => readSecret(await sideIn(namespace), "orders-client"));
  const [{ data }] = await Promise.all([clientSecret("shop"), clientSecret("dr")]);
  // This operator manages no users. A full one copies the CA from that Secret.
  const metadata = { name: "app-credentials", namespace: "shop" };
  await api.create(resources.secrets, { apiVersion: "v1", kind: "Secret", metadata, data });
  const sides = { from: await sideIn("shop"), to: await sideIn("dr") };
  assert.deepEqual([await userProblems(sides), await certificateProblems(sides)], [[], []]);
  await checkSharedArchive(sides);
}

async function appliesAfterDrill(): Promise<void> {
  for (const [from, to] of [
    ["shop", "dr"],
    ["dr", "shop"],
  ] as const) {
    const sides = { from: await sideIn(from), to: await sideIn(to) };
    const changes = [...(await byPair.ARM(sides)), ...(await byPair.HAND_OVER(sides))];
    assert.equal(changes.length, 2);
    for (const change of changes) await send(change);
  }
  await applyToBoth(manifest);
  await applyToBoth(manifest.replace("primary: shop", "primary: dr"));
  for (const namespace of ["shop", "dr"]) {
    assert.equal((await sideIn(namespace)).cluster.spec.pair?.primary, "dr/orders");
  }
}

async function takesManifestAfterPatch(): Promise<void> {
  const patch = (spec: object) => api.patch(resources.etcdClusters, "shop", "orders", { spec });
  await patch({ pair: null });
  const sides = { from: await sideIn("shop"), to: await sideIn("dr") };
  for (const change of await byPair.HAND_OVER(sides)) await send(change);
  await applyToBoth(manifest);
  const { pair } = (await sideIn("shop")).cluster.spec;
  assert.deepEqual(pair, { sides: ["shop/orders", "dr/orders"], primary: "shop/orders" });
  await kubectl("delete", "namespace", "shop", "dr", "--wait=false");
}

register({
  "the manual's pair has the same users, certificates and keys on both sides": sharesSecrets,
  "after a drill, the manifest and its next edit apply without a conflict": appliesAfterDrill,
  "a source that has got spec.pair from the plugin takes the manifest": takesManifestAfterPatch,
});
