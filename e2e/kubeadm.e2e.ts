// The image in kubeadm's static pod for etcd, under a real kubelet. The manifest follows Kubernetes'
// cmd/kubeadm/app/phases/etcd/local.go.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { authority, leaf } from "../rigs/certificates.ts";
import type { Pod } from "../src/operator/types/index.ts";
import {
  createNamespace,
  deleteNamespace,
  execute,
  image,
  kubectl,
  loadImage,
  until,
} from "./rig/index.ts";

const namespace = "e2e-kubeadm";
/** The last node. In a cluster of three, no other store listens there. */
const node = (await kubectl(["get", "nodes", "-o=jsonpath={.items[-1:].metadata.name}"])).trim();
const address = await kubectl(["get", "node", node, "-o=jsonpath={.status.addresses[0].address}"]);
const onNode = (line: string, input?: string): Promise<string> =>
  execute(["bash", "e2e/cluster/node.sh", "exec", node.slice(4), "sh", "-euc", line], input);
const url = (host: string, port: number): string =>
  `https://${host.includes(":") ? `[${host}]` : host}:${port}`;

const pki = "/etc/kubernetes/pki/etcd";
/** A node's /etc is the machine's, so the certificates and the manifest are in its own /var/lib. */
const hostPki = "/var/lib/etcd-pki";
const manifestFile = "/var/lib/static-pods/etcd.yaml";

/** What differs between kubeadm's releases. */
interface Kubeadm {
  readonly flags: readonly string[];
  readonly probes: Readonly<Record<string, string>>;
  /** Overrides fields of the container. */
  readonly changes?: object;
}

const for35 = [
  "--experimental-initial-corrupt-check=true",
  "--experimental-watch-progress-notify-interval=5s",
];
const for36 = ["--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s"];
const byHealth = {
  livenessProbe: "/health?exclude=NOSPACE&serializable=true",
  startupProbe: "/health?serializable=false",
};
const byChecks = { livenessProbe: "/livez", readinessProbe: "/readyz", startupProbe: "/readyz" };

function staticPod(name: string, { flags, probes, changes }: Kubeadm, runAsUser?: number): object {
  const [client, peer] = [url(address, 2379), url(address, 2380)];
  const command = [
    "etcd",
    `--name=${node}`,
    "--data-dir=/var/lib/etcd",
    `--listen-client-urls=${url("127.0.0.1", 2379)},${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=${node}=${peer}`,
    "--listen-metrics-urls=http://127.0.0.1:2381",
    "--snapshot-count=10000",
    ...Object.entries({ "": "server", "peer-": "peer" }).flatMap(([side, file]) => [
      `--${side}cert-file=${pki}/${file}.crt`,
      `--${side}key-file=${pki}/${file}.key`,
      `--${side}trusted-ca-file=${pki}/ca.crt`,
      `--${side}client-cert-auth=true`,
    ]),
    ...flags,
  ];
  // kubeadm probes every ten seconds.
  const probeOf = (path: string): object => ({
    httpGet: { host: "127.0.0.1", path, port: 2381, scheme: "HTTP" },
    ...{ periodSeconds: 1, timeoutSeconds: 15, failureThreshold: 120 },
  });
  const volume = (name: string, path: string): object => ({
    name,
    hostPath: { path, type: "DirectoryOrCreate" },
  });
  const container = {
    ...{ name: "etcd", image, imagePullPolicy: "IfNotPresent", command },
    resources: { requests: { cpu: "100m", memory: "100Mi" } },
    volumeMounts: [
      { name: "etcd-data", mountPath: "/var/lib/etcd" },
      { name: "etcd-certs", mountPath: pki },
    ],
    ...Object.fromEntries(Object.entries(probes).map(([kind, path]) => [kind, probeOf(path)])),
    ...changes,
  };
  const spec = {
    containers: [container],
    hostNetwork: true,
    priority: 2000001000,
    priorityClassName: "system-node-critical",
    securityContext: { seccompProfile: { type: "RuntimeDefault" }, runAsUser },
    volumes: [volume("etcd-data", "/var/lib/etcd"), volume("etcd-certs", hostPki)],
  };
  return { apiVersion: "v1", kind: "Pod", metadata: { name, namespace }, spec };
}

/** Replaces the manifest, and returns the name of the pod that mirrors it in the API. */
async function put(name: string, kubeadm: Kubeadm, runAsUser?: number): Promise<string> {
  const manifest = JSON.stringify(staticPod(name, kubeadm, runAsUser));
  await onNode(`cat >/var/lib/etcd.next; mv /var/lib/etcd.next ${manifestFile}`, manifest);
  return `${name}-${node}`;
}

const inNamespace = (...args: string[]): Promise<string> => kubectl(["-n", namespace, ...args]);

