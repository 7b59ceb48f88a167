// Tests what an import reads from a real etcd: the survey, the peer port, and the hashes.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { crc32 } from "node:zlib";
import { Member, type MemberOptions, quoin, toolFolder } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import {
  authority,
  clientTls,
  leaf,
  writeMemberTls,
  writePair,
} from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import { op } from "../../../src/client/index.ts";
import { createClock } from "../../../src/io/index.ts";
import { KeyDigest } from "../../../src/lib/keys/key-digest.ts";
import {
  HashComparison,
  type ObserveContext,
} from "../../../src/operator/cluster/observe/index.ts";
import { readDigest } from "../../../src/operator/etcd/digest.ts";
import { AccessDenied, ClientAdmin } from "../../../src/operator/etcd/index.ts";
import type { EtcdCluster } from "../../../src/operator/types/index.ts";

const skip = toolFolder("etcd35") === undefined && "needs Go";
const { signal } = new AbortController();
const clock = createClock();

function rig(t: TestContext, tool = "etcd35") {
  const stack = new AsyncDisposableStack();
  t.after(() => stack.disposeAsync());
  const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "import-"))).path;
  const admin = stack.adopt(new ClientAdmin(clock), (it) => it.close());
  const member = async (name: string, options: Partial<MemberOptions>, others = "") => {
    const [clientPort = 0, peerPort = 0] = await freePorts(2);
    const program = { name: tool, command: [join(toolFolder(tool) ?? "", "etcd")] } as const;
    const initialCluster = `${others}${name}=http${options.tls ? "s" : ""}://127.0.0.1:${peerPort}`;
    const base = { program, name, folder, clientPort, peerPort, initialCluster };
    return stack.use(new Member({ ...base, ...options }));
  };
  const startOld = async (options: Partial<MemberOptions> = {}): Promise<Member> => {
    const old = await member("old", options);
    old.start();
    await old.ready();
    return old;
  };
  return { folder, admin, member, startOld };
}

test("the survey finds v2 keys, reserved keys and a user who is not root", { skip }, async (t) => {
  const { admin, startOld } = rig(t);
  const old = await startOld({ flags: ["--enable-v2", "--bcrypt-cost=4"] });
  const survey = () => admin.survey(old.endpoint, signal);
  const clean = { reservedKeys: 0, hasV2Keys: false, isCertificateOptional: false, hosts: [] };
  using client = old.client();
  await client.kv.put("k", "v");
  admin.secure(old.endpoint, undefined, { name: "app", password: "p" });
  assert.deepEqual(await survey(), clean);
  await fetch(`${old.endpoint}/v2/keys/k?value=v`, { method: "PUT" });
  await client.kv.put(new Uint8Array(17).fill(0xff), "v");
  assert.deepEqual(await survey(), { ...clean, reservedKeys: 1, hasV2Keys: true });
  const body = new URLSearchParams({ value: "v".repeat(1 << 20) });
  assert.ok((await fetch(`${old.endpoint}/v2/keys/k`, { method: "PUT", body })).ok);
  assert.ok((await survey()).hasV2Keys, "a listing that is too large to read has keys");
  for (const user of ["root", "app"]) await client.auth.userAdd(user, "p");
  await client.auth.userGrantRole("root", "root");
  await client.auth.enable();
  admin.isolated("other").secure(old.endpoint, undefined, { name: "root", password: "p" });
  await assert.rejects(survey(), AccessDenied);
  assert.equal((await admin.isolated("other").survey(old.endpoint, signal)).reservedKeys, 1);
});

for (const isCertificateOptional of [false, true]) {
  test(`the survey sees that a client certificate is optional: ${isCertificateOptional}`, {
    skip,
  }, async (t) => {
    const { folder, admin, startOld } = rig(t);
    const ca = authority("old");
    const pair = leaf(ca);
    const flags = writeMemberTls(folder, ca, pair).flags.filter(
      (flag) => !isCertificateOptional || !/^--(trusted|client)-/.test(flag),
    );
    const { endpoint } = await startOld({ flags, tls: clientTls(ca, pair) });
    const identity = isCertificateOptional ? { cert: "", key: "" } : pair;
    admin.secure(endpoint, { ...identity, ca: ca.cert, serverName: "127.0.0.1" });
    const found = await admin.survey(endpoint, signal);
    assert.equal(found.isCertificateOptional, isCertificateOptional);
    assert.ok(found.hosts.includes("localhost"));
  });
}

for (const kind of ["gRPC alone", "TLS 1.2", "Quoin"] as const) {
  test(`the survey sees the need of a certificate on a port with ${kind}`, { skip }, async (t) => {
    const { folder, admin, member } = rig(t, "etcd36");
    const ca = authority("old");
    const pair = leaf(ca);
    const more = {
      "gRPC alone": [`--listen-client-http-urls=http://127.0.0.1:${await freePorts(1)}`],
      "TLS 1.2": ["--tls-max-version=TLS1.2"],
      Quoin: [],
    }[kind];
    const flags = [...writeMemberTls(folder, ca, pair).flags, ...more];
    const program = kind === "Quoin" && { program: quoin };
    const old = await member("old", { ...program, flags, tls: clientTls(ca, pair) });
    old.start();
    admin.secure(old.endpoint, { ...pair, ca: ca.cert, serverName: "localhost" });
    const found = await until("the survey", () => admin.survey(old.endpoint, signal));
    assert.deepEqual(
      [found.isCertificateOptional, found.hosts.includes("localhost")],
      [false, true],
    );
  });
}

