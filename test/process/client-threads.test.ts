// Tests a real member whose client connections are served by threads.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { after, type TestContext, test } from "node:test";
import { connect as connectTls } from "node:tls";
import { createMembers, Member, quoin } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import {
  authority,
  leaf,
  leafOnlyGoAccepts,
  revocationList,
  serialOf,
  writePair,
  writeText,
} from "../../rigs/tls/certificates.ts";
import { until } from "../../rigs/until.ts";
import { Client } from "../../src/client/index.ts";
import type { Issued } from "../../src/pki/index.ts";

const folder = mkdtempSync(join(tmpdir(), "quoin-client-threads-"));
after(() => rmSync(folder, { recursive: true, force: true }));
const allOnThreads = ["--quoin-client-threads=2", "--quoin-main-thread-connections=0"];

/** Its metrics have their own port, so a scrape is no client connection. */
async function start(t: TestContext, flags: readonly string[]) {
  const [port] = await freePorts(1);
  const metricsUrl = `http://127.0.0.1:${port}`;
  const all = [`--listen-metrics-urls=${metricsUrl}`, ...flags];
  const [member] = (await createMembers(quoin, mkdtempSync(join(folder, "m-")), 1, all)) as [
    Member,
  ];
  t.after(() => member[Symbol.asyncDispose]());
  member.start();
  await until("the member to be ready", async () => (await fetch(`${metricsUrl}/readyz`)).ok);
  const metric = async (pattern: string): Promise<number[]> => {
    const page = await (await fetch(`${metricsUrl}/metrics`)).text();
    return [...page.matchAll(new RegExp(`^${pattern}.* (\\S+)$`, "gm"))].map(([, n]) => Number(n));
  };
  return { member, metric };
}

test("eight clients that connect before the load use all threads", async (t) => {
  const { member, metric } = await start(t, ["--quoin-client-threads=3", "--metrics=extensive"]);
  const clients = Array.from({ length: 8 }, () => member.client());
  t.after(() => clients.map((client) => client.close()));
  const threads: number[] = [];
  for (const client of clients) {
    await client.kv.get("connect");
    threads.push(...(await metric("quoin_client_threads")));
  }
  assert.deepEqual(threads, [0, 0, 1, 1, 2, 2, 3, 3]);

  const puts = clients.flatMap((c, i) =>
    Array.from({ length: 50 }, (_, n) => c.kv.put(`${i}/${n}`, "v")),
  );
  assert.equal(new Set((await Promise.all(puts)).map((put) => put.header?.revision)).size, 400);
  assert.deepEqual(await metric("quoin_client_thread_connections"), [2, 2, 2]);
  assert.deepEqual(await metric("quoin_client_thread_calls_total"), [102, 102, 102]);
  for (const name of ['handled_total.*"Put".*"OK"', 'handling_seconds_count.*"Put"']) {
    await until(`${name} to be 400`, async () => (await metric(`grpc_server_${name}`))[0] === 400);
  }
});

test("threads serve large values, the gateway, v2 and pages, and drain at a stop", async (t) => {
  const { member } = await start(t, [...allOnThreads, "--enable-v2"]);
  using client = member.client();
  const value = randomBytes(1 << 20);
  for (let i = 0; i < 8; i++) await client.kv.put(`large/${i}`, value);
  const { kvs } = await client.kv.get("large/", { prefix: true });
  assert.deepEqual(
    kvs.map((kv) => value.equals(kv.value)),
    new Array(8).fill(true),
  );

  const body = JSON.stringify({ key: btoa("large/3") });
  const range = await fetch(`${member.endpoint}/v3/kv/range`, { method: "POST", body });
  const answer = (await range.json()) as { kvs: { value: string }[] };
  assert.equal(answer.kvs[0]?.value, value.toString("base64"));

  const waiting = await fetch(`${member.endpoint}/v2/keys/k?wait=true`);
  await until("a v2 write", async () => {
    const form = new URLSearchParams({ value: "seen" });
    return (await fetch(`${member.endpoint}/v2/keys/k`, { method: "PUT", body: form })).ok;
  });
  assert.equal(((await waiting.json()) as { node: { value: string } }).node.value, "seen");

  const session = connectHttp2(member.endpoint).on("error", () => undefined);
  t.after(() => session.destroy());
  assert.ok("etcdserver" in ((await json(session.request({ ":path": "/version" }))) as object));

  await member.stop("SIGTERM", 60_000);
  assert.equal(member.killedBy, "SIGTERM");
  assert.doesNotMatch(readFileSync(member.logFile, "utf8"), /client thread failed|"msg":"fatal"/);
});

