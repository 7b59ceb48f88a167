// Tests what `kubectl quoin restore` gives a new cluster from the one that was backed up.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { root } from "../../rigs/checkout.ts";
import { authority, leaf } from "../../rigs/tls/certificates.ts";
import { createClock } from "../../src/io/index.ts";
import { type KubeApi, KubeError, type Resource } from "../../src/operator/runtime/index.ts";
import type { EtcdClusterSpec, EtcdRestore, KubeObject } from "../../src/operator/types/index.ts";
import { restore } from "../../src/plugin/backups/restore.ts";
import type { CommandLine } from "../../src/plugin/commands/line.ts";
import type { CommandContext } from "../../src/plugin/context.ts";

const base = { replicas: 3, storage: { size: "8Gi" } };
const object = (kind: string, name: string, fields: object): KubeObject => ({
  apiVersion: "v1",
  kind,
  metadata: { name, namespace: "shop" },
  ...fields,
});

interface Scene {
  readonly status?: object;
  readonly objects?: readonly KubeObject[];
  /** A kind that the user may not read. */
  readonly forbidden?: string;
}

/** Restores a backup of `orders` as `twin`. `stored` are the objects afterwards, in the order of their creation. */
async function copyOf(spec: object, { status, objects = [], forbidden }: Scene = {}) {
  let stored = [
    object("EtcdCluster", "orders", { spec: { ...base, ...spec }, status }),
    object("EtcdBackup", "night", { spec: { clusterRef: { name: "orders" } } }),
    ...objects,
  ];
  const all = ({ kind }: Resource) => {
    if (kind === forbidden) throw new KubeError(403, "Forbidden", "forbidden");
    return stored.filter((it) => it.kind === kind);
  };
  const api = {
    get: async (resource: Resource, _namespace: string, name: string) =>
      all(resource).find(({ metadata }) => metadata.name === name) ??
      Promise.reject(new KubeError(404, "NotFound", name)),
    async list(resource: Resource, { labelSelector = "" }) {
      const [key = "", value] = labelSelector.split("=");
      return { items: all(resource).filter(({ metadata }) => metadata.labels?.[key] === value) };
    },
    async create(_resource: Resource, made: KubeObject, _signal?: AbortSignal, mode?: string) {
      if (mode === undefined) stored.push(made);
      return made;
    },
    async delete(_resource: Resource, _namespace: string, name: string) {
      stored = stored.filter(({ metadata }) => metadata.name !== name);
    },
  } as unknown as KubeApi;
  let text = "";
  const stdout = (more: string) => (text += more);
  const context = { api, namespace: "shop", clock: createClock(), stdout };
  const line = { cluster: "twin", flags: { backup: "night" } };
  await restore(line as CommandLine, context as unknown as CommandContext);
  const copied = (stored.at(-1) as EtcdRestore).spec.clusterSpec as EtcdClusterSpec;
  return { spec: copied, text, policies: stored.filter(({ kind }) => kind === "NetworkPolicy") };
}

const example = (name: string): object =>
  parse(readFileSync(`${root}/manifests/examples/${name}.yaml`, "utf8")).spec;

test("a copy gets nothing that names the original or its clients", async () => {
  const mark = { "example.com/of": "orders" };
  const scheduleRef = { name: "orders" };
  const mesh = { "sidecar.istio.io/inject": "true" };
  const kept = {
    etcdOptions: { quotaBackendBytes: 5 },
    deletionProtection: true,
    auth: { enabled: true, secretRef: { name: "login" } },
    job: { serviceAccountName: "reader" },
  };
  const files = {
    volumes: [{ name: "files" }],
    volumeMounts: [{ name: "files", mountPath: "/f" }],
  };
  const { spec, text } = await copyOf({
    ...example("load-balancer"),
    ...kept,
    serviceAliases: ["orders"],
    clientSecretTemplate: { annotations: mark },
    finalBackup: { scheduleRef },
    hibernation: { backup: { scheduleRef } },
    pair: { sides: ["shop/orders", "dr/orders"] },
    updateStrategy: { type: "Supervised", approved: "orders" },
    extraArgs: [
      "--auth-token=jwt,priv-key=/orders",
      "--peer-cert-allowed-cn=orders",
      "--metrics=basic",
    ],
    tls: {
      client: {
        mode: "CertManager",
        issuerRef: scheduleRef,
        extraHosts: ["orders"],
        allowPlaintext: true,
      },
    },
    pod: {
      labels: { ...mark, ...mesh },
      annotations: { "external-dns.kubernetes.io/hostname": "orders.example.com" },
      containers: [{ name: "orders-tunnel", volumeMounts: [{ name: "orders-token" }] }],
      initContainers: [{ name: "chown" }, { name: "orders-agent", restartPolicy: "Always" }],
      ...files,
      volumes: [...files.volumes, { name: "orders-token" }],
    },
    fieldOfANewerRelease: "orders",
  });
  assert.deepEqual(spec, {
    ...base,
    ...kept,
    updateStrategy: { type: "Supervised" },
    extraArgs: ["--metrics=basic"],
    tls: { client: { mode: "Operator" } },
    pod: { labels: mesh, annotations: {}, initContainers: [{ name: "chown" }], ...files },
  });
  assert.match(text, /Not copied .*clientService.*pod\.labels/);
  assert.match(text, /EtcdUser.*\n.*as root.* exec twin -- get/);
});

