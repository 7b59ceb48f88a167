// The gRPC proxy before members of Quoin: etcd's Go client, TLS, passwords and lost members.

import assert from "node:assert/strict";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import { Member, quoin, toolFolder } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import {
  authority,
  clientTls,
  leaf,
  writeMemberTls,
  writePair,
} from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import {
  etcdctl,
  etcdctlCommand,
  launch,
  metric,
  needsEtcd,
  ours,
  refusal,
  scratch,
  startCluster,
  startProxy,
  theirs,
  untilMetric,
} from "./rig.ts";

const spared = "etcd_grpc_proxy_watchers_coalescing_total";

test("clientv3 finds all it relies on, also over a restart of the member", needsEtcd, async (t) => {
  const [member = assert.fail()] = await startCluster(t, quoin);
  const { url } = await startProxy(t, ours, "grpc-proxy", [member.endpoint]);
  const room = await metric(`${url}/proxy/metrics`, "quoin_proxy_request_free_bytes");
  const { child, output } = launch(t, [join(toolFolder("clientv3") ?? "", "clientv3"), url]);
  const ended = once(child, "close");
  await until("the checks before the restart", () => output().includes("RESTART"), 300);
  await member.stop();
  const down = await fetch(`${url}/health`);
  assert.deepEqual(
    [down.status, await down.json()],
    [503, { health: "false", reason: "GET ERROR:context deadline exceeded" }],
  );
  assert.equal((await fetch(`${url}/metrics`)).status, 500);
  member.start();
  await member.ready();
  child.stdin?.write("restarted\n");
  assert.deepEqual(await ended, [0, null], output());
  await untilMetric(`${url}/proxy/metrics`, "quoin_proxy_request_free_bytes", room);
  await untilMetric(`${url}/proxy/metrics`, "quoin_proxy_watcher_free_bytes", room);
});

