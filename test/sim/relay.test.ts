// Runs calls and streams through the relay between threads, with random delays, windows, pauses and cancellations.

import assert from "node:assert/strict";
import { test } from "node:test";
import { partsOf } from "../../src/api/local/call.ts";
import { LentMessage, type Method, Status, type StreamCall } from "../../src/rpc/index.ts";
import { metadataOf, SimThread } from "./ports/thread.ts";
import type { SimRandom } from "./random.ts";
import { Actor, World } from "./world.ts";

const seeds = Number(process.env["RELAY_SEEDS"] ?? 30);
const batchBytes = 64 << 10;
const messageBytesMax = 200_000;
const pattern = Buffer.from(Array.from({ length: 2 * messageBytesMax }, (_, i) => (i * i) % 251));

class Scene {
  readonly world: World;
  readonly random: SimRandom;
  readonly thread: SimThread;
  /** Calls whose client, or whose handler, has not seen the end. */
  readonly open = new Set<object>();
  readonly seen = new Set<string>();
  readonly #actor = new Actor("member");

  constructor(seed: string) {
    this.world = new World(seed);
    this.random = this.world.random.fork("scene");
    const methods = new Map<string, Method>([
      ["/t/Unary", this.#unaryEcho()],
      ["/t/Stream", { kind: "stream", open: (call) => this.#streamEcho(call) }],
    ]);
    this.thread = new SimThread(this.world, this.#actor, this.random, methods);
    this.thread.onFull = () => this.seen.add("full window");
  }

  later(f: () => void): void {
    this.world.after(this.random.geometric(2000), this.#actor, "client", f);
  }

  /** Mostly short. Some lengths are near the size of a batch, and some above it. */
  message(): Buffer {
    const { random } = this;
    const sizes = [0, 1, 100, 100, batchBytes - random.below(60), random.below(messageBytesMax)];
    const from = random.below(messageBytesMax);
    return pattern.subarray(from, from + random.pick(sizes));
  }

  call(): void {
    const request = this.message();
    const token = String(this.random.next32());
    const ended = (): void => assert.ok(this.open.delete(call), "a call ends once");
    const call: Parameters<SimThread["call"]>[1] = {
      path: "/t/Unary",
      metadata: metadataOf(["token", token]),
      respond: (message) => {
        const answer = Buffer.concat(partsOf(message));
        assert.ok(Buffer.concat([Buffer.from(token), request]).equals(answer));
        ended();
      },
      fail: (code, message) => {
        assert.deepEqual([code, message], [Status.notFound, `no ${token} é`]);
        ended();
      },
    };
    this.open.add(call);
    this.thread.call(request, call);
    if (!this.random.chance(20)) return;
    this.later(() => this.open.delete(call) && call.onCancel?.("deadline"));
  }

  stream(): void {
    const sent = Array.from({ length: this.random.below(40) }, () => this.message());
    let received = 0;
    const stream = this.thread.open("/t/Stream", {
      message: (parts) => {
        const bytes = Buffer.concat(parts);
        assert.ok(sent[received++]?.equals(bytes), "messages arrive whole and in order");
        if (!this.random.chance(30)) return;
        stream.readable = false;
        this.later(() => {
          stream.readable = true;
        });
      },
      end: (failure) => {
        assert.deepEqual([failure, received], [undefined, sent.length]);
        this.open.delete(stream);
      },
    });
    this.open.add(stream);
    for (const message of sent) stream.write(message);
    stream.endWrites();
    if (this.random.chance(20)) this.later(() => this.open.delete(stream) && stream.cancel());
  }

  #unaryEcho(): Method {
    return {
      kind: "unary",
      handle: (request, call) => {
        call.onCancel = (reason) => this.seen.add(`cancelled by ${reason}`);
        const token = call.metadata.get("token") ?? "";
        const answer = new LentMessage();
        answer.push(Buffer.from(token), Buffer.alloc(0), Buffer.from(request));
        // Its owner reuses a lent message's buffers.
        answer.onWritten = () => answer.map((part) => part.fill(0));
        this.later(() => {
          if (this.random.chance(10)) call.fail(Status.notFound, `no ${token} é`);
          else call.respond(answer);
        });
      },
    };
  }

  #streamEcho(call: StreamCall): void {
    this.open.add(call);
    let isPaused = false;
    const resume = (): void => {
      isPaused = false;
      call.resume();
    };
    call.onDrain = resume;
    call.onMessage = (message) => {
      assert.ok(!isPaused && !call.ended, "a paused or ended stream delivers nothing");
      const isWritable = call.send(message);
      assert.ok(call.queuedBytes <= this.thread.limits.streamQueueBytes / 2 + messageBytesMax);
      if (isWritable && !this.random.chance(30)) return;
      isPaused = true;
      call.pause();
      if (isWritable) this.later(resume);
      else this.seen.add("full stream");
    };
    call.onEnd = () => {
      this.open.delete(call);
      call.end();
    };
    call.onCancel = () => assert.ok(this.open.delete(call), "a handler is cancelled once");
  }
}

test("every call ends once and with its own bytes, whatever the delays between the threads", () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < seeds; seed++) {
    const scene = new Scene(`relay/${seed}`);
    for (let i = 0; i < 30; i++) scene.later(() => (i % 6 === 0 ? scene.stream() : scene.call()));
    scene.world.run(3600e6);
    const { forwarder, dispatcher } = scene.thread;
    const left = [scene.open.size, forwarder.link.waitingBytes, dispatcher.link.waitingBytes];
    assert.deepEqual(left, [0, 0, 0], `seed ${seed}`);
    for (const what of scene.seen) seen.add(what);
  }
  assert.deepEqual([...seen].sort(), ["cancelled by deadline", "full stream", "full window"]);
});
