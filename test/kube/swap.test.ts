// A real kube-apiserver on three real etcds with kubeadm's flags. Each becomes Quoin in turn, under load.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { admin, missingTools, startApiServer } from "../../rigs/kube/api-server.ts";
import { etcd, Member, type Program, quoin } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { authority, clientTls, leaf, writeMemberTls } from "../../rigs/tls/certificates.ts";
import { until } from "../../rigs/until.ts";
import type { KubeApi, Resource } from "../../src/operator/runtime/index.ts";
import type { KubeObject } from "../../src/operator/types/index.ts";

const configMaps: Resource = {
  group: "",
  apiVersion: "v1",
  kind: "ConfigMap",
  plural: "configmaps",
};

/** Beside TLS and the URLs. Source: kubeadm's phases/etcd/local.go. */
const kubeadmFlags = {
  etcd35: [
    "--experimental-initial-corrupt-check=true",
    "--experimental-watch-progress-notify-interval=5s",
  ],
  etcd36: ["--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s"],
};

async function startMembers(
  program: Program,
  flags: readonly string[],
  stack: AsyncDisposableStack,
) {
  const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-swap-"))).path;
  const ca = authority("kubeadm");
  const pair = leaf(ca, { commonName: "member" });
  const files = writeMemberTls(folder, ca, pair);
  const ports = await freePorts(9);
  const initialCluster = [0, 1, 2].map((i) => `m${i}=https://127.0.0.1:${ports[3 + i]}`).join(",");
  const members = [0, 1, 2].map((i) => {
    const metrics = `--listen-metrics-urls=http://127.0.0.1:${ports[6 + i]}`;
    const own = { name: `m${i}`, clientPort: ports[i]!, peerPort: ports[3 + i]! };
    const all = [...files.flags, ...flags, metrics, "--snapshot-count=10000"];
    return stack.use(
      new Member({ ...own, program, folder, initialCluster, flags: all, tls: clientTls(ca, pair) }),
    );
  });
  for (const member of members) member.start();
  for (const member of members) await member.ready();
  const toStore = [
    `--etcd-servers=${members.map(({ endpoint }) => endpoint).join(",")}`,
    ...[
      `--etcd-cafile=${files.caFile}`,
      `--etcd-certfile=${files.certFile}`,
      `--etcd-keyfile=${files.keyFile}`,
    ],
  ];
  return { members, toStore };
}

/** Four clients create objects. `acknowledged` has the resource version of each by its name. */
function startWriters(api: KubeApi) {
  const acknowledged = new Map<string, unknown>();
  let isStopped = false;
  const write = async (): Promise<void> => {
    while (!isStopped) {
      const metadata = { namespace: "default", name: crypto.randomUUID() };
      const made = await api
        .create<KubeObject>(configMaps, { apiVersion: "v1", kind: "ConfigMap", metadata })
        .catch(() => undefined);
      if (made !== undefined) acknowledged.set(metadata.name, made.metadata.resourceVersion);
    }
  };
  const all = Promise.all(Array.from({ length: 4 }, write));
  const stop = async (): Promise<void> => {
    isStopped = true;
    await all;
  };
  const goOn = (): Promise<unknown> => {
    const wanted = acknowledged.size + 100;
    return until("100 more writes", () => acknowledged.size >= wanted, 180);
  };
  return { acknowledged, goOn, stop };
}

for (const [tool, flags] of Object.entries(kubeadmFlags)) {
  test(`three members of ${tool} become Quoin one at a time, and no write is lost`, {
    skip: missingTools("newest"),
  }, async () => {
    await using stack = new AsyncDisposableStack();
    const { members, toStore } = await startMembers(etcd(tool)!, flags, stack);
    const server = stack.use(await startApiServer("newest", quoin, toStore));
    const api = stack.adopt(server.api(admin), (it) => it.close());
    const writers = stack.adopt(startWriters(api), (it) => it.stop());
    const clients = members.map((member) => stack.use(member.client()));
    const compareHashes = async (): Promise<void> => {
      const { revision } = (await clients[0]!.kv.get("any")).header!;
      const hashes = members.map(({ endpoint }, i) =>
        until("a hash", () => clients[i]!.maintenance.hashKv(endpoint, revision)),
      );
      assert.equal(new Set((await Promise.all(hashes)).map(({ hash }) => hash)).size, 1);
    };
    const before = (await clients[0]!.cluster.memberList()).members;
    for (const [i, member] of members.entries()) {
      if (i === 1) await member.lead(members);
      await writers.goOn();
      await member.stop(i === 0 ? "SIGTERM" : "SIGKILL");
      member.start({ program: quoin, env: { ETCD_QUOIN_CONVERT_DATA_DIR: "true" } });
      await member.ready();
      await writers.goOn();
      await compareHashes();
    }
    await writers.stop();
    const { items } = await api.list(configMaps, { namespace: "default" });
    const stored = new Map(items.map(({ metadata }) => [metadata.name, metadata.resourceVersion]));
    for (const [name, version] of writers.acknowledged)
      assert.equal(stored.get(name), version, name);
    assert.deepEqual((await clients[0]!.cluster.memberList()).members, before);
  });
}
