// Three real kube-apiservers share one cluster. One floods it, and another moves out. The tests are one story.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { execute } from "../../rigs/commands.ts";
import {
  type ApiServer,
  admin,
  findProgram,
  missingTools,
  startApiServer,
} from "../../rigs/kube/api-server.ts";
import { enableAuth } from "../../rigs/load.ts";
import { createMembers, Member, quoin } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { launchers } from "../../rigs/programs.ts";
import {
  authority,
  clientTls,
  leaf,
  writeMemberTls,
  writePair,
} from "../../rigs/tls/certificates.ts";
import { until } from "../../rigs/until.ts";
import { type Client, keyRange } from "../../src/client/index.ts";
import type { KubeApi, Resource } from "../../src/operator/runtime/index.ts";
import type { KubeObject } from "../../src/operator/types/index.ts";

const core = (kind: string): Resource => ({
  group: "",
  apiVersion: "v1",
  kind,
  plural: `${kind.toLowerCase()}s`,
});
const configMaps = core("ConfigMap");
const pods = core("Pod");
const namespaces = core("Namespace");
const podSpec = { nodeName: "node", containers: [{ name: "app", image: "app" }] };
const readWrite = 2;
const noSpace = /database space exceeded/;

interface ControlPlane {
  readonly server: ApiServer;
  readonly api: KubeApi;
}

const stack = new AsyncDisposableStack();
const ca = authority("tenants");
let folder: string;
let root: Client;
/** Flags for `quoin` as root, and for an API server without its user. */
let asRoot: string[];
let toCluster: string[];
let flooder: ControlPlane;
let mover: ControlPlane;
let compacter: ControlPlane;

async function run(...command: [string, ...string[]]): Promise<string> {
  const { code, output } = await execute(command);
  assert.equal(code, 0, output);
  return output;
}

const kubectl = ({ server }: ControlPlane, ...words: string[]): Promise<string> =>
  run(
    findProgram("kubectl", "newest")!,
    `--kubeconfig=${server.kubeconfig(admin)}`,
    `--cache-dir=${server.folder}/cache`,
    ...words,
  );

function create(
  { api }: ControlPlane,
  resource: Resource,
  metadata: KubeObject["metadata"],
  fields: object = {},
): Promise<KubeObject> {
  return api.create(resource, { apiVersion: "v1", kind: resource.kind, metadata, ...fields });
}

const fill = (tenant: ControlPlane, namespace: string, bytes: number): Promise<KubeObject> =>
  create(
    tenant,
    configMaps,
    { namespace, name: crypto.randomUUID() },
    { data: { text: "x".repeat(bytes) } },
  );

const logOf = ({ server }: ControlPlane): string =>
  readFileSync(join(server.folder, "kube-apiserver.log"), "utf8");

async function startCluster(): Promise<void> {
  folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-tenants-"))).path;
  const pair = leaf(ca, { commonName: "member" });
  const { certFile, keyFile, caFile, ...tls } = writeMemberTls(folder, ca, pair);
  const ports = await freePorts(6);
  const initialCluster = [0, 1, 2].map((i) => `m${i}=https://127.0.0.1:${ports[3 + i]}`).join(",");
  // The flood sends more than this quota. An election on a busy machine would give the neighbours errors.
  const flags = [...tls.flags, `--quota-backend-bytes=${32 << 20}`, "--election-timeout=5000"];
  const shared = { program: quoin, folder, initialCluster, flags, tls: clientTls(ca, pair) };
  const members = [0, 1, 2].map((i) =>
    stack.use(
      new Member({ ...shared, name: `m${i}`, clientPort: ports[i]!, peerPort: ports[3 + i]! }),
    ),
  );
  for (const member of members) member.start();
  for (const member of members) await member.ready();
  await enableAuth(members[0]!);
  root = stack.use(members[0]!.client());
  const endpoints = members.map(({ endpoint }) => endpoint).join(",");
  toCluster = [`--etcd-servers=${endpoints}`, `--etcd-cafile=${caFile}`];
  asRoot = [
    ...[`--endpoints=${endpoints}`, `--cacert=${caFile}`, `--cert=${certFile}`, `--key=${keyFile}`],
    ...["--dial-timeout=60s", "--command-timeout=60s"],
  ];
}

