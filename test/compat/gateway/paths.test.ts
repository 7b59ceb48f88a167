// Paths that are not clean, and HTTP that only Go takes: the same bytes to a real etcd and to ours.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createMembers, etcd, type Member, programNamed } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";

const programs = [etcd(), programNamed(undefined)];
const skip = programs.includes(undefined) ? "real etcd needs Go to build" : false;
const stack = new AsyncDisposableStack();
type PortName = "client" | "metrics" | "peer";
/** etcd's ports, and then ours. */
const ports: Record<PortName, number>[] = [];

before(async () => {
  if (skip) return;
  for (const program of programs) {
    const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-paths-")));
    const [metrics] = (await freePorts(1)) as [number];
    const flags = [`--listen-metrics-urls=http://127.0.0.1:${metrics}`];
    const [member] = (await createMembers(program!, folder.path, 1, flags)) as [Member];
    stack.use(member).start();
    await member.ready();
    const portOf = (url: string): number => Number(new URL(url).port);
    ports.push({ client: portOf(member.endpoint), metrics, peer: portOf(member.peerUrl) });
  }
});
after(() => stack.disposeAsync());

const range = '{"key":"YQ=="}';

function request(target: string, fields: readonly string[] = [], body = range): string {
  const isPost = target.includes("v3");
  const head = [`${isPost ? "POST" : "GET"} ${target} HTTP/1.1`, "Host: here", "Connection: close"];
  if (isPost) head.push(`Content-Length: ${body.length}`);
  return [...head, ...fields, "", isPost ? body : ""].join("\r\n");
}

/** From each server, the status and the target of a redirect. */
function answers(bytes: string, kind: PortName = "client"): Promise<string[]> {
  const asked = ports.map(async (port) => {
    const socket = connect(port[kind], "127.0.0.1");
    socket.write(bytes);
    for await (const chunk of socket) {
      const location = /^location:( .*)\r/im.exec(String(chunk))?.[1] ?? "";
      return String(chunk).split(" ")[1] + location;
    }
    return "closed";
  });
  return Promise.all(asked);
}

test("paths are cleaned before all routes", { skip }, async () => {
  for (const [target, expected] of [
    ["//health", "307 /health"],
    ["//health?serializable=true&a=//", "307 /health?serializable=true&a=//"],
    ["/./version", "307 /version"],
    ["/../a/../metrics", "307 /metrics"],
    ["/readyz//ping/", "307 /readyz/ping/"],
    ["//", "307 /"],
    ["//other.example/health", "307 /other.example/health"],
    ["//v3/kv/range", "307 /v3/kv/range"],
    ["/v3/kv//range", "307 /v3/kv/range"],
    ["//v3beta/kv/range", "307 /v3beta/kv/range"],
    ["http://here/v3/kv/range", "200"],
    ["http://here/health", "200"],
    ["http://here//health", "307 /health"],
    ["http://here", "307 /"],
    ["/health/", "404"],
    ["/health%zz", "400"],
    ["/v3/kv/%", "400"],
  ] as const) {
    assert.deepEqual(await answers(request(target)), [expected, expected], target);
  }
  assert.deepEqual(await answers(request("//metrics"), "metrics"), Array(2).fill("307 /metrics"));
  assert.deepEqual(await answers(request("//version"), "peer"), Array(2).fill("307 /version"));
});

test("a redirect keeps escapes, and a browser cannot take it for another host", {
  skip,
}, async () => {
  assert.deepEqual(await answers(request("//a%20b")), Array(2).fill("307 /a%20b"));
  assert.equal((await answers(request("//\\other.example")))[1], "307 /%5Cother.example");
});

test("a redirect ends the connection instead of reading a long body", { skip }, async () => {
  const socket = connect(ports[1]!.client, "127.0.0.1");
  socket.write("POST //health HTTP/1.1\r\nHost: here\r\nContent-Length: 1000000\r\n\r\n");
  const [head] = await once(socket, "data");
  socket.destroy();
  assert.match(String(head), /^HTTP\/1.1 307 .*Connection: close/s);
});

test("what differences.md lists as stricter is stricter", { skip }, async () => {
  for (const [bytes, expected] of [
    [request("/health").replaceAll("\r", ""), "400"],
    [request("/v3/kv/range", [`Content-Length: ${range.length}`]), "400"],
    [request("/v3/kv/range", ["Expect:"]), "417"],
    [request("/v3/kv/range", [`Cookie: a=${"b".repeat(20_000)}`]), "431"],
    [request("/v3/kv/range", [], `${range} more`), "400"],
    [request("/v3/kv/range", [], '{"key":"YWJj\\n"}'), "400"],
    [request("/heal%74h"), "404"],
  ] as const) {
    assert.deepEqual(await answers(bytes), ["200", expected], bytes.slice(0, 120));
  }
});
