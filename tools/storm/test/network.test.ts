// The storm's proxies, in front of a server that echoes its input.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { Network } from "../../../rigs/network/network.ts";
import { until } from "../../../rigs/until.ts";

interface Rig {
  readonly network: Network;
  /** Connects to m1's peer port, and sends a request header that names a member. */
  readonly dial: (sender: "m2" | "m3") => Socket;
}

async function rig(stack: DisposableStack): Promise<Rig> {
  const [target, ...ports] = (await freePorts(4)) as [number, number, number, number];
  const echo = createServer((socket) => socket.on("error", () => undefined).pipe(socket));
  await once(echo.listen(target, "127.0.0.1"), "listening");
  stack.defer(() => echo.close());
  const network = stack.use(new Network());
  await network.listen("m1", "peer", ports[0], target);
  const m2 = await network.listen("m2", "peer", ports[1], target);
  const m3 = await network.listen("m3", "peer", ports[2], target);
  const dial = (sender: "m2" | "m3"): Socket => {
    const socket = connect(ports[0], "127.0.0.1").on("error", () => undefined);
    stack.defer(() => socket.destroy());
    socket.write(`GET / HTTP/1.1\r\nX-PeerURLs: ${{ m2, m3 }[sender]}\r\n\r\n`);
    return socket;
  };
  return { network, dial };
}

test("a delay keeps all bytes in order, up to the end of the stream", async () => {
  using stack = new DisposableStack();
  const { network, dial } = await rig(stack);
  stack.use(network.impose(() => ({ kind: "delay", ms: 50 })));
  const bytes = randomBytes(3 << 20);
  const begunMs = performance.now();
  const echoed = await buffer(dial("m2").end(bytes));
  assert.ok(echoed.subarray(-bytes.length).equals(bytes));
  assert.ok(performance.now() - begunMs >= 100);
});

test("a cut closes the connections of one sender only", async () => {
  using stack = new DisposableStack();
  const { network, dial } = await rig(stack);
  const cut = dial("m2");
  const spared = dial("m3");
  await Promise.all([once(cut, "data"), once(spared, "data")]);
  stack.use(network.impose((from) => (from === "m2" ? { kind: "cut" } : undefined)));
  await until("the cut", () => cut.destroyed);
  assert.equal(String(await buffer(spared.end("more"))), "more");
});

test("a stall holds the bytes until it ends", async () => {
  using stack = new DisposableStack();
  const { network, dial } = await rig(stack);
  const stall = network.impose((_, to) => (to === "m2" ? { kind: "stall" } : undefined));
  const held = dial("m2").end("held");
  await until("the stall", () => network.affected.stall > 0);
  await buffer(dial("m3").end("passes"));
  assert.equal(held.bytesRead, 0);
  stall[Symbol.dispose]();
  assert.match(String(await buffer(held)), /held$/);
});
