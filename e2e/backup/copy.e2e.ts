// A copy of a cluster beside its original, and a restore in place from another cluster's backup.

import assert from "node:assert/strict";
import { test } from "node:test";
import { authority, leaf } from "../../rigs/tls/certificates.ts";
import { resources, type Service } from "../../src/operator/types/index.ts";
import {
  Backups,
  execute,
  kubectl,
  kubectlQuoin,
  on,
  Restores,
  TestCluster,
  useVault,
} from "../rig/index.ts";

const vault = useVault("copy");
const { namespace } = vault;
const orders = new TestCluster(namespace, "orders");
const twin = new TestCluster(namespace, "twin");
const backups = new Backups(namespace, orders.name);
const restores = new Restores(namespace);
const labels = { app: "orders-etcd" };
const hostname = "orders.etcd.example.com";

const quoin = (...args: string[]): Promise<string> =>
  execute([kubectlQuoin, "-n", namespace, ...args]);
const etcdctl = ({ name }: TestCluster, ...args: string[]): Promise<string> =>
  quoin("exec", name, "--", ...args, "--command-timeout=60s", "--dial-timeout=60s");

async function apply(apiVersion: string, kind: string, name: string, fields: object) {
  const object = { apiVersion, kind, metadata: { name, namespace }, ...fields };
  await kubectl(["apply", "-f", "-"], JSON.stringify(object));
  return { name };
}

async function givenTls(): Promise<object> {
  const ca = authority("the company");
  const hosts = [`*.orders-peer.${namespace}.svc`, `orders-client.${namespace}.svc`];
  const give = (commonName: string) => {
    const { cert, key } = leaf(ca, { commonName, hosts });
    const stringData = { "tls.crt": cert, "tls.key": key, "ca.crt": ca.cert };
    return apply("v1", "Secret", commonName, { stringData });
  };
  return {
    client: { mode: "Secret", secretRef: await give("web"), clientSecretRef: await give("admin") },
    peer: { mode: "Secret", secretRef: await give("peers") },
  };
}

const podsWith = async (selector: string): Promise<string[]> =>
  (await orders.kubectl("get", "pods", "-l", selector, "-o=name")).trim().split("\n");

test(
  "the original has a load balancer, pod labels, given certificates and authentication",
  on(orders, async () => {
    await vault.putSecret();
    await orders.apply({
      replicas: 1,
      storage: { size: "1Gi" },
      tls: await givenTls(),
      auth: { enabled: true },
      pod: { labels },
      clientService: {
        type: "LoadBalancer",
        annotations: { "external-dns.kubernetes.io/hostname": hostname },
      },
    });
    const spec = { podSelector: { matchLabels: labels }, ingress: [{ ports: [{ port: 2379 }] }] };
    await apply("networking.k8s.io/v1", "NetworkPolicy", "etcd", { spec });
    await orders.statusReaches("authentication", ({ auth }) => auth?.enabled === true);
    await etcdctl(orders, "put", "/colour", "blue");
    await backups.begin("night", { destination: vault.destination("production") });
    await backups.succeeded("night");
  }),
);

test(
  "the copy serves with the same protection, and under none of the original's names",
  on(twin, async (t) => {
    const printed = await quoin("restore", twin.name, "--backup=night", "--wait");
    t.diagnostic(printed);
    const { status } = await twin.settled(1);
    assert.partialDeepStrictEqual(status, {
      tls: { client: "Operator", peer: "Operator" },
      auth: { enabled: true },
    });
    const [, advised = ""] = /: kubectl quoin (.* exec .*)/.exec(printed) ?? [];
    const args = advised.split(" ").map((it) => it.replaceAll('"', ""));
    assert.match(await execute([kubectlQuoin, ...args]), /^\/colour$/m);
    await assert.rejects(
      quoin("exec", twin.name, "--secret=twin-client", "--", "get", "/colour"),
      /permission denied/,
    );

    const services = await twin.owned<Service>(resources.services);
    assert.deepEqual(new Set(services.map(({ spec }) => spec?.type)), new Set(["ClusterIP"]));
    assert.ok(!JSON.stringify(services).includes(hostname));
    const labelled = await podsWith("app=orders-etcd");
    assert.ok(
      labelled.every((it) => it.startsWith("pod/orders-")),
      labelled.join(),
    );
    const policy = await twin.kubectl("describe", "networkpolicy", "twin-etcd");
    const [, selector = ""] = /PodSelector: +(.*)/.exec(policy) ?? [];
    assert.ok((await podsWith(selector)).includes(`pod/${(await twin.pods())[0]?.metadata.name}`));
    assert.match(policy, /To Port: 2379/);

    const user = { clusterRef: { name: twin.name }, roles: ["root"] };
    await apply("quoin.dev/v1alpha1", "EtcdUser", "reader", { spec: user });
    await twin.kubectl("wait", "--for=condition=Ready", "--timeout=120s", "etcduser/reader");
    const asUser = ["--secret=reader-credentials", "--", "get", "/colour"];
    assert.match(await quoin("exec", twin.name, ...asUser), /blue/);
  }),
);

test(
  "a restore in place takes the original's backup only on request, and stores nothing in its storage",
  on(twin, async () => {
    await etcdctl(twin, "put", "/colour", "red");
    const refresh = ["restore", twin.name, "--backup=night", "--in-place", "--wait"];
    const consent = `--source-cluster=${namespace}/orders`;
    await assert.rejects(quoin(...refresh), new RegExp(consent));
    await restores.begin("applied", twin.name, { source: { backupRef: { name: "night" } } });
    await restores.reaches("applied", "Rejected");

    const destination = vault.destination("staging");
    await new Backups(namespace, twin.name).makeSchedule("own", {
      destination,
      schedule: "@yearly",
    });
    await quoin(...refresh, consent, "--name=refresh");
    const { status } = await restores.get("refresh");
    const safety = await backups.get(status?.safetyBackup ?? "");
    assert.match(safety.status?.artifact?.uri ?? "", /^s3:\/\/vault\/staging\//);
    assert.match(await etcdctl(twin, "get", "/colour"), /blue/);
  }),
);