test("a member with threads refuses a port that another program shares", async (t) => {
  const [member] = (await createMembers(quoin, join(folder, "taken"), 1, allOnThreads)) as [Member];
  const port = Number(new URL(member.endpoint).port);
  const other = createServer().listen({ host: "127.0.0.1", port, reusePort: true });
  t.after(() => other.close());
  await once(other, "listening");
  member.start();
  assert.notEqual(await member.ended(), 0);
  assert.match(member.logTail(), /EADDRINUSE/);
});

test("threads know a client's name, and use the last good certificates and revocations", async (t) => {
  const ca = authority("ca");
  const shown = ({ cert, key }: Issued) => ({
    ca: Buffer.from(ca.cert),
    cert: Buffer.from(cert),
    key: Buffer.from(key),
  });
  const root = leaf(ca, { commonName: "root" });
  const guest = leafOnlyGoAccepts(ca, { commonName: "guest" });
  const { certFile, keyFile } = writePair(folder, "server", leaf(ca));
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const member = new Member({
    program: quoin,
    name: "secure",
    folder,
    clientPort,
    peerPort,
    initialCluster: `secure=https://127.0.0.1:${peerPort}`,
    tls: shown(root),
    flags: [
      ...allOnThreads,
      ...["", "peer-"].flatMap((side) => [
        `--${side}cert-file=${certFile}`,
        `--${side}key-file=${keyFile}`,
      ]),
      `--trusted-ca-file=${writeText(folder, "ca.crt", ca.cert)}`,
      `--client-crl-file=${writeText(folder, "list.crl", revocationList(ca, []))}`,
      "--client-cert-auth",
      `--listen-client-urls=https://127.0.0.1:${clientPort},http://127.0.0.1:${clientPort}`,
    ],
  });
  t.after(() => member[Symbol.asyncDispose]());
  member.start();
  await member.ready();
  const page = await (await fetch(`http://127.0.0.1:${clientPort}/metrics`)).text();
  assert.match(page, /^quoin_client_plaintext_connections 1$/m);
  using admin = member.client();
  using visitor = member.client({ tls: shown(guest) });
  await admin.auth.userAdd("root", "secret");
  await admin.auth.userGrantRole("root", "root");
  await admin.auth.enable();
  await admin.kv.put("k", "v");
  await assert.rejects(visitor.kv.put("k", "v"), /permission denied/);

  const sockets: Socket[] = [];
  const servedSerial = async (): Promise<string | undefined> => {
    const socket = connectTls({ host: "127.0.0.1", port: clientPort, ...shown(root) });
    sockets.push(socket.on("error", () => undefined));
    await once(socket, "secureConnect");
    return socket.getPeerX509Certificate()?.serialNumber;
  };
  const renewed = leaf(ca);
  writePair(folder, "server", renewed);
  writeText(folder, "list.crl", revocationList(ca, [serialOf(guest)]));
  assert.equal(await servedSerial(), serialOf(renewed));
  // The other thread gets its next connection only after the files have broken.
  for (const file of ["server.key", "list.crl"]) writeText(folder, file, "broken");
  for (let i = 0; i < 4; i++) assert.equal(await servedSerial(), serialOf(renewed));
  assert.match(readFileSync(member.logFile, "utf8"), /started a client thread","thread":2/);

  using revoked = new Client({ endpoints: [member.endpoint], tls: shown(guest) });
  await until("the rejection in the log", async () => {
    await revoked.kv.get("k", { timeoutMs: 500 }).catch(() => undefined);
    return /rejected connection on client endpoint.*revoked/.test(member.logTail());
  });
  for (const socket of sockets) socket.destroy();
  for (const client of [admin, visitor, revoked]) client.close();
  await until("only the scrape's connection to be counted", async () => {
    const text = await (await fetch(`http://127.0.0.1:${clientPort}/metrics`)).text();
    const counts = [...text.matchAll(/^quoin_client_thread_connections.* (\d+)$/gm)];
    return counts.reduce((sum, [, n]) => sum + Number(n), 0) === 1;
  });
});
