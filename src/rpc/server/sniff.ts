/** Detects from its first bytes whether a new connection uses HTTP/2 or HTTP/1.x. */
import { METHODS } from "node:http";
import type * as net from "node:net";
import type { Clock } from "../../ports/index.ts";
import { clientPreface } from "../http2/wire.ts";

const http1Methods: ReadonlySet<string> = new Set(METHODS);

interface SniffOptions {
  readonly clock: Clock;
  /** Time allowed for the client to send enough bytes to identify its protocol. */
  readonly timeoutMs: number;
  /** The preface has been read. `rest` holds any bytes that followed it. */
  onHttp2(socket: net.Socket, rest: Buffer): void;
  /** Nothing has been consumed: all bytes are back in the socket. Attach listeners at once. */
  onHttp1(socket: net.Socket): void;
  /** The protocol is unknown, or the client closed or timed out. The socket is destroyed. */
  onGone(): void;
}

/** Reads from a socket until its protocol is known, then passes it on. */
export function sniff(socket: net.Socket, options: SniffOptions): void {
  let seen: Buffer | undefined;

  const release = (): void => {
    cancelTimeout();
    socket.off("data", onData);
    socket.off("end", give);
    socket.off("error", give);
    socket.off("close", give);
  };
  const give = (): void => {
    release();
    // An error may still follow, and the socket has no other listener.
    socket.on("error", () => {});
    socket.destroy();
    options.onGone();
  };
  const onData = (chunk: Buffer): void => {
    seen = seen === undefined ? chunk : Buffer.concat([seen, chunk]);
    switch (protocolOf(seen)) {
      case "unclear":
        return;
      case "http2":
        release();
        options.onHttp2(socket, seen.subarray(clientPreface.length));
        return;
      case "http1":
        release();
        // Paused, so that the bytes put back wait until the new owner listens.
        socket.pause();
        socket.unshift(seen);
        options.onHttp1(socket);
        socket.resume();
        return;
      case "other":
        give();
    }
  };

  const cancelTimeout = options.clock.after(options.timeoutMs, give);
  socket.on("data", onData);
  socket.on("end", give);
  socket.on("error", give);
  socket.on("close", give);
}

/** Needs at most the length of the HTTP/2 preface, because all HTTP method names are shorter. */
function protocolOf(seen: Buffer): "http2" | "http1" | "other" | "unclear" {
  const most = clientPreface.length;
  const compared = Math.min(seen.length, most);
  if (clientPreface.compare(seen, 0, compared, 0, compared) === 0) {
    return compared === most ? "http2" : "unclear";
  }
  const [method, rest] = seen.toString("latin1", 0, compared).split(" ", 2);
  if (rest !== undefined) return http1Methods.has(method!) ? "http1" : "other";
  return compared < most && /^[A-Z-]*$/.test(method!) ? "unclear" : "other";
}