test("the survey does not take silence for the need of a certificate", { skip }, async (t) => {
  const { folder, admin, startOld } = rig(t);
  const ca = authority("old");
  const pair = leaf(ca);
  const old = await startOld({ ...writeMemberTls(folder, ca, pair), tls: clientTls(ca, pair) });
  let count = 0;
  const ended = Promise.withResolvers();
  const relay = createServer((socket) => {
    socket.on("error", () => {});
    // The connection without a certificate follows those for gRPC and for the v2 keys.
    if (++count === 3) return void socket.resume().on("close", ended.resolve);
    const onward = connect(Number(new URL(old.endpoint).port), "127.0.0.1");
    socket.pipe(onward.on("error", () => socket.destroy())).pipe(socket);
  }).listen(0, "127.0.0.1");
  t.after(() => relay.close());
  await once(relay, "listening");
  const endpoint = `https://127.0.0.1:${(relay.address() as AddressInfo).port}`;
  admin.secure(endpoint, { ...pair, ca: ca.cert, serverName: "127.0.0.1" });
  await assert.rejects(admin.survey(endpoint, signal), /no TLS handshake/);
  await ended.promise;
});

test("check-peers passes only with the right cluster, authority and name", { skip }, async (t) => {
  const { folder, startOld } = rig(t);
  const ca = authority("old");
  const pair = leaf(ca);
  const old = await startOld({ ...writeMemberTls(folder, ca, pair), tls: clientTls(ca, pair) });
  using client = old.client();
  const clusterId = (await client.kv.get("k")).header?.clusterId.toString(16);
  const [node, main = ""] = quoin.command;
  const check = (own = pair, id = clusterId): string => {
    writePair(folder, "tls", own);
    const flags = [`--cluster-id=${id}`, `--tls-dir=${folder}`, "--seconds=0", old.peerUrl];
    const { status, stdout } = spawnSync(node, [main, "check-peers", ...flags]);
    return `${status} ${stdout}`;
  };
  assert.equal(check(), "0 every peer answers\n");
  assert.match(check(pair, "1"), /^1 .*peer port.* cluster 1/);
  assert.match(check(leaf(authority("other"))), /^1 https:/);
  assert.match(check(leaf(ca, { hosts: ["127.0.0.9"] })), /^1 https:/);
});

for (const tool of ["etcd35", "etcd36"]) {
  test(`a learner is compared with an idle ${tool} that is wholly compacted`, {
    skip,
  }, async (t) => {
    const { admin, member, startOld } = rig(t, tool);
    const old = await startOld();
    using client = old.client();
    // The page that reaches the large values is more than the operator accepts.
    await client.kv.txn({ success: Array.from({ length: 127 }, (_, i) => op.put(`a${i}`, "")) });
    for (let i = 0; i < 34; i++) await client.kv.put(`b${i}`, Buffer.alloc(1 << 20, i));
    await client.kv.delete("a0");
    await client.kv.compact(37, { physical: true });
    const flags = ["--initial-cluster-state=existing"];
    const learner = await member("new", { program: quoin, flags }, `old=${old.peerUrl},`);
    assert.equal(await admin.memberAddLearner(old.endpoint, learner.peerUrl, signal), "done");
    learner.start();
    const seen = async ({ name, endpoint, peerUrl }: Member) => {
      const probe = await admin.status(endpoint, signal);
      const peer = { id: probe.memberId, name, peerUrl, learner: probe.learner };
      return { ...peer, peer, probe };
    };
    const cluster = { spec: {}, status: { import: { phase: "Following" } } } as EtcdCluster;
    const endpoints = new Map([old, learner].map((m) => [m.name, m.endpoint]));
    const context = { etcd: admin, clock, signal } as unknown as ObserveContext;
    const comparison = new HashComparison();
    comparison.isNeeded = true;
    const { revision, byMember } = await until("the hashes", async () => {
      const witness = await seen(old);
      const own = await seen(learner);
      if (!own.learner || own.probe.dialledBy?.[0] !== witness.id) return undefined;
      const present = { members: [own] };
      return (await comparison.observe(cluster, present, endpoints, context, [witness])).hashes;
    });
    assert.deepEqual([revision, byMember.size, new Set(byMember.values()).size], [37, 2, 1]);
    await client.kv.put("a1", "");
    const order = { revision: 38, isOld: true, timeoutMs: 60_000 };
    assert.notEqual(await admin.digest(old.endpoint, order, signal), byMember.get("old"));
    for (const m of [old, learner]) {
      const early = { ...order, revision: 2, isOld: m === old };
      await assert.rejects(admin.digest(m.endpoint, early, signal), /compacted/);
    }
  });
}

test("the digest has every key, and etcd counts each key only a few times", { skip }, async (t) => {
  const old = await rig(t).startOld({ flags: ["--max-txn-ops=5000"] });
  using client = old.client();
  const prefixes = ["\0", "a", "a\0", "a\xff", "b", "b/c/", "\xff", `${"\xff".repeat(15)}\xfe`];
  for (const prefix of prefixes) {
    const keys = Array.from({ length: 5_000 }, (_, i) => `${prefix}${i || ""}`);
    await client.kv.txn({ success: keys.map((key) => op.put(Buffer.from(key, "latin1"), "v")) });
  }
  const whole = new KeyDigest(crc32);
  const all = await client.kv.get("", { prefix: true });
  const { kvs } = all;
  whole.add(all);
  const { mock } = t.mock.method(client.kv, "get");
  assert.equal(await readDigest(client, prefixes.length + 1), whole.value);
  let counted = 0;
  for (const call of mock.calls) counted += (await call.result)?.count ?? 0;
  // Ranges that all reach the last key would count each key 200 times.
  assert.ok(kvs.length === 40_000 && counted < 40 * kvs.length, `${counted} keys were counted`);
});