async function startServer(name: string, flags: readonly string[]): Promise<ControlPlane> {
  const server = stack.use(
    await startApiServer("newest", quoin, [`--etcd-prefix=/tenants/${name}`, ...flags]),
  );
  return { server, api: stack.adopt(server.api(admin), (api) => api.close()) };
}

async function startTenant(name: string, compactionInterval: string): Promise<ControlPlane> {
  await root.auth.roleAdd(name);
  await root.auth.roleGrantPermission(
    name,
    readWrite,
    keyRange(`/tenants/${name}/`, { prefix: true }),
  );
  await root.auth.userAdd(name, "unused");
  await root.auth.userGrantRole(name, name);
  const { certFile, keyFile } = writePair(folder, name, leaf(ca, { commonName: name }));
  const login = [`--etcd-certfile=${certFile}`, `--etcd-keyfile=${keyFile}`];
  return startServer(name, [
    ...toCluster,
    ...login,
    `--etcd-compaction-interval=${compactionInterval}`,
  ]);
}

/** Creates, changes, lists and deletes for as long as `work` runs. Resolves to each tenant's rounds, or rejects at the first error. */
async function besideWriters(
  tenants: readonly ControlPlane[],
  work: () => Promise<void>,
): Promise<number[]> {
  let isDone = false;
  const writers = tenants.map(async (tenant) => {
    for (let rounds = 1; ; rounds++) {
      const name = (await fill(tenant, "default", 100)).metadata.name!;
      await tenant.api.patch(configMaps, "default", name, { data: { more: "text" } });
      const { items } = await tenant.api.list(configMaps, { namespace: "default" });
      assert.ok(items.some(({ metadata }) => metadata.name === name));
      await tenant.api.delete(configMaps, "default", name);
      if (isDone) return rounds;
    }
  });
  const working = work().finally(() => {
    isDone = true;
  });
  return (await Promise.all([Promise.all(writers), working]))[0];
}

async function floodAndRecover(): Promise<void> {
  const { api, server } = flooder;
  await create(flooder, namespaces, { name: "flood" });
  await create(flooder, pods, { namespace: "default", name: "app" }, { spec: podSpec });
  // Ever smaller objects leave no room.
  for (const [bytes, count] of [
    [256 << 10, 160],
    [16 << 10, 24],
    [1 << 10, 24],
    [0, 16],
  ] as const) {
    for (let sent = 0; sent < count; sent += 8) {
      const attempts = Array.from({ length: 8 }, () => fill(flooder, "flood", bytes));
      await Promise.all(
        attempts.map((it) => it.catch((error) => assert.match(error.message, noSpace))),
      );
    }
  }
  // The last bytes go to a key that no deletion frees, so even a deletionTimestamp passes the limit.
  const topUp = (): Promise<void> =>
    assert.rejects(async () => {
      for (let i = 0; i < 1000; i++)
        await root.kv.put(`/tenants/flooder/${crypto.randomUUID().slice(0, 4)}`, "");
    }, noSpace);
  await topUp();
  await api.delete(pods, "default", "app");
  await api.delete(namespaces, undefined, "flood");
  assert.ok((await api.get(pods, "default", "app"))?.metadata.deletionTimestamp);
  await assert.rejects(fill(flooder, "default", 0), noSpace);
  assert.match(await kubectl(flooder, "get", "--raw=/readyz"), /^ok/);
  // This is the kubelet's part.
  await kubectl(flooder, "delete", "pod", "app", "--force", "--grace-period=0");
  await topUp();
  const manager = spawn(
    findProgram("kube-controller-manager", "newest")!,
    [
      `--kubeconfig=${server.kubeconfig(admin)}`,
      "--controllers=namespace-controller",
      "--leader-elect=false",
      "--secure-port=0",
    ],
    { stdio: "ignore" },
  );
  stack.defer(() => void manager.kill("SIGKILL"));
  await until(
    "the namespace to go",
    async () =>
      (await api.list(namespaces)).items.every(({ metadata }) => metadata.name !== "flood"),
    180,
    500,
  );
  await fill(flooder, "default", 512 << 10);
}

