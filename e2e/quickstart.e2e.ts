// Runs the commands of the quickstart, the restore drill and the README's demo as they are written,
// all on one cluster. Also checks what happens to the data when a pod or the cluster is deleted.
// Needs a Kubernetes without Quoin's definitions, and leaves it that way.

import assert from "node:assert/strict";
import { copyFileSync, globSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Page, Shell } from "../rigs/manual-page.ts";
import { resources } from "../src/operator/types/index.ts";
import {
  condition,
  createNamespace,
  deleteNamespace,
  execute,
  image,
  kubectl,
  on,
  root,
  secondsSince,
  TestCluster,
  until,
} from "./rig/index.ts";

const namespace = "e2e-quickstart";
const cluster = new TestCluster(namespace, "quickstart");
const spec = { replicas: 3, storage: { size: "1Gi" } };

const readme = new Page("README.md");
const quickstart = new Page("docs/quickstart.md");
const backup = new Page("docs/backup-and-disaster.md");
const restore = new Page("docs/restore.md");
const tagAt = image.lastIndexOf(":");
const shell = new Shell({ IMAGE: image.slice(0, tagAt), TAG: image.slice(tagAt + 1) });

before(async () => {
  await createNamespace(namespace);
  const kubeconfig = join(shell.folder, "kubeconfig");
  copyFileSync(process.env["KUBECONFIG"] ?? "", kubeconfig);
  await shell.run(`export KUBECONFIG=${kubeconfig}
    kubectl config set-context --current --namespace=${namespace}`);
});

after(async () => {
  shell[Symbol.dispose]();
  // After a failure, the release would conflict with the operators of the following files.
  await execute(["helm", "uninstall", "quoin", "--namespace=quoin-system", "--ignore-not-found"]);
  await deleteNamespace(namespace);
});

test(
  "the quickstart installs the operator, creates three members and writes a key",
  on(cluster, async (t) => {
    await shell.run(quickstart.commands("2. Install the operator"));
    const started = performance.now();
    await shell.run(quickstart.commands("3. Create a cluster"));
    t.diagnostic(`apply to Ready, 3 members, images present: ${secondsSince(started)}`);
    const { status } = await cluster.reaches("Available", "True");
    assert.equal(status?.members?.length, 3);
    assert.equal(status?.readyReplicas, 3);
    assert.equal(condition(await cluster.settled(3), "Degraded"), "False AsExpected");
    const output = await shell.run(quickstart.commands("4. Write and read a key"));
    assert.match(output, /^OK\ngreeting\nhello$/m);
    // Later commands run right after restarts. On a busy machine, the default of 5 s is too short.
    await shell.run(
      "alias etcdctl='kubectl exec quickstart-etcdctl -- etcdctl --command-timeout=60s --dial-timeout=60s'",
    );
    assert.match(
      await shell.run(quickstart.commands("5. Check the status")),
      /3 of 3 members ready/,
    );
  }),
);

test("the API server accepts every complete manifest in the manual", async () => {
  const manifests = globSync(["README.md", "docs/*.md"], { cwd: root })
    .flatMap((path) => new Page(path).blocks)
    // The standby's namespace does not exist here.
    .map(({ text }) => text.replaceAll(", namespace: dr}", "}"))
    .filter((text) => text.startsWith("apiVersion: quoin.dev/"));
  assert.ok(manifests.length > 5);
  await kubectl(["create", "--dry-run=server", "-f", "-"], manifests.join("---\n"));
});

test(
  "the real etcdctl puts and gets through the client Service",
  on(cluster, async () => {
    assert.equal(await cluster.etcdctl("put", "greeting", "hello"), "OK\n");
    assert.equal(await cluster.etcdctl("get", "greeting"), "greeting\nhello\n");
    const members = (await cluster.etcdctl("member", "list")).trim().split("\n");
    assert.equal(members.filter((line) => /, started, .*, false$/.test(line)).length, 3);
  }),
);

