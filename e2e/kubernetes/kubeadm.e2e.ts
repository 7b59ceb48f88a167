// The recipe for kubeadm in docs/integrations.md. kubeadm writes the certificates and the static pod,
// and a real kubelet runs it.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { connect } from "node:tls";
import { parse } from "yaml";
import { buildTools } from "../../rigs/commands.ts";
import { Page } from "../../rigs/manual-page.ts";
import type { Pod } from "../../src/operator/types/index.ts";
import {
  createNamespace,
  deleteNamespace,
  execute,
  image,
  kubectl,
  loadImage,
  until,
} from "../rig/index.ts";

const namespace = "e2e-kubeadm";
/** The last node. In a cluster of three, no other store listens there. */
const node = (await kubectl(["get", "nodes", "-o=jsonpath={.items[-1:].metadata.name}"])).trim();
const address = await kubectl(["get", "node", node, "-o=jsonpath={.status.addresses[0].address}"]);
const onNode = (line: string, input?: string): Promise<string> =>
  execute(["bash", "e2e/cluster/node.sh", "exec", node.slice(4), "sh", "-euc", line], input);

const page = new Page("docs/integrations.md");
const [tools] = await buildTools(["kubeadm"]);
/** A node's /etc is the machine's, so kubeadm gets this folder of the node as its root. */
const rootfs = "/var/lib/kubeadm";
const pki = "/etc/kubernetes/pki/etcd";
const pod = `etcd-${node}`;
const manifestFile = "/var/lib/static-pods/etcd.yaml";

const withKubeadm = (script: string, input?: string): Promise<string> =>
  onNode(
    `kubeadm() { "${tools}/kubeadm" "$@" --rootfs=${rootfs} --config=/config.yaml; }\n${script}`,
    input,
  );

/** The manual's patch, with the image under test and other `fields` in its container. */
function recipe(fields: object = {}): { spec: { containers: object[] } } {
  const patch = parse(page.blocks.find((it) => it.heading === "kubeadm")?.text ?? "");
  Object.assign(patch.spec.containers[0], { image }, fields);
  return patch;
}

/** Has kubeadm write the manifest with a patch, and waits until the kubelet has taken it. */
async function put(step: string, patch: object): Promise<void> {
  await withKubeadm(
    `cat >${rootfs}/patches/etcd.yaml; kubeadm init phase etcd local`,
    JSON.stringify({ ...patch, metadata: { namespace, labels: { step } } }),
  );
  const manifest = parse(await onNode(`cat ${rootfs}/etc/kubernetes/manifests/etcd.yaml`));
  for (const { hostPath } of manifest.spec.volumes) hostPath.path = rootfs + hostPath.path;
  await onNode(`cat >${rootfs}/next; mv ${rootfs}/next ${manifestFile}`, JSON.stringify(manifest));
  const isMirrored = async (): Promise<boolean> =>
    (await inNamespace("get", "pods", `-l=step=${step}`, "-o=name")) !== "";
  await until(`the pod of step ${step}`, isMirrored, 180, 500);
}

const inNamespace = (...args: string[]): Promise<string> => kubectl(["-n", namespace, ...args]);

const access = [
  `--endpoints=https://${address.includes(":") ? `[${address}]` : address}:2379`,
  `--cacert=${pki}/ca.crt`,
  `--cert=${pki}/healthcheck-client.crt`,
  `--key=${pki}/healthcheck-client.key`,
  ...["--dial-timeout=1m", "--command-timeout=1m"],
];
const etcdctl = (...args: string[]): Promise<string> =>
  inNamespace("exec", pod, "--", "etcdctl", ...access, ...args);

const contents = async (): Promise<unknown> => [
  JSON.parse(await etcdctl("get", "", "--prefix", "--write-out=json")).kvs,
  await etcdctl("member", "list"),
];

const readPki = (file: string): Promise<string> => onNode(`cat ${rootfs}${pki}/${file}`);

async function servedSerial(port: number): Promise<string | undefined> {
  const [ca, cert, key] = await Promise.all(["ca.crt", "peer.crt", "peer.key"].map(readPki));
  const socket = connect({ host: address, port, ca, cert, key });
  try {
    await once(socket, "secureConnect");
    return socket.getPeerX509Certificate()?.serialNumber;
  } finally {
    socket.destroy();
  }
}

async function ready(): Promise<void> {
  const isReady = async (): Promise<boolean | undefined> => {
    const { status }: Pod = JSON.parse(await inNamespace("get", "pod", pod, "-o=json"));
    return status?.containerStatuses?.[0]?.ready;
  };
  await until(`${pod} to be ready`, isReady, 180, 500);
}

async function logs(text: RegExp): Promise<void> {
  const isLogged = async (): Promise<boolean> => text.test(await inNamespace("logs", pod));
  await until(`${pod} to log ${text}`, isLogged, 180, 500);
}

