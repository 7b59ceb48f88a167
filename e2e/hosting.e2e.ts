// Quoin's side of the recipes for hosted control planes in docs/integrations.md, and spec.quotas.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { Page } from "../rigs/manual-page.ts";
import { Client } from "../src/client/index.ts";
import { QuotasClient } from "../src/client/tenants/index.ts";
import { issueLeaf } from "../src/pki/index.ts";
import { authpb } from "../src/proto/index.ts";
import {
  Backups,
  condition,
  execute,
  kubectl,
  on,
  Restores,
  secretField,
  TestCluster,
  until,
  useNamespace,
} from "./rig/index.ts";

const namespace = useNamespace("hosting");
const cluster = new TestCluster(namespace, "orders");
const page = new Page("docs/integrations.md");
const block = (heading: string, index: number): string =>
  page.blocks.filter((it) => it.heading === heading)[index]?.text ?? "";
const field = (secret: string, key: string): Promise<string> => secretField(namespace, secret, key);

async function connect(...pems: readonly (string | Promise<string>)[]): Promise<Client> {
  const [ca, cert, key] = (await Promise.all(pems)).map((it) => Buffer.from(it));
  assert.ok(ca && cert && key);
  const access = await cluster.access();
  return new Client({ ...access, tls: { ...access.tls, ca, cert, key } });
}

async function createUser(manifest: string): Promise<void> {
  await kubectl(["-n", namespace, "apply", "-f", "-"], manifest);
  await cluster.kubectl("wait", "--for=condition=Ready", "etcduser", "--all", "--timeout=180s");
}

/** The certificate and the key that a part of the DataStore refers to. */
function dataStore(part: "certificateAuthority" | "clientCertificate"): Promise<string[]> {
  const { certificate, privateKey } = parse(block("Kamaji", 2)).spec.tlsConfig[part];
  return Promise.all(
    [certificate, privateKey].map(({ secretReference: it }) => field(it.name, it.keyPath)),
  );
}

const asKamaji = async (): Promise<Client> =>
  connect(field("orders-ca", "ca.crt"), ...(await dataStore("clientCertificate")));

const hasRules = (wanted: string): Promise<unknown> =>
  until(`the quotas ${wanted}`, async () => {
    using root = await asKamaji();
    const { rules } = await new QuotasClient(root).list();
    assert.equal(rules.map((it) => `${Buffer.from(it.prefix)} ${it.bytes}`).join(), wanted);
    return true;
  });

test(
  "HyperShift's key names and Cluster API's Secrets hold certificates that work",
  on(cluster, async () => {
    await cluster.apply({
      replicas: 3,
      storage: { size: "1Gi" },
      ...parse(block("HyperShift", 0)).spec,
    });
    await cluster.settled(3);
    await execute(["bash", "-ec", page.commands("HyperShift").replace(/shop\S*/g, namespace)]);
    assert.ok(await field("orders-client", "etcd-client-ca.crt"));
    using hosted = await connect(
      cluster.kubectl("get", "configmap", "etcd-ca", "-o=jsonpath={.data.ca\\.crt}"),
      ...["etcd-client.crt", "etcd-client.key"].map((it) => field("orders-client", it)),
    );
    await hosted.kv.put("hypershift", "1");

    await createUser(block("Cluster API", 0));
    await execute(["bash", "-ec", page.commands("Cluster API").replaceAll("shop", namespace)]);
    using machine = await connect(
      field("edge-etcd", "tls.crt"),
      ...["tls.crt", "tls.key"].map((it) => field("edge-apiserver-etcd-client", it)),
    );
    await machine.kv.put("cluster-api", "1");
  }),
);

test(
  "a tenant that is made as Kamaji makes it has a quota from its first key on",
  on(cluster, async () => {
    await createUser(block("Kamaji", 1));
    await cluster.patch({ auth: { ignoredClients: ["orders-client"] } });
    await cluster.patch(parse(block("Kamaji", 0)).spec);
    await cluster.reaches("Ready", "True");
    await hasRules("/ 104857600");
    using root = await asKamaji();
    await root.auth.userAdd("blue", "", { noPassword: true });
    await root.auth.roleAdd("blue");
    await root.auth.roleGrantPermission("blue", authpb.PermissionType.READWRITE, {
      key: "/blue/",
      rangeEnd: "/blue0",
    });
    await root.auth.userGrantRole("blue", "blue");
    const [cert = "", key = ""] = await dataStore("certificateAuthority");
    const validity = {
      notBefore: new Date(Date.now() - 60_000),
      notAfter: new Date(Date.now() + 3_600_000),
    };
    const leaf = issueLeaf(
      { cert, key },
      { ...validity, commonName: "blue", hosts: [], usages: ["client"] },
    );
    using tenant = await connect(cert, leaf.cert, leaf.key);
    await until("the tenant's first put", () => tenant.kv.put("/blue/a", "x".repeat(600)));
    await assert.rejects(tenant.kv.put("/green/a", "x"), /permission denied/);

    await cluster.patch({ quotas: [{ prefix: "/", eachChild: true, bytes: "1k" }] });
    await hasRules("/ 1000");
    await assert.rejects(tenant.kv.put("/blue/b", "x".repeat(600)), /database space exceeded/);
  }),
);

test(
  "after a restore the quotas are the spec's, beside one that was set by hand",
  on(cluster, async () => {
    using root = await asKamaji();
    await new QuotasClient(root).set({ prefix: Buffer.from("/hand/"), bytes: 5 });
    const backups = new Backups(namespace, cluster.name);
    const restores = new Restores(namespace);
    const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
    const metadata = { name: "backups", namespace };
    await kubectl(
      ["apply", "-f", "-"],
      JSON.stringify({ apiVersion: "v1", kind: "PersistentVolumeClaim", metadata, spec }),
    );
    await backups.begin("before", { destination: { pvc: { claimName: metadata.name } } });
    await backups.succeeded("before");
    await cluster.patch({ quotas: [{ prefix: "/blue/", bytes: "2k" }] });
    await hasRules("/blue/ 2000,/hand/ 5");
    await restores.begin("back", cluster.name, { source: { backupRef: { name: "before" } } });
    await restores.reaches("back", "Completed");
    await hasRules("/blue/ 2000,/hand/ 5");
  }),
);

test(
  "a rollback is refused by its version, and costs no member its data",
  on(cluster, async () => {
    const members = async (): Promise<unknown> =>
      (await cluster.settled(3)).status?.members?.map((it) => it.id);
    const before = await members();
    await cluster.patch({ version: "0.7.0" });
    assert.equal(
      condition(await cluster.reaches("Degraded", "True"), "Degraded"),
      "True ImageTooOld",
    );
    await cluster.patch({ version: null });
    assert.deepEqual(await members(), before);
  }),
);
