// A response above the queue limits must either arrive or fail with a reason. The connection stays
// open.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, credentials, type ServiceError, status } from "@grpc/grpc-js";
import { until } from "../../rigs/until.ts";
import { createClock } from "../../src/io/index.ts";
import { type Method, RpcServer } from "../../src/rpc/index.ts";
import { silent } from "../server/rig.ts";
import { frame, RawClient, start } from "./fixture.ts";
import { ends, setting, word } from "./scene.ts";

test("an answer beyond the server's bound fails its call by name; the connection lives on", async () => {
  const answer = (size: number): Method => ({
    kind: "unary",
    handle: (_request, call) => call.respond(Buffer.alloc(size)),
  });
  const server = new RpcServer({
    methods: new Map([
      ["/t.T/Fits", answer(900_000)],
      ["/t.T/Beyond", answer(1_100_000)],
    ]),
    clock: createClock(),
    logger: silent,
    limits: { serverQueueBytes: 1_000_000 },
  });
  const { address } = await server.listen({ host: "127.0.0.1", port: 0 });
  const client = new Client(address, credentials.createInsecure());
  const same = (bytes: Buffer): Buffer => bytes;
  const ask = (path: string): Promise<Buffer> =>
    new Promise((resolve, reject) => {
      client.makeUnaryRequest(path, same, same, Buffer.alloc(0), (error, answered) => {
        if (answered === undefined) reject(error);
        else resolve(answered);
      });
    });
  try {
    assert.equal((await ask("/t.T/Fits")).byteLength, 900_000);
    await assert.rejects(ask("/t.T/Beyond"), (error: ServiceError) => {
      assert.equal(error.code, status.RESOURCE_EXHAUSTED);
      assert.match(error.details, /\b1100\d\d\d bytes .*server's limit/);
      return true;
    });
    assert.equal((await ask("/t.T/Fits")).byteLength, 900_000);
    assert.equal(server.stats().connections, 1);
  } finally {
    client.close();
    await server.close();
  }
});

const MiB = 1024 * 1024;

test("unread answers above the connection's limit neither close it nor fail its next call", async (t) => {
  const big: Method = { kind: "unary", handle: (_, call) => call.respond(Buffer.alloc(3 * MiB)) };
  const limits = { connectionQueueBytes: 2 * MiB };
  const { port, server } = await start(t, { "/t.T/Big": big }, { limits });
  const client = new RawClient(t, port);
  client.send(setting(4, 0));
  const ids = [1, 3, 5];
  for (const id of ids) client.request(id, "/t.T/Big", Buffer.alloc(0));
  await until("they wait", () => server.stats().queuedBytes === 9 * MiB);
  client.send(setting(4, 4 * MiB), frame(8, 0, 0, word(10 * MiB)));
  for (const id of ids) {
    await client.find("the answer", ends(id));
    assert.equal(client.dataBytes(id), 3 * MiB + 5);
  }
});