let etcdImage = "";

before(async () => {
  await createNamespace(namespace);
  const likeKubeSystem = "pod-security.kubernetes.io/enforce=privileged";
  await kubectl(["label", "namespace", namespace, "--overwrite", likeKubeSystem]);
  const built = await execute(["bash", "e2e/cluster/images.sh", "etcd", "etcd36"]);
  const [tarball = "", reference = ""] = built.split("\n");
  await loadImage(tarball);
  etcdImage = reference;

  // Without a version, kubeadm would ask the internet for the newest.
  const kubernetesVersion = (await execute([`${tools}/kubeadm`, "version", "-o=short"])).trim();
  const config = [
    { kind: "ClusterConfiguration", kubernetesVersion },
    {
      kind: "InitConfiguration",
      localAPIEndpoint: { advertiseAddress: address },
      nodeRegistration: { name: node, criSocket: "unix:///run/containerd/containerd.sock" },
      patches: { directory: "/patches" },
    },
  ].map((it) => JSON.stringify({ apiVersion: "kubeadm.k8s.io/v1beta4", ...it }));
  await withKubeadm(
    `mkdir -p ${rootfs}/patches; cat >${rootfs}/config.yaml
    for name in ca server peer healthcheck-client; do kubeadm init phase certs etcd-$name; done`,
    config.join("\n---\n"),
  );
});
after(async () => {
  await onNode(`rm -f ${manifestFile}`);
  await deleteNamespace(namespace);
  await onNode(`rm -rf ${rootfs}`);
});

test("as the image's own user, the member says that it cannot use root's folder", async () => {
  await put("own-user", { spec: { containers: recipe().spec.containers } });
  await logs(/cannot access data directory.*permission denied/);
});

test("with the variable, it converts a folder that etcd has used", async () => {
  await put("real", recipe({ image: etcdImage }));
  await ready();
  await etcdctl("put", "written-by", "etcd");
  const expected = await contents();

  await put("refused", recipe({ env: [] }));
  await logs(/or ETCD_QUOIN_CONVERT_DATA_DIR=true/);
  await put("converted", recipe());
  await ready();
  assert.deepEqual(await contents(), expected);
  await etcdctl("put", "written-by", "quoin");
});

test("the recipe renews all three certificates, and the member needs no restart", async () => {
  const container = (): Promise<string> =>
    inNamespace("get", "pod", pod, "-o=jsonpath={.status.containerStatuses[0].containerID}");
  const serials = async (): Promise<string[]> =>
    (await Promise.all(["server.crt", "peer.crt", "healthcheck-client.crt"].map(readPki))).map(
      (pem) => new X509Certificate(pem).serialNumber,
    );
  const old = await serials();
  const running = await container();
  await withKubeadm(page.commands("kubeadm"));
  const renewed = await serials();
  assert.equal(new Set([...old, ...renewed]).size, 6);
  for (const [i, port] of [2379, 2380].entries()) {
    const isRenewed = async (): Promise<boolean> => (await servedSerial(port)) === renewed[i];
    await until(`port ${port} to have the new certificate`, isRenewed, 180, 500);
  }
  await etcdctl("put", "renewed", "yes");
  assert.equal(await container(), running);
});

test("etcd fails on the converted folder, and does not harm it", async () => {
  await put("rolled-back", recipe({ image: etcdImage }));
  await logs(/snap\/db: is a directory/);
  await put("again", recipe());
  await ready();
  assert.equal(await etcdctl("get", "written-by"), "written-by\nquoin\n");
});

test("it starts on an empty folder, also with the flags and probes of kubeadm for etcd 3.5", async () => {
  const { spec } = parse(await onNode(`cat ${manifestFile}`));
  const command = spec.containers[0].command.map((flag: string) =>
    flag
      .replace("feature-gates=InitialCorruptCheck", "experimental-initial-corrupt-check")
      .replace("watch-progress", "experimental-$&")
      .replace(/--data-dir=.*/, "$&/empty"),
  );
  const startupProbe = { httpGet: { path: "/health?serializable=false" } };
  await put("older", recipe({ command, startupProbe }));
  await ready();
  assert.equal(await etcdctl("get", "written-by"), "");
  // The kubelet would take over a minute to act on a failing liveness probe.
  const { path } = spec.containers[0].livenessProbe.httpGet;
  const base = command.join(" ").match(/--listen-metrics-urls=(\S+)/)[1];
  for (const liveness of [path, "/health?exclude=NOSPACE&serializable=true"]) {
    const script = `fetch("${base}${liveness}").then((it) => console.log(it.status))`;
    assert.equal(await inNamespace("exec", pod, "--", "node", "-e", script), "200\n");
  }
});
