// A network that delivers a client's TLS records one at a time, as TCP may.

import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { setImmediate } from "node:timers/promises";

/** The type, the version, and two bytes of length (RFC 8446 section 5.1). */
const headerBytes = 5;

async function forwardRecords(client: Socket, server: Socket): Promise<void> {
  let pending = Buffer.alloc(0);
  for await (const chunk of client) {
    pending = Buffer.concat([pending, chunk]);
    while (pending.length >= headerBytes) {
      const length = headerBytes + pending.readUInt16BE(3);
      if (pending.length < length) break;
      await new Promise((resolve) => server.write(pending.subarray(0, length), resolve));
      pending = pending.subarray(length);
      // Between two immediates, the event loop reads every socket.
      await setImmediate();
      await setImmediate();
    }
  }
}

/** Listens on the Unix socket `path`. The server at `target` must run in this thread. */
export async function relayByRecords(path: string, target: string): Promise<Server> {
  const relay = createServer((client) => {
    const server = connect(target).on("error", () => client.destroy());
    const close = (): void => void server.destroy();
    server.pipe(client);
    forwardRecords(client, server).then(close, close);
  });
  await once(relay.listen(path), "listening");
  return relay;
}
