// Opens a member's listeners for gRPC, HTTP and metrics, with or without TLS.

import { type Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import {
  answerPages,
  type DirectRoute,
  type HttpListener,
  isWebSocketUpgrade,
  serveDirectly,
} from "../../api/index.ts";
import type { MemberUrl } from "../../core/membership/index.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import { type PageRequest, type RpcLimits, RpcServer } from "../../rpc/index.ts";
import type { ServerConfig } from "../../server/config/index.ts";
import {
  createHttp1Server,
  isSecure,
  type Listener,
  type ListenerOptions,
  listen,
  type PlainClients,
  type TlsContexts,
  whereOf,
} from "../../tls/index.ts";
import type { ClientThreads } from "../threads/index.ts";

/** The time allowed for a request's headers (etcd: ReadHeaderTimeout). */
const headersTimeoutMs = 300_000;

interface ClientListenersOptions {
  readonly config: ServerConfig;
  /** Set if a URL uses TLS. */
  readonly tls: TlsContexts | undefined;
  readonly plainClients: PlainClients;
  /** Answers HTTP requests of clients. */
  readonly http: HttpListener;
  /** Answers some requests of clients as `http` does, at a lower cost. */
  readonly direct?: DirectRoute | undefined;
  /** Answers on --listen-metrics-urls. */
  readonly pages: HttpListener;
  /** Called for each connection of a client, but not on --listen-metrics-urls. */
  readonly onClient?: (socket: Socket) => void;
  /** `connections` applies to each listener separately. */
  readonly limits: RpcLimits;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Opened {
  readonly listener: Listener;
  /** Contains true if the listener accepts TLS, and false if it accepts plain text. */
  readonly secure: readonly boolean[];
  readonly traffic: Purpose["traffic"];
}

export class ClientListeners {
  isStopped = false;
  readonly #options: ClientListenersOptions;
  /** Serves HTTP/1.1 on connections that the listeners pass to it. It has no socket of its own. */
  readonly #http: Server;
  readonly #metricsHttp: Server;
  /** HTTP/2 servers for the listeners without gRPC. They pass HTTP/1.1 connections on. */
  readonly #pageServers: RpcServer[] = [];
  readonly #listeners: Opened[] = [];

  constructor(options: ClientListenersOptions) {
    this.#options = options;
    this.#http = httpServer(options.http);
    takeUpgrades(this.#http, options.http);
    this.#metricsHttp = httpServer(options.pages);
  }

  /** Handles HTTP/1.1 connections on the gRPC port. If undefined, they are closed. */
  get onHttp1(): ((socket: Socket) => void) | undefined {
    if (this.#options.config.listenClientHttpUrls.length > 0) return undefined;
    return (socket) => this.#serveHttp1(socket);
  }

  /** Handles HTTP/2 requests on the gRPC port that are not gRPC. If undefined, they are rejected. */
  get onPage(): ((page: PageRequest) => void) | undefined {
    const { config, clock, http } = this.#options;
    return config.listenClientHttpUrls.length > 0 ? undefined : answerPages(clock, http);
  }

  /** Rejects with the system's error, e.g. EADDRINUSE. */
  async listen(threads: ClientThreads): Promise<void> {
    const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = this.#options.config;
    const isSplit = listenClientHttpUrls.length > 0;
    for (const urls of byAddress(listenClientUrls)) {
      await this.#open(urls, {
        traffic: isSplit ? "grpc" : "grpc+http",
        protocols: isSplit ? ["h2"] : ["h2", "http/1.1"],
        onSocket: (socket) => threads.rpc.attach(socket),
        threads,
      });
    }
    const { http, pages } = this.#options;
    const clients = this.#pageServer((socket) => this.#serveHttp1(socket), http);
    for (const urls of byAddress(listenClientHttpUrls)) {
      await this.#open(urls, {
        traffic: "http",
        protocols: ["h2", "http/1.1"],
        onSocket: (socket) => clients.attach(socket),
      });
    }
    const metrics = this.#pageServer(
      (socket) => this.#metricsHttp.emit("connection", socket),
      pages,
    );
    for (const url of listenMetricsUrls) {
      await this.#open([url], {
        protocols: ["h2", "http/1.1"],
        checksAddress: true,
        onSocket: (socket) => metrics.attach(socket),
      });
      this.#options.logger.info("serving metrics", { address: url.text });
    }
  }

  /** Logs the client addresses. Call it when the member is ready. */
  logAddresses(): void {
    for (const { listener, secure, traffic } of this.#listeners) {
      if (traffic === undefined) continue;
      for (const isSecured of secure) {
        const msg = isSecured
          ? "serving client traffic securely"
          : "serving client traffic insecurely; this is strongly discouraged!";
        this.#options.logger.info(msg, { traffic, address: listener.address });
      }
    }
  }

  /** Stops accepting connections, and sends GOAWAY on those without gRPC. Open requests go on. */
  stop(): void {
    this.isStopped = true;
    for (const { listener } of this.#listeners) listener.stop();
    for (const server of this.#pageServers) server.goAway();
  }

  async close(): Promise<void> {
    await Promise.all(this.#pageServers.map((server) => server.close()));
    await Promise.all(this.#listeners.map(({ listener }) => listener.close()));
    this.#http.close();
    this.#metricsHttp.close();
  }

  #serveHttp1(socket: Socket): void {
    const { direct, clock } = this.#options;
    const passOn = (): void => void this.#http.emit("connection", socket);
    if (direct === undefined) passOn();
    else serveDirectly(socket, direct, clock, passOn);
  }

  #pageServer(onHttp1: (socket: Socket) => void, answer: HttpListener): RpcServer {
    const { limits, clock, logger } = this.#options;
    const server = new RpcServer({
      methods: new Map(),
      onHttp1,
      onPage: answerPages(clock, answer),
      limits,
      clock,
      logger,
    });
    this.#pageServers.push(server);
    return server;
  }

  /** Opens one socket for URLs that differ by their scheme only. */
  async #open(urls: readonly MemberUrl[], purpose: Purpose): Promise<void> {
    const { config, tls, limits, clock, logger } = this.#options;
    const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = config;
    const all = [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls];
    const where = whereOf(urls[0] as MemberUrl, all);
    const secure = [...new Set(urls.map(isSecure))].sort();
    const { traffic, threads, ...rest } = purpose;
    const port = { plain: secure.includes(false), secure: secure.includes(true) };
    const listener = await listen({
      ...rest,
      onSocket: (socket) => {
        if (traffic !== undefined) this.#options.onClient?.(socket);
        rest.onSocket(socket);
      },
      where: "path" in where ? where : { ...where, reusePort: config.socketReusePort },
      plain: port.plain,
      tls: port.secure ? tls : undefined,
      divert: threads?.divertFor(port, !("path" in where)),
      plainClients: this.#options.plainClients,
      endpoint: "client",
      connectionsMax: limits.connections,
      clock,
      logger,
    });
    this.#listeners.push({ listener, secure, traffic });
  }
}

