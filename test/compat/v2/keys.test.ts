// /v2/keys beside etcd 3.5: the same requests must get the same status, headers and bytes.
// FUZZ_SEED and QUOIN_V2_REQUESTS choose another run or a longer one.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import { connect as dial } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { SimRandom } from "../../sim/random.ts";
import {
  indexOf,
  type KeysRequest,
  type KeysResponse,
  linesOf,
  open,
  send,
} from "./keys-client.ts";
import { badInput, drawPath, drawRequest } from "./keys-requests.ts";
import { etcd35, needsEtcd35, startCluster } from "./tools.ts";

const seed = process.env["FUZZ_SEED"] ?? "1";
const requestCount = Number(process.env["QUOIN_V2_REQUESTS"] ?? 3000);

interface Pair {
  readonly real: string;
  readonly ours: string;
}

const get = (target: string): KeysRequest => ({ method: "GET", target });
const put = (target: string, body?: string): KeysRequest => ({ method: "PUT", target, body });

test("/v2/keys", needsEtcd35, async (t) => {
  const [[real], [ours]] = await Promise.all([startCluster(t, etcd35), startCluster(t, quoin)]);
  const pair = { real: real.endpoint, ours: ours.endpoint };
  await alignIndexes(pair);
  await t.test(`answers ${requestCount} requests of seed ${seed} as etcd does`, () =>
    compareSeeded(pair),
  );
  await t.test("keeps the last 1000 events as etcd does", () => compareHistory(pair));
  await t.test("expires keys and directories as etcd does", () => compareExpiry(pair));
  await t.test("answers bad input as etcd does", async () => {
    for (const request of badInput) await compare(pair, request);
  });
  await t.test("keeps an escaped .. within the keys, and bounds a key's depth", () =>
    checkPaths(pair.ours),
  );
  await t.test("stores and streams values above --max-request-bytes", () =>
    checkLargeValues(pair.ours),
  );
  await t.test("forgets thousands of watchers that hang up", () => checkHangUps(pair.ours));
  await t.test("serves pipelined requests in order", () => checkPipelining(pair.ours));
  await t.test("serves HTTP/2", () => checkHttp2(pair.ours));
});

/** etcd has spent some indexes on its membership. */
async function alignIndexes({ real, ours }: Pair): Promise<void> {
  const remove = { method: "DELETE", target: "/align" };
  const index = indexOf(await send(real, put("/align")));
  for (let i = 0; i < index; i++) await send(ours, put("/align"));
  assert.equal(indexOf(await send(ours, remove)), indexOf(await send(real, remove)));
}

/** A TTL of 0 is left out of the JSON, so an expiration stands for both fields. */
const withoutTimes = (body: string): string =>
  body.replace(
    /"expiration":"[\dT:.-]+Z"(?:,"ttl":(-?\d+))?/g,
    (_, ttl = 0) => `TTL ${Math.round(ttl / 10_000)}`,
  );

/**
 * etcd's releases are built with Go 1.26, which escapes the U+FFFD that replaces an invalid byte.
 * The tests build etcd with Go 1.27, which writes its three bytes. No request has a U+FFFD of its own.
 */
const asReleased = (body: string): string => body.replaceAll("\xef\xbf\xbd", "\\ufffd");

function comparable({ status, headers, body }: KeysResponse) {
  const fields = Object.entries(headers)
    .filter(([name]) => !/^(date|connection|content-length|transfer-encoding)$/.test(name))
    .map(([name, value]) => [
      name,
      /^x-(raft|etcd-cluster)/.test(name) ? /^[\da-f]+$/.test(`${value}`) : value,
    ]);
  return { status, headers: Object.fromEntries(fields), body: withoutTimes(body) };
}

function assertSame(request: KeysRequest, ours: KeysResponse, real: KeysResponse): void {
  const what = `${request.method} ${request.target} ${request.body?.slice(0, 200) ?? ""}`;
  const expected = { ...real, body: asReleased(real.body) };
  assert.deepEqual({ [what]: comparable(ours) }, { [what]: comparable(expected) });
}

/** Returns etcd's response. */
async function compare(pair: Pair, request: KeysRequest): Promise<KeysResponse> {
  const real = await send(pair.real, request);
  // etcd 3.5 fails every update of a directory, without effect. Quoin performs it, so Quoin is not asked.
  if (real.status === 500 && real.body.includes("Not a file")) return real;
  assertSame(request, await send(pair.ours, request), real);
  return real;
}

async function compareSeeded(pair: Pair): Promise<void> {
  const random = new SimRandom(seed);
  const streams = await openStreams(pair, random);
  const written = new Map<string, number>();
  const outcomes = new Set<string>();
  for (let i = 0; i < requestCount; i++) {
    const request = drawRequest(random, written);
    const response = await compare(pair, request);
    if (request.method === "HEAD") continue;
    const { action, errorCode } = JSON.parse(response.body);
    outcomes.add(`${action ?? errorCode}`);
    if (action === undefined || action === "get") continue;
    written.delete(request.path);
    written.set(request.path, indexOf(response));
  }
  const actions = "get set create update delete compareAndSwap compareAndDelete";
  const expected = `${actions} 100 101 102 104 105 107 108 201 202 203 209 211 212`.split(" ");
  assert.deepEqual(
    expected.filter((outcome) => !outcomes.has(outcome)),
    [],
    "outcomes that no request had",
  );
  for (const stream of streams) await compareStream(pair, stream);
}

interface Stream {
  readonly path: string;
  readonly real: KeysResponse;
  readonly ours: KeysResponse;
}

