/** Node's HTTP/1.1 server, with bounds on what a connection can make it hold and do at once. */

import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerOptions,
} from "node:http";
import type { Socket } from "node:net";
import { discarded } from "../collector/index.ts";

/** Each field is two strings, so 16 KiB of short ones would take 100 KB while the head is unfinished. */
const fieldsMax = 128;
/** For the pipelined requests of all connections. */
const waitingBytesMax = 16 << 20;
/** Node's objects for a request and its response. */
const requestBaseBytes = 4096;
/** Node stops reading a connection when a request has about this much of its body unread. */
const unreadBodyBytesMax = 128 << 10;

/**
 * The server has no socket of its own: emit `connection` on it. Like Go's, it serves a connection's
 * requests one after the other. Node would start all that a read has brought, which can be thousands.
 */
export function createHttp1Server(options: ServerOptions, serve: RequestListener): Server {
  const waiting = new WaitingRequests();
  const server = createServer(options, (request, response) => {
    const begin = (): void => {
      if (request.rawHeaders.length <= 2 * fieldsMax) serve(request, response);
      else response.writeHead(431, { Connection: "close" }).end();
    };
    if (response.socket !== null) return begin();
    const { socket } = request;
    const bytes = bytesOf(request);
    waiting.add(socket, bytes);
    response.once("socket", () =>
      setImmediate(() => {
        if (socket.destroyed) return;
        waiting.add(socket, -bytes);
        begin();
      }),
    );
  });
  server.maxHeadersCount = fieldsMax + 1;
  // Node enforces its timeouts only after this event.
  server.emit("listening");
  return server;
}

function bytesOf({ url = "", rawHeaders, headers }: IncomingMessage): number {
  const isChunked = headers["transfer-encoding"] !== undefined;
  const bodyBytes = isChunked ? unreadBodyBytesMax : Number(headers["content-length"] ?? 0);
  const headBytes = rawHeaders.reduce((sum, text) => sum + text.length + 32, url.length);
  return requestBaseBytes + headBytes + Math.min(bodyBytes, unreadBodyBytesMax);
}

/** Above the limit, the connection that holds the most is closed. */
class WaitingRequests {
  readonly #held = new Map<Socket, number>();
  #bytes = 0;

  /** `bytes` may be negative. */
  add(socket: Socket, bytes: number): void {
    if (socket.destroyed) return;
    if (!this.#held.has(socket)) socket.once("close", () => this.#forget(socket));
    this.#held.set(socket, (this.#held.get(socket) ?? 0) + bytes);
    this.#bytes += bytes;
    if (this.#bytes <= waitingBytesMax) return;
    const [largest, largestBytes] = [...this.#held].reduce((a, b) => (b[1] > a[1] ? b : a));
    this.#forget(largest);
    largest.destroy();
    discarded(largestBytes);
  }

  #forget(socket: Socket): void {
    this.#bytes -= this.#held.get(socket) ?? 0;
    this.#held.delete(socket);
  }
}
