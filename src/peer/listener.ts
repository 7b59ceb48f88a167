// Listens on the peer URLs and routes each request to the transport or the server.

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { ClusterId } from "../core/types.ts";
import { hexId, memberId } from "../core/types.ts";
import { messageOf } from "../lib/caught.ts";
import { withCleanPath } from "../lib/network/clean-path.ts";
import { remoteHostPort } from "../lib/network/remote-address.ts";
import { BodyTooLarge, type Clock, type Logger } from "../ports/index.ts";
import {
  createHttp1Server,
  isSecure,
  type Listener,
  type ListenUrl,
  listen,
  type TlsContexts,
  whereOf,
} from "../tls/index.ts";
import { Bodies } from "./bodies.ts";
import { clusterIdMismatch, headerText, sendError } from "./headers.ts";
import { splitUrl } from "./peer-url.ts";
import { noticePath, refusal } from "./refusal.ts";
import { endSilentBody } from "./requests.ts";
import type { Transport } from "./transport.ts";
import {
  type PeerReply,
  type PeerRequest,
  type PeerRoute,
  type PeerRoutes,
  snapshotPaths,
} from "./types.ts";

interface PeerListenerOptions {
  readonly clusterId: ClusterId;
  readonly transport: Transport;
  readonly routes: PeerRoutes;
  /** For https and unixs URLs. */
  readonly tls?: TlsContexts | undefined;
  /** Do not check a client certificate's SANs against the client's address. */
  readonly skipClientSanVerify?: boolean;
  readonly reusePort?: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Body limit for the server's routes. A batch of lease renewals takes at most half of it. */
const bodyBytesMax = 64 << 10;
const v2WritesPath = "/quoin/v2/writes";
/** A full batch of v2 writes and one more of 10 MiB, as JSON. */
const v2WritesBytesMax = 24 << 20;
/** Idle timeouts for a request body, like etcd's ConnReadTimeout. Snapshots may pause longer. */
const bodySilenceMs = 5000;
const snapshotSilenceMs = 120_000;

interface MethodRoute {
  readonly method: "GET" | "POST";
  readonly answer: PeerRoute;
}

const promotePrefix = "/members/promote/";

export class PeerListener {
  readonly #options: PeerListenerOptions;
  /** Handles the sockets that the listeners accept. It has no listening socket of its own. */
  readonly #http: Server;
  readonly #listeners: Listener[] = [];
  readonly #bodies = new Bodies();
  readonly #routes: Map<string, MethodRoute>;

  constructor(options: PeerListenerOptions) {
    this.#options = options;
    this.#http = this.#createHttp();
    const r = options.routes;
    const table: [string, "GET" | "POST", PeerRoute | undefined][] = [
      ["/members", "GET", r.members],
      ["/members/hashkv", "GET", r.hashKv],
      ["/leases", "POST", r.leases],
      ["/leases/internal", "POST", r.leasesInternal],
      ["/version", "GET", r.version],
      ["/downgrade/enabled", "GET", r.downgradeEnabled],
      ["/quoin/leases", "POST", r.leaseBatch],
      [v2WritesPath, "POST", r.v2Writes],
    ];
    this.#routes = new Map(
      table.flatMap(([path, method, answer]) =>
        answer === undefined ? [] : [[path, { method, answer }] as const],
      ),
    );
  }

  /**
   * Listens on each URL (http, https, unix, unixs). Rejects with the system's error (EADDRINUSE),
   * or with etcd's text if a TLS URL has no certificate. An http and an https URL of one address
   * share a socket, so that members can change their URLs one at a time.
   */
  async listen(urls: readonly string[]): Promise<void> {
    const { tls, skipClientSanVerify = false, reusePort = false, clock, logger } = this.#options;
    const all = urls.map(splitUrl);
    for (const url of all) {
      const secure = isSecure(url);
      const isShared = all.some((other) => sharesPort(url, other));
      if (isShared && !secure) continue;
      if (secure && !tls?.canServe) {
        throw new Error(
          `cannot listen on TLS for ${url.host}: KeyFile and CertFile are not presented`,
        );
      }
      const where = whereOf(url, all);
      const listener = await listen({
        where: "path" in where ? where : { ...where, reusePort },
        plain: !secure || isShared,
        tls: secure ? tls : undefined,
        endpoint: "peer",
        protocols: ["http/1.1"],
        checksAddress: !skipClientSanVerify,
        refusal,
        clock,
        logger,
        onSocket: (socket) => this.#http.emit("connection", socket),
      });
      this.#listeners.push(listener);
      logger.info("serving peer traffic", { address: listener.address });
    }
  }