const tls = [`--cacert=${pki}/ca.crt`, `--cert=${pki}/peer.crt`, `--key=${pki}/peer.key`];
const etcdctl = (pod: string, ...args: string[]): Promise<string> =>
  inNamespace("exec", pod, "--", "etcdctl", `--endpoints=${url(address, 2379)}`, ...tls, ...args);

async function ready(pod: string): Promise<void> {
  // All pods have the same ports, so the last one could answer this one's probes.
  await logs(pod, /ready to serve client requests/);
  const isReady = async (): Promise<boolean | undefined> => {
    const { status }: Pod = JSON.parse(await inNamespace("get", "pod", pod, "-o=json"));
    return status?.containerStatuses?.[0]?.ready;
  };
  await until(`${pod} to be ready`, isReady, 180, 500);
}

async function logs(pod: string, text: RegExp): Promise<void> {
  const isLogged = async (): Promise<boolean> => text.test(await inNamespace("logs", pod));
  await until(`${pod} to log ${text}`, isLogged, 180, 500);
}

before(async () => {
  await createNamespace(namespace);
  const likeKubeSystem = "pod-security.kubernetes.io/enforce=privileged";
  await kubectl(["label", "namespace", namespace, "--overwrite", likeKubeSystem]);
  await onNode(`mkdir -m 700 /var/lib/etcd; mkdir ${hostPki}`);
  const ca = authority("etcd-ca");
  const { cert, key } = leaf(ca, { hosts: ["127.0.0.1", address] });
  const files = { "ca.crt": ca.cert, "server.crt": cert, "peer.crt": cert };
  for (const [name, text] of Object.entries({ ...files, "server.key": key, "peer.key": key })) {
    await onNode(`umask ${name.endsWith(".key") ? "077" : "022"}; cat >${hostPki}/${name}`, text);
  }
});
after(async () => {
  await onNode(`rm -f ${manifestFile}`);
  await deleteNamespace(namespace);
  await onNode(`rm -rf /var/lib/etcd ${hostPki}`);
});

test("as the image's own user, the member says that it cannot use root's folder", async () => {
  const pod = await put("own-user", { flags: for35, probes: byHealth });
  await logs(pod, /cannot access data directory.*permission denied/);
});

test("as root, it runs with each of kubeadm's manifests, and keeps its data", async () => {
  const manifests = {
    "etcd35-health": { flags: for35, probes: byHealth },
    etcd35: { flags: for35, probes: byChecks },
    etcd36: { flags: for36, probes: byChecks },
  };
  let pod = "";
  for (const [name, kubeadm] of Object.entries(manifests)) {
    pod = await put(name, kubeadm, 0);
    await ready(pod);
    const liveness = `fetch("http://127.0.0.1:2381${kubeadm.probes.livenessProbe}")`;
    const script = `${liveness}.then((it) => console.log(process.getuid(), it.status))`;
    assert.equal((await inNamespace("exec", pod, "--", "node", "-e", script)).trim(), "0 200");
    await etcdctl(pod, "put", name, "v");
  }
  const keys = await etcdctl(pod, "get", "etcd", "--prefix", "--keys-only");
  assert.deepEqual(keys.trim().split(/\s+/), Object.keys(manifests).sort());
});

test("with the variable, it converts a folder that etcd has used, and etcd then fails", async () => {
  const built = await execute(["bash", "e2e/cluster/images.sh", "etcd", "etcd36"]);
  const [tarball = "", etcdImage] = built.split("\n");
  await loadImage(tarball);
  // The last test's member may still be stopping, so these pods have another folder.
  const flags = [...for36, "--data-dir=/var/lib/etcd/used"];
  const swap = (name: string, changes: object): Promise<string> =>
    put(name, { flags, probes: byChecks, changes }, 0);
  const read = async (pod: string): Promise<unknown> => [
    JSON.parse(await etcdctl(pod, "get", "", "--prefix", "--write-out=json")).kvs,
    await etcdctl(pod, "member", "list"),
  ];

  const real = await swap("real", { image: etcdImage });
  await ready(real);
  await etcdctl(real, "put", "written-by", "etcd");
  const expected = await read(real);

  await logs(await swap("refused", {}), /or ETCD_QUOIN_CONVERT_DATA_DIR=true/);
  const env = [{ name: "ETCD_QUOIN_CONVERT_DATA_DIR", value: "true" }];
  const converted = await swap("converted", { env });
  await ready(converted);
  assert.deepEqual(await read(converted), expected);
  await etcdctl(converted, "put", "written-by", "quoin");

  await logs(await swap("rolled-back", { image: etcdImage, env }), /snap\/db: is a directory/);
  const again = await swap("again", { env });
  await ready(again);
  assert.equal(await etcdctl(again, "get", "written-by"), "written-by\nquoin\n");
});