type Purpose = Pick<ListenerOptions, "protocols" | "checksAddress" | "onSocket"> & {
  /** As etcd's log names it; undefined for metrics. */
  readonly traffic?: "grpc" | "http" | "grpc+http";
  /** Set if client threads may serve the listener's connections. */
  readonly threads?: ClientThreads;
};

/** Passes WebSocket upgrades to the normal handler, which takes over the socket if it accepts. */
function takeUpgrades(server: Server, answer: HttpListener): void {
  server.on("upgrade", (request, socket, head) => {
    socket.on("error", () => undefined);
    socket.unshift(head);
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(request.socket);
    // Close the connection even if the client keeps its side open.
    response.on("finish", () => socket.end(() => socket.destroy()));
    answer(request, response);
  });
}

function httpServer(answer: HttpListener): Server {
  const server = createHttp1Server({ shouldUpgradeCallback: isWebSocketUpgrade }, answer);
  server.headersTimeout = headersTimeoutMs;
  // As in etcd, idle connections and requests have no timeout. A watch's request body never ends.
  server.keepAliveTimeout = 0;
  server.requestTimeout = 0;
  return server;
}

/** http and https URLs of the same address share a socket, as in etcd. */
function byAddress(urls: readonly MemberUrl[]): (readonly MemberUrl[])[] {
  return [...Map.groupBy(urls, (url) => url.host + url.path).values()];
}

/** Whether a client can connect without a certificate. */
export function acceptsAnonymous(config: ServerConfig, tls: TlsContexts | undefined): boolean {
  const urls = [...config.listenClientUrls, ...config.listenClientHttpUrls];
  return tls?.asksForCertificates !== true || !urls.every(isSecure);
}