/** Left out are the kinds that an API server writes at each start. */
async function objectsOf(tenant: ControlPlane): Promise<KubeObject[]> {
  const kinds =
    "namespaces,configmaps,pods,secrets,serviceaccounts,services,roles,rolebindings,clusterroles,clusterrolebindings,priorityclasses";
  return JSON.parse(await kubectl(tenant, "get", kinds, "-A", "-o=json")).items;
}

async function moveOut(): Promise<void> {
  const namespace = "default";
  await create(mover, pods, { namespace, name: "app" }, { spec: podSpec });
  await create(mover, core("Secret"), { namespace, name: "login" }, { stringData: { a: "b" } });
  const event = await create(
    mover,
    core("Event"),
    { namespace, name: "leased" },
    { involvedObject: { namespace } },
  );
  const objects = await objectsOf(mover);
  assert.ok(objects.length > 100);
  await mover.server.stop();
  const seen = (await root.kv.get("any")).header!.revision;
  const file = join(folder, "mover.db");
  await run(`${launchers}/quoin`, "export", file, "--prefix=/tenants/mover/", ...asRoot);
  assert.doesNotMatch(
    readFileSync(file, "latin1").replaceAll("/tenants/mover/", ""),
    /\/tenants\/|flooder|compacter|compact_rev_key|quoin_/,
  );

  const own = stack.use((await createMembers(quoin, join(folder, "own"), 1))[0]!);
  const names = [
    "--name=m1",
    `--initial-cluster=m1=${own.peerUrl}`,
    `--initial-advertise-peer-urls=${own.peerUrl}`,
  ];
  await run(
    `${launchers}/etcdutl`,
    "snapshot",
    "restore",
    file,
    `--data-dir=${own.dataDir}`,
    ...names,
  );
  own.start();
  await own.ready();
  const moved = await startServer("mover", [
    `--etcd-servers=${own.endpoint}`,
    "--etcd-compaction-interval=2s",
  ]);
  assert.deepEqual(await objectsOf(moved), objects);
  assert.deepEqual(await moved.api.get(core("Event"), namespace, "leased"), event);
  assert.ok(Number((await fill(moved, namespace, 1)).metadata.resourceVersion) > seen);
  using client = own.client();
  const [leased] = (await client.kv.get("/tenants/mover/events/default/leased")).kvs;
  assert.ok((await client.lease.timeToLive(leased!.lease)).ttl > 0);
  await until("its own compaction", () =>
    client.kv.get("any", { revision: seen }).then(
      () => false,
      (error) => /compacted/.test(error.message),
    ),
  );
}

describe("three tenants", { skip: missingTools("newest") }, () => {
  before(async () => {
    await startCluster();
    await run(
      `${launchers}/quoin`,
      "quota",
      "set",
      "/tenants/",
      "--each-child",
      "--bytes=4MiB",
      ...asRoot,
    );
    flooder = await startTenant("flooder", "0");
    mover = await startTenant("mover", "0");
    compacter = await startTenant("compacter", "2s");
  });
  after(() => stack.disposeAsync());

  test("a tenant cannot compact, even if it may write compact_rev_key", async () => {
    assert.doesNotMatch(logOf(mover), /permission denied/);
    const refusals = (): number =>
      logOf(compacter).match(/compact failed.*permission denied/g)?.length ?? 0;
    await until("a refusal", () => refusals() > 0);
    assert.match(logOf(compacter), /compact_rev_key.*permission denied/);
    await root.auth.roleGrantPermission("compacter", readWrite, { key: "compact_rev_key" });
    await until("the key", async () => Number(await root.kv.getText("compact_rev_key")) > 0);
    const earlier = refusals();
    await until("another refusal", () => refusals() > earlier);
    await root.kv.get("any", { revision: 1 });
    await root.auth.roleRevokePermission("compacter", { key: "compact_rev_key" });
  });

  test("only the flooder gets errors, and it can delete its way out", async (t) => {
    t.diagnostic(
      `rounds of the neighbours: ${await besideWriters([mover, compacter], floodAndRecover)}`,
    );
    for (const tenant of [mover, compacter]) assert.doesNotMatch(logOf(tenant), noSpace);
    assert.equal(await run(`${launchers}/etcdctl`, "alarm", "list", ...asRoot), "");
  });

  test("an exported tenant has the same objects and resource versions in a new cluster", async () => {
    await besideWriters([compacter], moveOut);
  });
});