function openStreams(pair: Pair, random: SimRandom): Promise<Stream[]> {
  const paths = ["", "/a", "/_h", ...Array.from({ length: 20 }, () => drawPath(random))];
  return Promise.all(
    paths.map(async (path, i) => {
      const request = get(`${path}?wait=true&stream=true&recursive=${path === "" || i % 3 > 0}`);
      const real = await open(pair.real, request);
      const ours = await open(pair.ours, request);
      assertSame(request, ours, real);
      return { path, real, ours };
    }),
  );
}

/** A last write to the watched path marks the end of both streams. */
async function compareStream(pair: Pair, { path, real, ours }: Stream): Promise<void> {
  const key = path || "/end";
  await compare(pair, { method: "DELETE", target: `/${key.split("/")[1]}?recursive=true` });
  const mark = `"modifiedIndex":${indexOf(await compare(pair, put(key)))},`;
  await until(`the last event of ${path}`, () =>
    [real, ours].every((s) => linesOf(s).at(-1)?.includes(mark)),
  );
  // etcd sends the deletion of the watched node twice.
  const expected = [...new Set(linesOf(real))].map(asReleased);
  assert.deepEqual(
    { [path]: linesOf(ours).map(withoutTimes) },
    { [path]: expected.map(withoutTimes) },
  );
  real.close();
  ours.close();
}

async function compareHistory(pair: Pair): Promise<void> {
  await compare(pair, { method: "DELETE", target: "/b?recursive=true" });
  let index = 0;
  // Writes at least once, and until the ring has wrapped.
  while (index < 1010) index = indexOf(await compare(pair, put("/b/b")));
  assert.equal((await compare(pair, get(`/b?wait=true&waitIndex=${index - 1000}`))).status, 400);
  for (let from = index - 999; from <= index; from += 9) {
    for (const target of ["/?recursive=true", "/b?recursive=true", "/b/b?"]) {
      await compare(pair, get(`${target}&wait=true&waitIndex=${from}`));
    }
  }
}

async function compareExpiry(pair: Pair): Promise<void> {
  // The second TTL overflows to minus one second.
  for (const fields of ["value=v&ttl=0", "dir=true&ttl=18446744073709551615"]) {
    const index = indexOf(await compare(pair, put(`/brief?${fields}`)));
    const request = get(`/brief?wait=true&waitIndex=${index + 1}`);
    await Promise.all([send(pair.real, request), send(pair.ours, request)]);
    assert.match((await compare(pair, request)).body, /^{"action":"expire"/);
    assert.equal((await compare(pair, get("/brief"))).status, 404);
  }
}

async function checkPaths(endpoint: string): Promise<void> {
  assert.equal((await send(endpoint, put("/%2E%2E/auth/x"))).status, 201);
  assert.equal((await send(endpoint, get("/auth/x"))).status, 200);
  assert.equal((await send(endpoint, put("/%zz"))).status, 400);
  assert.equal((await send(endpoint, put("/d".repeat(256)))).status, 201);
  assert.equal(JSON.parse((await send(endpoint, get("/d?recursive=true"))).body).node.key, "/d");
  assert.match((await send(endpoint, put("/e".repeat(257)))).body, /"errorCode":209.*256 levels/);
}

async function checkLargeValues(endpoint: string): Promise<void> {
  const stream = await open(endpoint, get("/large?wait=true&stream=true"));
  const bodies: string[] = [];
  for (const value of ["a".repeat(2 << 20), "b", "c"]) {
    const { body } = await send(endpoint, put("/large", `value=${value}`));
    assert.ok(JSON.parse(body).node.value === value);
    bodies.push(body);
  }
  await until("the stream to have all three events", () => stream.body === bodies.join(""));
  stream.close();
}

async function checkHangUps(endpoint: string): Promise<void> {
  const hasWatchers = async (count: number): Promise<boolean> =>
    (await (await fetch(`${endpoint}/v2/stats/store`)).text()).includes(`"watchers":${count}}`);
  const watchers: KeysResponse[] = [];
  while (watchers.length < 2000) {
    const some = Array.from({ length: 100 }, (_, i) => open(endpoint, get(`/idle/${i}?wait=true`)));
    watchers.push(...(await Promise.all(some)));
  }
  await until("2000 watchers", () => hasWatchers(2000));
  for (const watcher of watchers) watcher.close();
  await until("no watchers", () => hasWatchers(0));
}

async function checkPipelining(endpoint: string): Promise<void> {
  const { hostname, port } = new URL(endpoint);
  const socket = dial(Number(port), hostname);
  const rest = "HTTP/1.1\r\nHost: localhost\r\n";
  socket.write(`PUT /v2/keys/piped ${rest}\r\nGET /v2/keys/piped ${rest}Connection: close\r\n\r\n`);
  assert.deepEqual((await text(socket)).match(/(?<=^HTTP.1.1 )\d+/gm), ["201", "200"]);
}

async function checkHttp2(endpoint: string): Promise<void> {
  const session = connect(endpoint);
  try {
    const watch = session.request({ ":path": "/v2/keys/h2?wait=true" });
    const event = text(watch);
    await once(watch, "response");
    const headers = {
      ":method": "PUT",
      ":path": "/v2/keys/h2",
      "content-type": "application/x-www-form-urlencoded",
    };
    const written = await text(session.request(headers).end("value=é"));
    assert.equal(JSON.parse(written).node.value, "é");
    assert.equal(await event, written);
  } finally {
    session.destroy();
  }
}
