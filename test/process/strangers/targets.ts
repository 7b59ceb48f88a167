// Starts the member or the proxy that strangers visit, with a good client for it.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MemoryGroup } from "../../../rigs/machine/cgroups.ts";
import { bareEnvironment, Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { quoinEntry } from "../../../rigs/programs.ts";
import {
  ecdsaWithSha256,
  revocationEntries,
  writePair,
  writeText,
} from "../../../rigs/tls/certificates.ts";
import { bitString, sequence } from "../../../rigs/tls/der.ts";
import { until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import { pairs, pemOf, revoked, root } from "./chains.ts";

export interface Setting {
  /** What a client needs. With passwords, the ports have no TLS. */
  readonly needs: "certificate" | "password";
  readonly port: "client" | "thread" | "peer" | "metrics" | "proxy";
  readonly limitMiB?: number;
}

export interface Target extends AsyncDisposable {
  readonly pid: number;
  /** On 127.0.0.1. */
  readonly port: number;
  /** Connects as a new client with credentials, and writes and reads a key. */
  serveGoodClient(): Promise<void>;
}

/** The launcher's settings (bin/quoin). */
const allocator = {
  MALLOC_ARENA_MAX: "2",
  MALLOC_MMAP_THRESHOLD_: "131072",
  MALLOC_TRIM_THRESHOLD_: "131072",
  UV_THREADPOOL_SIZE: "32",
};
const goodTls = {
  ca: Buffer.from(pemOf(root)),
  cert: Buffer.from(pairs.good.cert),
  key: Buffer.from(pairs.good.key),
};

export async function startTarget({ needs, port: kind, limitMiB }: Setting): Promise<Target> {
  await using stack = new AsyncDisposableStack();
  const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-strangers-"))).path;
  const group = limitMiB === undefined ? undefined : stack.use(new MemoryGroup(limitMiB * 2 ** 20));
  const [client = 0, peer = 0, metrics = 0, proxy = 0] = await freePorts(4);
  const isSecure = needs === "certificate";
  const url = (port: number): string => `${isSecure ? "https" : "http"}://127.0.0.1:${port}`;
  const files = isSecure ? tlsFlags(folder) : [];
  const command = (kind !== "proxy" && group?.wrap(quoin.command)) || quoin.command;
  const member = new Member({
    program: { ...quoin, command },
    name: "m1",
    folder,
    clientPort: client,
    peerPort: peer,
    initialCluster: `m1=${url(peer)}`,
    env: allocator,
    ...(isSecure && { tls: goodTls }),
    flags: [
      ...files.flatMap((flag) => [`--${flag}`, `--peer-${flag.replace("client-crl", "crl")}`]),
      ...(isSecure ? [] : ["--enable-v2", "--bcrypt-cost=6"]),
      `--listen-metrics-urls=${url(metrics)}`,
      `--quoin-client-threads=${kind === "thread" ? 1 : 0}`,
      "--quoin-main-thread-connections=0",
    ],
  });
  stack.use(member).start();
  await member.ready();
  if (!isSecure) await requirePasswords(member);
  let pid = member.pid as number;
  if (kind === "proxy") {
    const own = files.filter((flag) => !flag.startsWith("client-cert-auth"));
    const dialling = files
      .slice(0, 3)
      .map((it) => it.replace("trusted-ca", "cacert").replace("-file", ""));
    const flags = [
      `endpoints=${member.endpoint}`,
      `listen-addr=127.0.0.1:${proxy}`,
      ...own,
      ...dialling,
    ];
    pid = startProxy(stack, group, flags);
  }
  const serveGoodClient = async (): Promise<void> => {
    using good = new Client({
      endpoints: [url(kind === "proxy" ? proxy : client)],
      requestTimeoutMs: 60_000,
      dialTimeoutMs: 60_000,
      ...(isSecure ? { tls: goodTls } : { user: { name: "root", password: "secret" } }),
    });
    await good.kv.put("key", "value");
    assert.equal((await good.kv.get("key")).kvs.length, 1);
  };
  await until("the first good client", () => serveGoodClient().then(() => true));
  const port = { client, thread: client, peer, metrics, proxy }[kind];
  const kept = stack.move();
  return { pid, port, serveGoodClient, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

function tlsFlags(folder: string): string[] {
  const { certFile, keyFile } = writePair(folder, "member", pairs.member);
  // A member does not check the list's signature.
  const entries = revocationEntries(root.subject, [revoked.serial]);
  const list = sequence(entries, ecdsaWithSha256, bitString(Buffer.of(0)));
  return [
    `cert-file=${certFile}`,
    `key-file=${keyFile}`,
    `trusted-ca-file=${writeText(folder, "ca.crt", pemOf(root))}`,
    `client-crl-file=${writeText(folder, "revoked.crl", list)}`,
    "client-cert-auth",
  ];
}

/** Turns on the authentication of v3 and of v2. Each has the users root and app. */
async function requirePasswords(member: Member): Promise<void> {
  const v2 = async (path: string, body?: object): Promise<void> => {
    const options = { method: "PUT", body: JSON.stringify(body) };
    const answer = await fetch(`${member.endpoint}/v2/auth/${path}`, options);
    assert.ok(answer.ok, await answer.text());
  };
  using client = member.client();
  for (const user of ["root", "app"]) {
    await client.auth.userAdd(user, "secret");
    await v2(`users/${user}`, { user, password: "secret" });
  }
  await client.auth.userGrantRole("root", "root");
  await client.auth.enable();
  await v2("enable");
}

function startProxy(
  stack: AsyncDisposableStack,
  group: MemoryGroup | undefined,
  flags: readonly string[],
): number {
  const command = [quoin.command[0], quoinEntry, "server", "grpc-proxy", "start"] as const;
  const [file, ...args] = group?.wrap(command) ?? command;
  const child = spawn(file, [...args, ...flags.map((flag) => `--${flag}`)], {
    env: { ...bareEnvironment(), ...allocator },
    stdio: "ignore",
  });
  const exit = once(child, "exit");
  stack.defer(async () => {
    child.kill("SIGKILL");
    await exit;
  });
  return child.pid as number;
}
