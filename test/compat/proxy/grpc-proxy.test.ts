// `etcd grpc-proxy start` before real etcd: beside etcd's proxy, and beside a member without one.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { seededRandom } from "../../../rigs/random.ts";
import { until } from "../../../rigs/until.ts";
import { Client, op } from "../../../src/client/index.ts";
import {
  v3electionpb as election,
  v3lockpb as lock,
  type rpcpb,
} from "../../../src/proto/index.ts";
import { gatewayFlags, grpcProxyFlags } from "../../../src/proxy/flags.ts";
import { step } from "../compare.ts";
import { Generator, newWorld } from "../generate.ts";
import type { Operation } from "../operations.ts";
import { Subject } from "../subject.ts";
import {
  etcdctl,
  etcdctlCommand,
  launch,
  metric,
  needsEtcd,
  ours,
  scratch,
  startCluster,
  startProxy,
  theirs,
  untilMetric,
} from "./rig.ts";

const watchers = "etcd_debugging_mvcc_watcher_total";

test("every flag of etcd's proxies is known, with its default", needsEtcd, () => {
  for (const [kind, specs] of [
    ["gateway", gatewayFlags],
    ["grpc-proxy", grpcProxyFlags],
  ] as const) {
    const help = execFileSync(theirs.command[0], [kind, "start", "--help"], { encoding: "utf8" });
    const lines = [...help.matchAll(/^ {6}--([\w-]+) .*?(?:\(default [["]?([^ ]+?)[\]"]?\))?$/gm)];
    assert.deepEqual(specs.map(({ name }) => name).sort(), lines.map(([, name]) => name).sort());
    for (const [, name, value] of lines.filter(([, , value]) => value !== undefined)) {
      const short = value?.replace(/(?<=[hm])(0m)?0s$/, "");
      assert.equal(specs.find((it) => it.name === name)?.default, short, name);
    }
  }
});

test("etcdctl sees the same namespace as through etcd's proxy", needsEtcd, async (t) => {
  const [member = assert.fail()] = await startCluster(t, theirs);
  const { endpoint } = member;
  await member.versioned();
  for (const key of ["a", "ns", "ns0", "z"]) await etcdctl(endpoint, `put ${key} outside`);
  const transcripts: string[][] = [];
  for (const program of [theirs, ours]) {
    const proxy = await startProxy(t, program, "grpc-proxy", [endpoint], ["--namespace=ns/"]);
    const said: string[] = [];
    const run = async (line: string, input?: string, at = proxy.url): Promise<void> =>
      void said.push(`${line}: ${await etcdctl(at, line, input)}`);
    await etcdctl(proxy.url, "lease grant 600");
    const lease = (await etcdctl(proxy.url, "lease list")).split("\n")[1];
    await etcdctl(endpoint, `put leased outside --lease=${lease}`);
    await run(`put a 1 --lease=${lease}`);
    for (const line of ["put b 2", "put b 3 --prev-kv", "get  --prefix", "get b --from-key"])
      await run(line);
    await run("txn", 'value("b") = "3"\n\nput c 4\nget a z\n\n\n');
    await run(`lease timetolive ${lease} --keys`);
    await run(`lease keep-alive ${lease} --once`);
    await run("get  --prefix --keys-only", "", endpoint);
    for (const line of ["get a --rev=999", "put a 1 --lease=1", "member list"]) await run(line);
    await run("del  --from-key --prev-kv");
    await run(`lease revoke ${lease}`);
    for (const path of ["/health", "/proxy/health", "//proxy/./health", "/version"]) {
      const response = await fetch(proxy.url + path);
      said.push(`${path}: ${response.status} ${await response.text()}`);
    }
    said.push(`${await metric(`${proxy.url}/metrics`, "etcd_server_has_leader")}`);
    said.push(
      `${await metric(`${proxy.url}/proxy/metrics`, "etcd_grpc_proxy_events_coalescing_total")}`,
    );
    const varying = new RegExp(`${lease}|${proxy.address}|remaining\\(\\d+s\\)`, "g");
    transcripts.push(said.map((text) => text.replace(varying, "")));
  }
  assert.deepEqual(transcripts[1], transcripts[0]);
});

/** Hashes and sizes include the prefix. etcd finds duplicate keys only in deletes that have an end. */
function dependsOnPrefix(operation: Operation): boolean {
  const isOpen = ({ success, failure }: rpcpb.TxnRequest): boolean =>
    [...success, ...failure].some(
      ({ requestDeleteRange: range, requestTxn: txn }) =>
        range?.rangeEnd.join() === "0" || (txn !== undefined && isOpen(txn)),
    );
  if (operation.op === "put") return operation.request.value.length > 1 << 20;
  return operation.op === "txn" ? isOpen(operation.request) : operation.op === "hashKv";
}

test(
  "generated requests in a namespace are answered as by a member alone",
  needsEtcd,
  async (t) => {
    const seed = Number(process.env["FUZZ_SEED"] ?? 1);
    await using alone = await Subject.start(theirs, async (member) => {
      using client = member.client();
      await client.kv.put("a", "");
      return member.endpoint;
    });
    await using proxied = await Subject.start(theirs, async (member) => {
      using client = member.client();
      const keys = ["ns/a", "\0", "a", "ns", "ns.", "ns/", "ns0", "z"];
      await client.kv.txn({ success: keys.map((key) => op.put(key, "")) });
      const flags = ["--namespace=ns/", "--advertise-client-url="];
      return (await startProxy(t, ours, "grpc-proxy", [member.endpoint], flags)).url;
    });
    const world = newWorld();
    const generator = new Generator(seededRandom(seed), world);
    for (let at = 0; at < Number(process.env["QUOIN_COMPAT_OPS"] ?? 1000); at++) {
      const operation = generator.next();
      if (dependsOnPrefix(operation)) continue;
      // The proxy confirms the end of a merged watch with the last revision that its stream has seen.
      if (operation.op === "watchCancel")
        await step(alone, proxied, { op: "watchSync" }, world, {});
      const found = await step(alone, proxied, operation, world, {});
      assert.equal(found, undefined, `seed ${seed}, operation ${at}: ${found}`);
    }
  },
);

test(
  "equal watches take one watcher of the member, until their clients leave",
  needsEtcd,
  async (t) => {
    const [{ endpoint } = assert.fail()] = await startCluster(t, theirs);
    const proxy = await startProxy(t, ours, "grpc-proxy", [endpoint], ["--namespace=ns/"]);
    const clients = [1, 2, 3].map(() =>
      launch(t, etcdctlCommand(proxy.url, "watch  --prefix --prev-kv")),
    );
    await untilMetric(`${proxy.url}/proxy/metrics`, "etcd_grpc_proxy_watchers_coalescing_total", 2);
    await untilMetric(`${endpoint}/metrics`, watchers, 1);
    for (const line of ["put ns/a 1", "put ns0 outside", "put ns/a 2"])
      await etcdctl(endpoint, line);
    for (const { output, child } of clients) {
      await until("the events", () => output().endsWith("2\n"));
      assert.equal(output(), "PUT\na\n1\nPUT\na\n1\na\n2\n");
      child.kill("SIGKILL");
    }
    await untilMetric(`${endpoint}/metrics`, watchers, 0);
    await untilMetric(`${endpoint}/metrics`, "etcd_debugging_mvcc_watch_stream_total", 0);
  },
);

test("a client that does not read loses nothing, and holds no other back", needsEtcd, async (t) => {
  const [member = assert.fail()] = await startCluster(t, theirs);
  const proxy = await startProxy(t, ours, "grpc-proxy", [member.endpoint]);
  const merged = (count: number) =>
    untilMetric(`${proxy.url}/proxy/metrics`, "etcd_grpc_proxy_watchers_coalescing_total", count);
  using client = new Client({ endpoints: [proxy.url], requestTimeoutMs: 60_000 });
  const signal = AbortSignal.timeout(120_000);
  const slow = client.watch.watch("k", { signal });
  const quick = client.watch.watch("k", { signal });
  for (const watch of [slow, quick]) await watch.next();
  await merged(1);
  const versions = async (watch: typeof slow, count: number): Promise<unknown[]> => {
    const seen: unknown[] = [];
    while (seen.length < count)
      seen.push(
        ...(await watch.next()).value.events.map(
          (it: { kv: { version: number } }) => it.kv.version,
        ),
      );
    return seen;
  };
  // A follower stays with its feed until 6 MiB wait for it, beside the windows.
  const expected = Array.from({ length: 120 }, (_, i) => i + 1);
  for (const version of expected) {
    await client.kv.put("k", Buffer.alloc(100_000));
    assert.deepEqual(await versions(quick, 1), [version]);
  }
  await merged(0);
  assert.deepEqual(await versions(slow, expected.length), expected);
  await client.kv.put("k", "");
  await merged(1);
});

test(
  "streams of ranges, locks, elections and snapshots keep to the namespace",
  needsEtcd,
  async (t) => {
    const [{ endpoint } = assert.fail()] = await startCluster(t, theirs);
    const { url } = await startProxy(t, ours, "grpc-proxy", [endpoint], ["--namespace=ns/"]);
    using client = new Client({ endpoints: [url], requestTimeoutMs: 60_000 });
    const call = <Q, R>(
      path: string,
      encode: (request: Q) => Uint8Array,
      decode: (bytes: Uint8Array) => R,
      request: Q,
    ) => client.call({ path, encode, decode, idempotent: false }, request);
    const text = (bytes?: Uint8Array): string => String(Buffer.from(bytes ?? []));
    for (const key of ["job/1", "ns/a", "z"]) await etcdctl(endpoint, `put ${key} 1`);
    assert.equal(await etcdctl(url, "get  --from-key --stream"), "a\n1\n");

    const { id: lease } = await client.lease.grant(600);
    const name = Buffer.from("job");
    const key = `job/${lease.toString(16)}`;
    const keys = async (): Promise<string[]> =>
      (await etcdctl(endpoint, "get  --prefix --keys-only")).trim().split("\n\n");
    const held = await call(
      "/v3lockpb.Lock/Lock",
      lock.encodeLockRequest,
      lock.decodeLockResponse,
      { name, lease },
    );
    assert.deepEqual([text(held.key), await keys()], [key, ["job/1", "ns/a", `ns/${key}`, "z"]]);
    for (const key of [held.key, Buffer.from("z")])
      await call("/v3lockpb.Lock/Unlock", lock.encodeUnlockRequest, text, { key });

    const at = (method: string): string => `/v3electionpb.Election/${method}`;
    const { leader } = await call(
      at("Campaign"),
      election.encodeCampaignRequest,
      election.decodeCampaignResponse,
      { name, lease, value: name },
    );
    assert.deepEqual([text(leader?.name), text(leader?.key)], ["job", key]);
    await call(at("Proclaim"), election.encodeProclaimRequest, text, {
      leader,
      value: Buffer.from("new"),
    });
    const { kv } = await call(
      at("Leader"),
      election.encodeLeaderRequest,
      election.decodeLeaderResponse,
      { name },
    );
    assert.deepEqual([text(kv?.key), text(kv?.value)], [key, "new"]);
    await call(at("Resign"), election.encodeResignRequest, text, { leader });
    assert.deepEqual(await keys(), ["job/1", "ns/a", "z"]);

    const refused = await etcdctl(url, `snapshot save ${join(scratch(t), "db")}`);
    assert.match(refused, /snapshot .*namespaces/);
  },
);