test("with TLS on both sides, each client acts as its own user", needsEtcd, async (t) => {
  const folder = scratch(t);
  const ca = authority("ca");
  const root = leaf(ca, { commonName: "root" });
  const files = writeMemberTls(folder, ca, root);
  const [clientPort = 0, peerPort = 0, metricsPort] = await freePorts(3);
  await using member = new Member({
    program: quoin,
    name: "m1",
    folder,
    clientPort,
    peerPort,
    initialCluster: `m1=https://127.0.0.1:${peerPort}`,
    flags: [...files.flags, "--bcrypt-cost=4"],
    tls: clientTls(ca, root),
  });
  member.start();
  await member.ready();
  const asRoot = `--cacert=${files.caFile} --cert=${files.certFile} --key=${files.keyFile}`;
  for (const line of [
    "user add root:r",
    "user grant-role root root",
    "user add ann:a",
    "user add bob:b",
    "role add readers",
    "role grant-permission readers read k",
    "user grant-role ann readers",
    "auth enable",
  ]) {
    assert.doesNotMatch(await etcdctl(member.endpoint, `${asRoot} ${line}`), /^Error/);
  }
  const named = `grpc-proxy start --listen-addr=127.0.0.1:0 --endpoints=${member.endpoint} ${asRoot}`;
  assert.match(await refusal(t, theirs, named), /non empty Common Name/);
  assert.match(await refusal(t, ours, named), /has the common name "root", so every client/);

  const own = writePair(folder, "proxy", leaf(ca, { commonName: "" }));
  const pages = `http://127.0.0.1:${metricsPort}`;
  const proxy = await startProxy(
    t,
    ours,
    "grpc-proxy",
    [`127.0.0.1:${clientPort}`],
    [
      ...[`--cacert=${files.caFile}`, `--cert=${own.certFile}`, `--key=${own.keyFile}`],
      ...[
        `--trusted-ca-file=${files.caFile}`,
        `--cert-file=${files.certFile}`,
        `--key-file=${files.keyFile}`,
      ],
      `--metrics-addr=${pages}`,
      "--endpoints-auto-sync-interval=50ms",
    ],
  );
  await until("the member list", () => proxy.output().includes(`["${member.endpoint}"]`));
  const url = `https://${proxy.address}`;
  const run = (line: string): Promise<string> => etcdctl(url, `${asRoot} ${line}`);
  const isDenied = async (): Promise<void> =>
    assert.match(await run("put k 0"), /user name is empty|permission denied/);
  using stranger = new Client({ endpoints: [url], tls: { ca: Buffer.from(ca.cert) } });
  await assert.rejects(stranger.connect({ timeoutMs: 60_000 }));
  await isDenied();
  assert.equal(await run("--user=root:r put k 1"), "OK\n");
  assert.equal(await run("--user=ann:a get k"), "k\n1\n");
  assert.match(await run("--user=bob:b get k"), /permission denied/);
  assert.match(await run("--user=ann:wrong get k"), /authentication failed/);
  await until("health", async () => (await fetch(`${pages}/health`)).ok);
  assert.equal(await metric(`${pages}/metrics`, "etcd_server_has_leader"), 1);

  const signal = AbortSignal.timeout(120_000);
  const watcher = (name: string, password: string) => {
    const client = new Client({
      endpoints: [url],
      tls: clientTls(ca, root),
      user: { name, password },
      dialTimeoutMs: 60_000,
    });
    t.after(() => client.close());
    return () => client.watch.watch("k", { signal });
  };
  const ann = watcher("ann", "a");
  const admin = watcher("root", "r");
  const watches = [ann(), ann(), admin(), admin()];
  for (const watch of watches) await watch.next();
  await untilMetric(`${pages}/proxy/metrics`, spared, 2);
  await untilMetric(`${pages}/metrics`, "etcd_debugging_mvcc_watcher_total", 2);
  await assert.rejects(watcher("bob", "b")().next(), /permission denied/);
  await run("--user=root:r user revoke-role ann readers");
  await assert.rejects(ann().next(), /permission denied/);

  // A renewed certificate with a name is not taken either.
  writePair(folder, "proxy", root);
  await member.stop();
  member.start();
  await member.ready();
  await isDenied();
  assert.match(proxy.output(), /the former ones stay in use/);
});

test("watches and writes go on when the only given endpoint is lost", needsEtcd, async (t) => {
  const members = await startCluster(t, quoin, 3);
  const [first = assert.fail(), second = assert.fail()] = members;
  await second.lead(members);
  const flags = ["--endpoints-auto-sync-interval=50ms"];
  const { url, output } = await startProxy(t, ours, "grpc-proxy", [first.endpoint], flags);
  await until("all members", () =>
    members.every(({ endpoint }) =>
      output().includes(`"connected to a member","endpoint":"${endpoint}"`),
    ),
  );
  const watches = [1, 2, 3, 4].map(() => launch(t, etcdctlCommand(url, "watch k --rev=1")));
  using client = new Client({ endpoints: [url], requestTimeoutMs: 60_000 });
  let last = 0;
  const put = () => until("a write", () => client.kv.put("k", String(++last)));
  const isMerged = async (): Promise<boolean> => {
    await put();
    return (await metric(`${url}/proxy/metrics`, spared)) === 3;
  };
  await until("merged watches", isMerged);
  await first.stop("SIGKILL");
  for (let i = 0; i < 10; i++) await put();
  await until("merged watches again", isMerged);
  const direct = launch(t, etcdctlCommand(second.endpoint, "watch k --rev=1"));
  for (const watch of [direct, ...watches]) {
    await until("the last event", () => watch.output().endsWith(`\n${last}\n`));
    assert.equal(watch.output(), direct.output());
  }
  using admin = second.client();
  const lost = (await admin.cluster.memberList()).members.find((it) => it.name === first.name);
  await until("the removal", () => admin.cluster.memberRemove(lost!.id));
  await until(
    "the shorter list",
    () =>
      !output()
        .split("\n")
        .findLast((it) => it.includes("using endpoints"))
        ?.includes(first.endpoint),
  );
});
