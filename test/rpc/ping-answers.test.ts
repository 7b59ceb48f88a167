import assert from "node:assert/strict";
import { test } from "node:test";
import { PingAnswers } from "../../src/rpc/server/frames/ping-answers.ts";
import { ManualClock } from "../operator/runtime/manual-clock.ts";
import { frame, RawClient, start } from "./fixture.ts";

const bandwidthPing = Buffer.from([2, 4, 16, 16, 9, 14, 7, 7]);
const keepAlivePing = Buffer.alloc(8);

/** A connection whose first ten bandwidth pings have been answered. */
function seasoned() {
  const clock = new ManualClock();
  const answered: string[] = [];
  let sentBytes = 0;
  const answers = new PingAnswers({
    clock,
    sentBytes: () => sentBytes,
    send: (sent) =>
      answered.push(bandwidthPing.equals(sent.subarray(-8)) ? "bandwidth" : "keep-alive"),
  });
  for (let i = 0; i < 10; i++) answers.answer(bandwidthPing);
  assert.equal(answered.splice(0).length, 10);
  const sendData = (bytes: number): void => {
    sentBytes += bytes;
    answers.dataSent();
  };
  return { clock, answers, answered, sendData };
}

test("a bandwidth ping is answered once, after half a second", () => {
  const { clock, answers, answered } = seasoned();
  answers.answer(bandwidthPing);
  clock.advance(499);
  assert.deepEqual(answered, []);
  clock.advance(1);
  assert.deepEqual(answered, ["bandwidth"]);
  clock.advance(1000);
  assert.deepEqual(answered, ["bandwidth"]);
});

test("a bandwidth ping is answered as soon as 32 KiB have followed the last answer", () => {
  const { clock, answers, answered, sendData } = seasoned();
  answers.answer(bandwidthPing);
  sendData(32 * 1024 - 1);
  assert.deepEqual(answered, []);
  sendData(1);
  assert.deepEqual(answered, ["bandwidth"]);
  sendData(64 * 1024);
  clock.advance(1000);
  assert.deepEqual(answered, ["bandwidth"]);
  answers.answer(bandwidthPing);
  assert.deepEqual(answered, ["bandwidth", "bandwidth"]);
});

test("a keep-alive is answered at once, after the held answer", () => {
  const { answers, answered } = seasoned();
  answers.answer(bandwidthPing);
  answers.answer(keepAlivePing);
  assert.deepEqual(answered, ["bandwidth", "keep-alive"]);
});

test("a closed connection sends no held answer", () => {
  const { clock, answers, answered } = seasoned();
  answers.answer(bandwidthPing);
  answers.stop();
  clock.advance(1000);
  assert.deepEqual(answered, []);
});

test("a server sends its held answer right behind a large response", async (t) => {
  const { port } = await start(t, {
    "/t.T/Echo": { kind: "unary", handle: (request, call) => call.respond(request) },
  });
  const client = new RawClient(t, port);
  const echo = async (id: number, bytes: number): Promise<void> => {
    client.request(id, "/t.T/Echo", Buffer.alloc(bytes));
    await client.find(`the end of stream ${id}`, (f) => f.streamId === id && f.flags % 2 === 1);
  };
  const answers = (): number => client.frames.filter((f) => f.type === 6).length;
  for (let i = 0; i < 11; i++) {
    await echo(2 * i + 1, 1);
    client.send(frame(6, 0, 0, bandwidthPing));
  }
  for (const id of [23, 25, 27]) await echo(id, 12_000);
  await echo(29, 1);
  assert.equal(answers(), 11);
});
