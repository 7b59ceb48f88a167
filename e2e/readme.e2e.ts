// Applies the README's manifest, runs its restore, and then loses the namespace.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Page } from "../rigs/manual-page.ts";
import {
  Backups,
  execute,
  kubectl,
  kubectlQuoin,
  on,
  prepareNamespace,
  TestCluster,
  useVault,
} from "./rig/index.ts";

const heading = "A cluster with backups";
const readme = new Page("README.md");
const vault = useVault("readme");
const { namespace } = vault;
const orders = new TestCluster(namespace, "orders");
const backups = new Backups(namespace, orders.name);

/** Only the storage differs from the README. */
async function applyManifest(): Promise<void> {
  const { text } = readme.blocks.find((it) => it.heading === heading) ?? assert.fail(heading);
  const [destination, ...others] = text.match(/(?<=s3: )\{.*\}/g) ?? [];
  assert.ok(destination !== undefined && others.length === 0, "the storage is named once");
  const storage = JSON.stringify(vault.destination("production").s3);
  await vault.putSecret();
  await kubectl(["-n", namespace, "apply", "-f", "-"], text.replace(destination, storage));
  await orders.settled(3);
  await backups.archived("nightly");
}

async function putAndArchive(key: string, value: string): Promise<void> {
  await orders.etcdctl("put", key, value);
  await backups.archived("nightly");
}

test(
  "the manifest starts an empty cluster with an archive and verified backups",
  on(orders, async () => {
    await applyManifest();
    assert.ok((await orders.get()).status?.startedEmpty);
    await backups.runNow("nightly", "first");
    assert.equal((await backups.succeeded("first")).status?.verified?.kind, "Restore");
  }),
);

test(
  "the command takes the cluster back to before a mistake",
  on(orders, async () => {
    await putAndArchive("order-1", "paid");
    const target = `--to=${new Date().toISOString()}`;
    await backups.archived("nightly");
    await putAndArchive("order-1", "wrong");
    const { history } = await backups.archived("nightly");

    // The cluster is not yet ten minutes old.
    const [, , ...args] = readme.commands(heading).replace("--to=10m", target).trim().split(" ");
    await execute([kubectlQuoin, "-n", namespace, ...args]);
    await orders.settled(3);
    assert.equal(await orders.etcdctl("get", "order-1"), "order-1\npaid\n");
    await backups.archiveShows("nightly", "a new history", (it) => it.history !== history);
  }),
);

test(
  "after the loss of the namespace, the same manifest brings back the last archived write",
  on(orders, async () => {
    await backups.archived("nightly");
    await putAndArchive("order-2", "sent");
    await prepareNamespace(namespace);
    await applyManifest();
    const found = await orders.etcdctl("get", "order-", "--prefix");
    assert.equal(found, "order-1\npaid\norder-2\nsent\n");
  }),
);