test(
  "a deleted pod comes back with its data",
  on(cluster, async (t) => {
    const [pod] = await cluster.pods();
    const { name, uid } = pod!.metadata;
    const before = await cluster.memberIds();
    const started = performance.now();
    await cluster.kubectl("delete", "pod", name, "--wait=false");
    const again = await until("the pod to be replaced", async () =>
      (await cluster.pods()).find((it) => it.metadata.name === name && it.metadata.uid !== uid),
    );
    await cluster.settled(3);
    t.diagnostic(`pod deleted to all members healthy: ${secondsSince(started)}`);
    // A serializable read comes from this member's own copy.
    assert.equal(await cluster.getFrom(again.metadata.name, "greeting"), "hello");
    assert.deepEqual(await cluster.memberIds(), before, "it is the same member");
  }),
);

test(
  "the drill restores the quickstart's backup after all volumes are deleted",
  on(cluster, async () => {
    await shell.run(quickstart.commands("6. Take a backup"));
    assert.match(await shell.run(backup.commands("Check backups")), /first .*Succeeded +Restore/);
    const before = await cluster.memberIds();
    await shell.run(restore.commands("Destroy the cluster"));
    await shell.run(restore.commands("Restore it"));
    assert.match(await shell.run(restore.commands("Check the data")), /^greeting\nhello$/m);
    await cluster.settled(3);
    assert.equal(new Set([...before, ...(await cluster.memberIds())]).size, 6);
  }),
);

test(
  "a deleted cluster leaves its volumes, and made again adopts them",
  on(cluster, async () => {
    const volumes = (await cluster.volumes()).map((it) => it.metadata.uid).sort();
    assert.equal(volumes.length, 3);
    const before = await cluster.memberIds();
    await cluster.delete();
    await cluster.gone(
      resources.statefulSets,
      resources.pods,
      resources.services,
      resources.budgets,
    );
    assert.deepEqual((await cluster.volumes()).map((it) => it.metadata.uid).sort(), volumes);

    await cluster.apply(spec);
    const refused = await cluster.reaches("Degraded", "True");
    assert.equal(condition(refused, "Degraded"), "True VolumesFound");
    const found = refused.status?.conditions?.find((it) => it.type === "Degraded");
    assert.match(
      found?.message ?? "",
      /set spec.bootstrap.existingVolumes to Adopt\n.* to Discard/,
    );
    assert.equal((await cluster.pods()).length, 0);

    await cluster.patch({ bootstrap: { existingVolumes: "Adopt" } });
    await cluster.settled(3);
    assert.equal(await cluster.etcdctl("get", "greeting"), "greeting\nhello\n");
    assert.deepEqual(await cluster.memberIds(), before, "they are the same members");
  }),
);

test(
  "the demo leaves a running cluster as it is, and the clean-up commands leave nothing",
  on(cluster, async () => {
    await shell.run(quickstart.commands("Remove the operator"));
    const before = await cluster.memberIds();
    // With KUBECONFIG and QUOIN_IMAGE set, the demo uses this Kubernetes.
    const output = await shell.run(readme.commands("Try it"));
    assert.match(output, /greeting\n +hello from/);
    assert.match(output, /All 101 keys/);
    assert.equal(new Set(output.match(/The cluster token is \S+/g)).size, 2);
    assert.match(await shell.run("npm run demo -- down"), /the operator stays/);
    await cluster.settled(3);
    assert.deepEqual(await cluster.memberIds(), before);

    await shell.run(quickstart.commands("Remove the cluster"));
    const left = () => cluster.kubectl("get", "pods,pvc", "-o", "name");
    await until("all pods and volumes to be gone", async () => (await left()) === "");
    await shell.run("npm run demo -- down");
    assert.doesNotMatch(await kubectl(["get", "crd", "-o", "name"]), /quoin\.dev/);
  }),
);

test("every command of the quickstart and the backup and restore pages has run, or is marked", () => {
  for (const page of [quickstart, backup, restore]) assert.deepEqual(page.unusedHeadings(), []);
});