  /** The bound `host:port` or socket path of each listener. */
  addresses(): string[] {
    return this.#listeners.map((listener) => listener.address);
  }

  /** Stops listening and closes every connection. */
  async close(): Promise<void> {
    this.#http.close();
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.close()));
  }

  #createHttp(): Server {
    const server = createHttp1Server(
      {},
      withCleanPath((request, response) => this.#serve(request, response)),
    );
    // A snapshot may take longer than any limit on a whole request.
    server.requestTimeout = 0;
    server.headersTimeout = 60_000;
    // Longer than a peer keeps an idle connection (etcd uses 5 s here). Closing first could lose a
    // message that the peer is just sending.
    server.keepAliveTimeout = 60_000;
    server.on("clientError", (_e, socket) => socket.destroy());
    return server;
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    const [path = "/", query = ""] = (request.url ?? "/").split("?", 2);
    if (path === noticePath && "encrypted" in request.socket) {
      this.#options.logger.warn("rejected connection on peer endpoint", {
        "remote-addr": remoteHostPort(request.socket),
        error: refusal.text,
      });
      response.writeHead(204, { Connection: "close" }).end();
      return;
    }
    const { "content-length": length, "transfer-encoding": encoding } = request.headers;
    if (encoding !== undefined || Number(length ?? 0) > 0) {
      const isSnapshot = path === snapshotPaths.bolt || path === snapshotPaths.copy;
      const silenceMs = isSnapshot ? snapshotSilenceMs : bodySilenceMs;
      endSilentBody(request, this.#options.clock, silenceMs);
    }
    if (this.#options.transport.handle(path, request, response)) return;
    response.on("error", () => undefined);
    this.#answer(path, query, request, response).catch((e: unknown) => {
      const error = messageOf(e);
      this.#options.logger.warn("failed to answer a peer", { path, error });
      sendError(response, 500, "Internal Server Error");
    });
  }

  async #answer(
    path: string,
    query: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const route = this.#find(path);
    if (route === undefined) {
      sendError(response, 404, "404 page not found");
      return;
    }
    if (request.method !== route.method) {
      response.setHeader("Allow", route.method);
      sendError(response, 405, "Method Not Allowed");
      return;
    }
    const own = hexId(this.#options.clusterId);
    response.setHeader("X-Etcd-Cluster-ID", own);
    // A joining member does not know the cluster id yet and sends none.
    if (![own, ""].includes(headerText(request.headers, "x-etcd-cluster-id"))) {
      sendError(response, 412, clusterIdMismatch);
      return;
    }
    let body: Uint8Array;
    try {
      body = await this.#bodies.read(
        request,
        path === v2WritesPath ? v2WritesBytesMax : bodyBytesMax,
      );
    } catch (e) {
      if (e instanceof BodyTooLarge) sendError(response, 413, "request body too large");
      else sendError(response, 400, "error reading body");
      return;
    }
    const asked: PeerRequest = {
      method: route.method,
      path,
      query: new URLSearchParams(query),
      authorization: request.headers.authorization,
      body,
      caller: {
        get ended() {
          return request.socket.destroyed;
        },
      },
    };
    send(response, await route.answer(asked));
  }

  #find(path: string): MethodRoute | undefined {
    const { promote } = this.#options.routes;
    if (promote === undefined || !path.startsWith(promotePrefix)) return this.#routes.get(path);
    const text = path.slice(promotePrefix.length);
    const isId = /^\d{1,20}$/.test(text) && BigInt(text) < 1n << 64n;
    const answer: PeerRoute = isId
      ? (request) => promote(memberId(BigInt(text)), request)
      : () => plain(404, `member ${text} not found in cluster`);
    return { method: "POST", answer };
  }
}

/** Port 0 asks for a new port each time. */
const sharesPort = (a: ListenUrl, b: ListenUrl): boolean =>
  [a.scheme, b.scheme].sort().join() === "http,https" &&
  a.host === b.host &&
  !a.host.endsWith(":0");

const plain = (status: number, text: string): PeerReply => ({
  status,
  contentType: "text/plain; charset=utf-8",
  body: `${text}\n`,
});

function send(response: ServerResponse, reply: PeerReply): void {
  response.writeHead(reply.status, {
    "Content-Type": reply.contentType,
    "Content-Length": Buffer.byteLength(reply.body),
  });
  response.end(reply.body);
}
