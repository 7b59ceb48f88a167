import assert from "node:assert/strict";
import { once } from "node:events";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { ClientMemory } from "../../src/api/gateway/index.ts";
import type { HttpRequest } from "../../src/api/http/index.ts";
import { readBody } from "../../src/api/v2/body.ts";
import { listingJson } from "../../src/api/v2/json.ts";
import { keysRoute } from "../../src/api/v2/keys.ts";
import { LongAnswers } from "../../src/api/v2/pieces.ts";
import { V2Router } from "../../src/api/v2/router.ts";
import type { V2Context } from "../../src/api/v2/types.ts";
import type { V2Listing } from "../../src/core/v2store/index.ts";
import { createClock } from "../../src/io/index.ts";
import { V2Scene } from "../sim/l2/v2-scene.ts";

/** A response whose client reads only when the test does. */
class Response extends PassThrough {
  readonly headersSent = false;
  status = 0;
  setHeader = (): void => undefined;
  writeHead(status: number): void {
    this.status = status;
  }
}

function keyOf(bytes: number): V2Listing {
  const node = {
    path: "/keys/k",
    value: Buffer.alloc(bytes, "x"),
    createdIndex: 1,
    modifiedIndex: 1,
    expiresMs: undefined,
  };
  return { kind: "listing", index: 1, node, children: new Map() };
}

test("LongAnswers cuts off the largest unread answer, and counts shared nodes once", async () => {
  const answers = new LongAnswers(createClock(), 1_000_000);
  const begin = (source: V2Listing): Response => {
    const response = new Response();
    const json = listingJson(source, 0);
    assert.ok(typeof json !== "string");
    answers.write(response, source, json, () => response.end());
    return response;
  };
  const valueBytes = async (response: Response) =>
    JSON.parse(await text(response)).node.value.length;
  const largest = begin(keyOf(700_000));
  const shared = keyOf(400_000);
  const others = [begin(shared), begin(shared), begin(shared)];
  assert.ok(largest.destroyed);
  assert.deepEqual(await Promise.all(others.map(valueBytes)), [400_000, 400_000, 400_000]);
  await once(begin(keyOf(400_000)).destroy(), "close");
  assert.equal(await valueBytes(begin(keyOf(900_000))), 900_000);
});

test("readBody() refuses the largest unfinished body when memory runs out", async () => {
  const memory = new ClientMemory(1000);
  const lengths: unknown[] = [];
  const calls = [700, 400].map((bytes) => {
    const request = Object.assign(new PassThrough(), { headers: {} });
    const response = new Response();
    readBody({ request: request as unknown as HttpRequest, response }, memory, 1000, (body) =>
      lengths.push(body?.length),
    );
    request.write(Buffer.alloc(bytes));
    return { request, response };
  });
  await Promise.all(calls.map(({ request }) => once(request.end(), "close")));
  assert.deepEqual(
    calls.map(({ response }) => response.status),
    [429, 0],
  );
  assert.deepEqual(lengths, [400]);
});

test("keysRoute() counts a body until its password is checked, and does not write a refused one", async () => {
  const scene = await new V2Scene(1).ready();
  const context = {
    member: scene.leader,
    clock: createClock(),
    heldBytesMax: 100_000,
  } as V2Context;
  const checks: ((isAllowed: boolean) => void)[] = [];
  const route = keysRoute(context, (_request, _key, _recursive, done) => checks.push(done));
  const router = new V2Router(context, { "/v2/keys": route });
  const put = async (key: string, bytes: number): Promise<Response> => {
    const headers = { "content-type": "application/x-www-form-urlencoded" };
    const request = Object.assign(new PassThrough(), {
      method: "PUT",
      url: `/v2/keys${key}`,
      socket: {},
      headers,
    });
    const response = new Response();
    router.serve(request as unknown as HttpRequest, response);
    await once(request.end(`noValueOnSuccess=true&value=${"x".repeat(bytes)}`), "close");
    return response;
  };
  const responses = [await put("/largest", 70_000), await put("/small", 40_000)];
  for (const done of checks.splice(0)) done(true);
  responses.push(await put("/later", 90_000));
  for (const done of checks) done(true);
  await scene.until(() => responses.every(({ status }) => status !== 0));
  assert.deepEqual(
    responses.map(({ status }) => status),
    [429, 201, 201],
  );
  assert.deepEqual(await scene.paths(), ["/later", "/small"]);
});
