// A member gets SIGTERM while a request and watches are under way.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import { Flag, FrameType } from "../../../src/rpc/http2/wire.ts";
import { frame, grpcMessage, headerBlock, RawClient, requestFields } from "../../rpc/fixture.ts";
import { tempDir } from "../backup/backup-rig.ts";

/** Sends the head of a write. The returned function sends the rest, and checks the answer. */
type BeginWrite = (t: TestContext, member: Member) => Promise<() => Promise<void>>;

const grpcPut: BeginWrite = async (t, member) => {
  const raw = new RawClient(t, Number(new URL(member.endpoint).port));
  const head = (path: string): Buffer => headerBlock(requestFields(`/etcdserverpb.${path}`));
  raw.send(
    frame(FrameType.headers, Flag.endHeaders, 1, head("Watch/Watch")),
    frame(FrameType.headers, Flag.endHeaders, 3, head("KV/Put")),
    frame(FrameType.ping, 0, 0, Buffer.alloc(8)),
  );
  await raw.find("the answer to the ping", ({ type }) => type === FrameType.ping);
  return async () => {
    const put = rpcpb.encodePutRequest(rpcpb.newPutRequest({ key: Buffer.from("k") }));
    raw.send(frame(FrameType.data, Flag.endStream, 3, grpcMessage(put)));
    await raw.find("the response", (f) => f.type === FrameType.data && f.streamId === 3);
  };
};

const httpPost =
  (path: string, body: string, status: number): BeginWrite =>
  async (_, member) => {
    const headers = { expect: "100-continue", "content-type": "application/x-www-form-urlencoded" };
    const post = request(member.endpoint + path, { method: "POST", headers });
    const answered = once(post, "response");
    answered.catch(() => undefined);
    await once(post, "continue");
    return async () => {
      post.end(body);
      assert.equal((await answered)[0].statusCode, status);
    };
  };

/** Resolves with the lines that have arrived so far. They grow until the member cuts the response. */
async function watch(url: string, body?: object): Promise<string[]> {
  const sent = request(url, { method: body === undefined ? "GET" : "POST" });
  sent.on("error", () => undefined).end(body && JSON.stringify(body));
  const [input] = (await once(sent, "response")) as [IncomingMessage];
  const lines: string[] = [];
  createInterface({ input })
    .on("line", (line) => lines.push(line))
    .on("error", () => undefined);
  return lines;
}

const onThread = ["--quoin-client-threads=1", "--quoin-main-thread-connections=0"];
const writes: readonly (readonly [name: string, begin: BeginWrite, flags: readonly string[]])[] = [
  ["gRPC", grpcPut, ["--quoin-client-threads=0"]],
  ["gRPC on a client thread", grpcPut, onThread],
  ["the gateway", httpPost("/v3/kv/put", '{"key":"aw=="}', 200), onThread],
  ["v2", httpPost("/v2/keys/queue", "value=v", 201), []],
];

for (const [name, begin, flags] of writes) {
  test(`a stop waits for a write over ${name}, and for no watch`, async (t) => {
    await using dir = await tempDir();
    const patient = ["--election-timeout=10000", "--watch-progress-notify-interval=300ms"];
    const members = await createMembers(quoin, dir.path, 1, ["--enable-v2", ...patient, ...flags]);
    await using member = members[0] as Member;
    member.start();
    await member.ready();
    await watch(`${member.endpoint}/v2/keys/quiet?wait=true`);
    const progress = await watch(`${member.endpoint}/v3/watch`, {
      create_request: { key: btoa("quiet"), progress_notify: true },
    });
    const finish = await begin(t, member);
    member.signal("SIGTERM");
    await until("the stop", () => member.log().includes("closing etcd server"));
    // The member's own notifications show that it has outlasted the notice that every request gets.
    const before = progress.length;
    await until("progress", () => progress.length >= before + 3 || !member.running);
    await finish();
    await member.ended();
    assert.equal(member.killedBy, "SIGTERM");
    assert.doesNotMatch(member.log(), /unfinished requests/);
  });
}