test("a copy keeps given certificates only if they name it", async () => {
  const ca = authority("company");
  const secret = (name: string, ...hosts: string[]) =>
    object("Secret", name, { data: { "tls.crt": btoa(leaf(ca, { hosts }).cert) } });
  const client = { mode: "Secret", secretRef: { name: "web" }, clientSecretRef: { name: "admin" } };
  const tls = { client, peer: { mode: "Secret", secretRef: { name: "peers" } } };
  const own = { mode: "Operator" };
  const members = "*.twin-peer.shop.svc";
  const both = [secret("web", members, "twin-client.shop.svc"), secret("peers", members)];
  for (const [scene, wanted] of [
    [{ objects: both }, tls],
    [{ objects: [secret("web", members), secret("peers", members)] }, { ...tls, client: own }],
    [{ objects: [secret("peers", "*.orders-peer.shop.svc")] }, { client: own, peer: own }],
    [
      { objects: both, forbidden: "Secret" },
      { client: own, peer: own },
    ],
  ] as const) {
    assert.deepEqual((await copyOf({ tls }, scene)).spec.tls, wanted);
  }
});

test("a copy keeps TLS and authentication that the original's spec does not show", async () => {
  const status = { tls: { client: "Secret", peer: "Disabled" }, auth: { enabled: true } };
  const wanted = { ...base, tls: { client: { mode: "Operator" } }, auth: { enabled: true } };
  assert.deepEqual((await copyOf({}, { status })).spec, wanted);
  const tls = { client: { mode: "Disabled" } };
  assert.deepEqual((await copyOf({ tls }, { status })).spec, wanted, "the operator needs a login");
  const auth = { enabled: true, secretRef: { name: "login" } };
  assert.deepEqual((await copyOf({ tls, auth })).spec, { ...base, tls, auth });
});

const byName = {
  matchExpressions: [{ key: "quoin.dev/cluster", operator: "In", values: ["twin"] }],
};
const pod = { labels: { app: "etcd" } };
const ofOriginal = { matchLabels: pod.labels };
const ofShop = { matchLabels: { app: "shop" } };

test("the rules that spread the original's members spread those of the copy", async () => {
  const placement = (labelSelector: object) => ({
    topologySpreadConstraints: [{ labelSelector }],
    affinity: {
      podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ labelSelector }] },
      podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ labelSelector: ofShop }] },
    },
  });
  for (const selector of [ofOriginal, { matchLabels: { "quoin.dev/cluster": "orders" } }]) {
    const { spec } = await copyOf({ pod: { ...pod, ...placement(selector) } });
    assert.deepEqual(spec.pod, { labels: {}, ...placement(byName) });
  }
});

const policy = (name: string, podSelector: object, ...from: object[]) =>
  object("NetworkPolicy", name, {
    spec: { podSelector, ingress: [{ from: from.map((it) => ({ podSelector: it })) }] },
  });

test("a copy gets the original's network policies before it is requested", async () => {
  const objects = [
    policy("etcd", ofOriginal, ofShop, ofOriginal),
    policy("all", {}),
    policy("shop", ofShop),
  ];
  const { policies } = await copyOf({ pod }, { objects });
  const [made, ...more] = policies.slice(objects.length);
  assert.deepEqual([made?.spec, more], [policy("", byName, ofShop, byName, ofOriginal).spec, []]);

  const wide = { ...policy("", byName, {}), metadata: { ...made?.metadata, name: "twin-old" } };
  const again = await copyOf({ pod }, { objects: [...policies, wide] });
  assert.deepEqual(again.policies, policies, "those of an earlier copy are replaced");

  const prepared = [...objects, policy("mine", byName)];
  assert.deepEqual((await copyOf({ pod }, { objects: prepared })).policies, prepared);
  await assert.rejects(copyOf({}, { forbidden: "NetworkPolicy" }), /may not list networkpolicies/);
});
