// A user starts from the README's manifest and only follows `kubectl quoin check`. The cluster must then
// survive the loss of its namespace. The file runs alone, because it creates a priority class.

import assert from "node:assert/strict";
import { mkdtempDisposableSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { type CheckReport, mendIn } from "../../rigs/kube/mends.ts";
import { Page } from "../../rigs/manual-page.ts";
import { NotYet } from "../../rigs/until.ts";
import { labelZone, quantityBytes } from "../../src/operator/cluster/objects/index.ts";
import { paste } from "../rig/advice.ts";
import {
  Backups,
  kubectl,
  on,
  prepareNamespace,
  root,
  TestCluster,
  until,
  useVault,
  Writers,
} from "../rig/index.ts";

const vault = useVault("check");
const { namespace } = vault;
const orders = new TestCluster(namespace, "orders");
const backups = new Backups(namespace, orders.name);
const apply = (text: string) => kubectl(["-n", namespace, "apply", "-f", "-"], text);

/** The check `auth` asks for these first. The writers use the shared certificate. */
const application = `
apiVersion: quoin.dev/v1alpha1
kind: EtcdRole
metadata: {name: app}
spec: {clusterRef: {name: orders}, permissions: [{access: ReadWrite, prefix: ""}]}
---
apiVersion: quoin.dev/v1alpha1
kind: EtcdUser
metadata: {name: orders-client}
spec: {clusterRef: {name: orders}, roles: [app], authentication: {type: ExternalCertificate}}
`;

interface Node {
  readonly metadata: { readonly labels: Record<string, string> };
  readonly status: { readonly allocatable: { readonly memory: string } };
}

/** Skips only what this Kubernetes cannot give. A member of the README's cluster requests 4.2 GiB. */
async function skipFlags(): Promise<string> {
  const nodes: Node[] = JSON.parse(await kubectl(["get", "nodes", "-o", "json"])).items;
  const places = nodes.map((it) =>
    Math.floor(quantityBytes(it.status.allocatable.memory) / 2 ** 30 / 4.5),
  );
  const lacks = {
    zones: new Set(nodes.map((it) => it.metadata.labels[labelZone])).size < 3,
    placement: nodes.length < 3,
    memory: places.reduce((a, b) => a + b) < 4,
  };
  return Object.entries(lacks)
    .flatMap(([name, isLacking]) => (isLacking ? `--skip=${name}` : []))
    .join(" ");
}

/** Resolves once every check passes. Without `folder`, the user mends nothing. */
async function untilPassed(folder?: string): Promise<CheckReport> {
  const command = `kubectl quoin -n ${namespace} check orders ${await skipFlags()}`;
  const followed = new Set<string>();
  const look = async (): Promise<CheckReport> => {
    await orders.settled(3);
    await backups.archived("nightly");
    const report: CheckReport = JSON.parse(await paste(`${command} -o json || true`)).clusters[0];
    const left = report.checks.filter((it) => it.result !== "passed");
    if (left.length === 0) return report;
    for (const { name, message } of folder ? left : []) {
      if (followed.has(name) || !/^- .*\b(run|add \{|apply the output)/m.test(message)) continue;
      if (name === "auth") await apply(application);
      await paste(`cd ${folder} && ${mendIn(message, `kubectl -n ${namespace}`)}`);
      followed.add(name);
    }
    throw new NotYet(JSON.stringify(left));
  };
  console.log(await paste(`${command} || true`));
  const report = await until("every check to pass", look, 600);
  console.log(await paste(command));
  return report;
}

/** The objects as the user's files have them, with each edit and without what Kubernetes adds. */
async function filesOf(...names: string[]): Promise<string> {
  const { items } = JSON.parse(await orders.kubectl("get", ...names, "-o", "json"));
  const files = items.map(
    ({ status: _, metadata, ...rest }: { status: unknown; metadata: { name: string } }) => ({
      ...rest,
      metadata: { name: metadata.name },
    }),
  );
  return JSON.stringify({ apiVersion: "v1", kind: "List", items: files });
}

test(
  "a user who follows the checks gets all archived writes back after a loss of the namespace",
  on(orders, async (t) => {
    t.after(async () => {
      await kubectl(["delete", "priorityclass", "etcd-members", "--ignore-not-found"]);
      await orders.patch({ deletionProtection: false });
    });
    using folder = mkdtempDisposableSync(`${tmpdir()}/quoin-check-`);
    symlinkSync(`${root}/charts`, `${folder.path}/charts`);
    const heading = "A cluster with backups";
    const { text } =
      new Page("README.md").blocks.find((it) => it.heading === heading) ?? assert.fail();
    await vault.putSecret();
    await apply(
      text.replace(/(?<=s3: )\{.*\}/, JSON.stringify(vault.destination("production").s3)),
    );
    await orders.settled(3);
    await orders.etcdctl("put", "first", "before any mend");

    const { secrets } = await untilPassed(folder.path);
    const keptSecrets = await filesOf("secrets", ...secrets.map((it) => it.name));
    const manifests = await filesOf(
      "networkpolicies,etcdclusters,etcdbackupschedules,etcdroles,etcdusers",
    );
    await assert.rejects(
      kubectl(["delete", "namespace", namespace, "--dry-run=server"]),
      /deletionProtection/,
    );

    const access = await orders.access();
    await using writers = new Writers(access, "writer/");
    await writers.progress(100);
    const archivedMs = performance.now();
    await backups.archived("nightly");
    await orders.patch({ deletionProtection: false });
    await prepareNamespace(namespace);
    t.diagnostic(await writers.stop());

    await apply(keptSecrets);
    await apply(manifests);
    await untilPassed();
    assert.match(await orders.etcdctl("get", "first"), /before any mend/);
    // The client still has its old certificate, which the kept CA accepts.
    const { endpoints } = await orders.access();
    const { kept, revision } = await writers.assertWholeUpToItsEnd({ ...access, endpoints });
    assert.ok(
      kept >= 100 && (writers.firstAbove(revision) ?? archivedMs) >= archivedMs,
      `${kept} writes are back`,
    );
  }),
);
