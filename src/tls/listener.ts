/** Listening sockets for plain connections, TLS, or both on one port. */
import type { X509Certificate } from "node:crypto";
import { rmSync } from "node:fs";
import net from "node:net";
import type tls from "node:tls";
import { discarded } from "../collector/index.ts";
import { messageOf } from "../lib/caught.ts";
import { asGoSays } from "../lib/network/connection-failure.ts";
import { remoteHostPort, remoteIp } from "../lib/network/remote-address.ts";
import type { Clock, Fields, Logger } from "../ports/index.ts";
import {
  acceptTls,
  CertificateError,
  leafOf,
  NoCertificateError,
  namesOf,
} from "../trust/index.ts";
import { type AddressResolver, addressProblem, systemResolver } from "./address.ts";
import { bind, type Where } from "./bind.ts";
import { type Handshake, Handshakes } from "./handshakes.ts";
import type { PlainClients } from "./plain-clients.ts";
import type { ServingTls } from "./serving.ts";

/** etcd's tlsHandshakeTimeout. */
const defaultHandshakeMs = 10_000;
/** The RPC server has a separate limit for the connections that it serves. */
const defaultConnectionsMax = 16 * 1024;
/** TCP keepalive as in etcd: first probe after 30 s, then every 15 s, up to nine times. */
const keepAlive = [true, 30_000, 15_000, 9];
/** So many characters of a rejected certificate's names are logged. */
const loggedNamesMax = 2048;
/** First byte of every TLS connection: a handshake record (RFC 8446 section 5.1). */
const handshakeRecord = 0x16;

/** How two members report a rejected certificate to each other after the handshake. */
export interface Refusal {
  /** The response to a client whose certificate is rejected. `alert` is Go's error text. */
  readonly answer: (alert: string) => string;
  /** The start of the request by which a client reports that it rejects our certificate. */
  readonly notice: string;
  /** The error to log for such a request. */
  readonly text: string;
}

/** A rejected client gets its response once it sends data. It is closed after this time anyway. */
const farewellMs = 1000;

export interface ListenerOptions {
  readonly where: Where;
  /** Accept plaintext connections. If `tls` is set too, the first byte decides. */
  readonly plain: boolean;
  readonly tls: ServingTls | undefined;
  /** Told of each plaintext connection, if the port serves TLS too. */
  readonly plainClients?: PlainClients | undefined;
  /** The kind of endpoint, for log messages. */
  readonly endpoint: "client" | "peer";
  /** ALPN protocols, in order of preference. */
  readonly protocols: readonly ("h2" | "http/1.1")[];
  /** Require a client certificate's names to match the remote address (etcd checkSAN). */
  readonly checksAddress?: boolean;
  /** Most open connections, including those in a handshake. Further ones are closed at once. */
  readonly connectionsMax?: number;
  /** Timeout for the first byte on a port with TLS, and then for the handshake. */
  readonly handshakeMs?: number;
  readonly resolver?: AddressResolver;
  /** If undefined, a rejected client's connection is just closed. */
  readonly refusal?: Refusal | undefined;
  /** Sees each accepted socket before any byte is read. Returns true if it takes the socket away. */
  readonly divert?: ((socket: net.Socket) => boolean) | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** A connection ready to be used: TLS is up and every check passed. Add listeners at once. */
  onSocket(socket: net.Socket | tls.TLSSocket): void;
}

/** Rejects with the system's error (EADDRINUSE, EACCES, ...), or when TLS lacks a certificate. */
export async function listen(options: ListenerOptions): Promise<Listener> {
  const listener = new Listener(options);
  await listener.open();
  return listener;
}

export class Listener {
  readonly #options: ListenerOptions;
  readonly #server: net.Server;
  readonly #resolver: AddressResolver;
  /** Every connection that is open, handshake or not. */
  readonly #sockets = new Set<net.Socket>();
  /** The TLS sockets that have passed the handshake and all checks. */
  readonly #secured = new Set<tls.TLSSocket>();
  readonly #handshakes: Handshakes;
  readonly #handshakeMs: number;
  #address = "";
  #closed: Promise<void> | undefined;

  constructor(options: ListenerOptions) {
    this.#options = options;
    this.#resolver = options.resolver ?? systemResolver();
    this.#handshakes = new Handshakes(options.clock);
    this.#handshakeMs = options.handshakeMs ?? defaultHandshakeMs;
    // HTTP/1.x clients may close their half and still wait for the answer.
    const { divert } = options;
    const settings = { allowHalfOpen: true, noDelay: true, pauseOnConnect: divert !== undefined };
    this.#server = net.createServer(settings, (socket) => {
      // @types/node does not know interval and count yet.
      Reflect.apply(socket.setKeepAlive, socket, keepAlive);
      if (divert === undefined) this.#accept(socket);
      else if (!divert(socket)) this.adopt(socket);
    });
    this.#bound(options.connectionsMax ?? defaultConnectionsMax);
  }

  /** `host:port` as bound, or the socket's path. */
  get address(): string {
    return this.#address;
  }

  /** Open connections, including those in a handshake. */
  get connections(): number {
    return this.#sockets.size;
  }

  async open(): Promise<void> {
    const { where } = this.#options;
    if ("path" in where) rmSync(where.path, { force: true });
    await bind(this.#server, where);
    this.#server.on("error", (error) => {
      this.#options.logger.warn("listener failed", {
        address: this.#address,
        error: error.message,
      });
    });
    const bound = this.#server.address();
    if (bound === null || typeof bound === "string") this.#address = bound ?? "";
    else this.#address = hostPort(bound);
  }

  /** Serves an accepted socket that is not being read yet. The listener need not be open. */
  adopt(socket: net.Socket): void {
    this.#accept(socket);
    socket.resume();
  }

  /** Stops accepting connections and keeps the open ones. */
  stop(): void {
    this.#closed ??= new Promise((resolve) => {
      this.#server.close();
      setImmediate(resolve);
    });
  }

  /** Stops accepting and closes all connections, with TLS's close_notify (RFC 8446 section 6.1). */
  async close(): Promise<void> {
    this.stop();
    for (const socket of this.#secured) socket.end();
    await new Promise((resolve) => setImmediate(resolve));
    for (const socket of this.#sockets) socket.destroy();
    await this.#closed;
  }

  /** Sets the limit, above which Node drops connections. Warns once until one is accepted again. */
  #bound(connectionsMax: number): void {
    let told = false;
    this.#server.maxConnections = connectionsMax;
    this.#server.on("connection", () => {
      told = false;
    });
    this.#server.on("drop", () => {
      if (told) return;
      told = true;
      const fields = { address: this.#address, connections: connectionsMax };
      this.#options.logger.warn("too many connections; closing new ones until some end", fields);
    });
  }

  #accept(socket: net.Socket): void {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    const { tls: contexts } = this.#options;
    if (contexts === undefined) this.#options.onSocket(socket);
    else this.#peek(socket, contexts);
  }

  /** Waits for the first byte, which stays in the socket. Until then, a connection takes little memory. */
  #peek(socket: net.Socket, contexts: ServingTls): void {
    const ignore = (): void => undefined;
    const forget = (): void => {
      cancel();
      socket.off("data", onData);
      socket.off("end", onEnd);
      socket.off("close", forget);
    };
    const give = (error?: string): void => {
      forget();
      if (this.#options.plain) socket.destroy();
      else this.#reject(socket, error);
    };
    const onEnd = (): void => give();
    const onData = (chunk: Buffer): void => {
      forget();
      socket.pause();
      socket.unshift(chunk);
      if (chunk[0] === handshakeRecord || !this.#options.plain) {
        this.#awaitTurn(socket, contexts);
        return;
      }
      socket.off("error", ignore);
      this.#options.plainClients?.add(socket);
      this.#options.onSocket(socket);
      socket.resume();
    };
    const cancel = this.#options.clock.after(this.#handshakeMs, () => give("i/o timeout"));
    socket.on("error", ignore);
    socket.on("data", onData);
    socket.on("end", onEnd);
    socket.on("close", forget);
  }

  #awaitTurn(connection: net.Socket, contexts: ServingTls): void {
    let socket = connection;
    const onTrusted = (): void => this.#handshakes.remove(handshake, "trusted");
    const handshake: Handshake = {
      bytesRead: () => connection.bytesRead,
      begin: () => {
        if (connection.readableEnded || !connection.writable) connection.destroy();
        else socket = this.#shakeHands(connection, contexts, onTrusted);
      },
      drop: () => {
        discarded(connection.bytesRead);
        this.#reject(socket, "too many unfinished handshakes");
      },
    };
    connection.once("close", () => this.#handshakes.remove(handshake, "failed"));
    this.#handshakes.add(handshake);
  }

  #shakeHands(connection: net.Socket, contexts: ServingTls, onTrusted: () => void): tls.TLSSocket {
    const { clock, protocols: ours, refusal } = this.#options;
    contexts.refresh();
    const { secureContext, authorities } = contexts.serverContext();
    // A half-close during the handshake means that the client has gone.
    connection.allowHalfOpen = false;
    const settings = {
      secureContext,
      authorities: contexts.asksForCertificates ? authorities : undefined,
      alertsWithoutCertificate: refusal === undefined,
      // Node parses the certificates again for this, which costs 3 % of a new connection.
      refusal: contexts.mayRefuse ? refusalBy(contexts) : undefined,
      // Undefined ends the handshake: no protocol in common.
      ALPNCallback: ({ protocols }: { protocols: string[] }) =>
        ours.find((protocol) => protocols.includes(protocol)),
    };
    const socket = acceptTls(connection, settings, (problem) => {
      stopWaiting();
      if (problem !== undefined) return this.#refuse(socket, problem.message, alertFor(problem));
      onTrusted();
      this.#check(socket).catch((error) => this.#reject(socket, messageOf(error)));
    });
    // Reading the address caches it, so it can be logged after the connection closes.
    void socket.remoteAddress;
    const fail = (reason: string | undefined): void => {
      stopWaiting();
      this.#reject(socket, reason);
    };
    const onError = (error: Error): void => fail(asGoSays(error));
    const onClose = (): void => fail(undefined);
    const cancel = clock.after(this.#handshakeMs, () => fail("i/o timeout"));
    const stopWaiting = (): void => {
      cancel();
      socket.off("error", onError).off("close", onClose);
    };
    // An error destroys the socket. It must not end the process while nobody else listens.
    socket.on("error", () => undefined);
    return socket.on("error", onError).on("close", onClose);
  }

  /** Applies the address check to a trusted client. */
  async #check(socket: tls.TLSSocket): Promise<void> {
    const from = this.#options.checksAddress ? remoteIp(socket) : undefined;
    const leaf = from === undefined ? undefined : leafOf(socket);
    if (from !== undefined && leaf !== undefined) {
      const problem = await addressProblem(leaf, from, this.#resolver);
      if (problem !== undefined) return this.#refuse(socket, problem);
    }
    if (socket.destroyed || this.#closed !== undefined) {
      socket.destroy();
      return;
    }
    this.#secured.add(socket);
    socket.once("close", () => this.#secured.delete(socket));
    this.#options.onSocket(socket);
  }

  /** Rejects a certificate after the handshake. `alert` names the equivalent TLS alert. */
  #refuse(socket: tls.TLSSocket, problem: string, alert = "bad certificate"): void {
    const { refusal, clock } = this.#options;
    if (refusal === undefined || socket.destroyed) {
      this.#reject(socket, problem);
      return;
    }
    this.#logRejection(socket, problem);
    const cancel = clock.after(farewellMs, () => socket.destroy());
    socket.once("close", cancel);
    socket.once("data", (chunk: Buffer) => {
      if (chunk.toString("latin1").startsWith(refusal.notice))
        this.#logRejection(socket, refusal.text);
      socket.resume(); // Unread data would reset the connection before the response is read.
      socket.end(refusal.answer(`remote error: tls: ${alert}`));
    });
  }

  #reject(socket: net.Socket, error: string | undefined): void {
    this.#logRejection(socket, error);
    socket.destroy();
  }

  /** Without an `error` the client merely disconnected, which is logged at debug level. */
  #logRejection(socket: net.Socket, error: string | undefined): void {
    const { endpoint, logger } = this.#options;
    const fields = {
      "remote-addr": remoteHostPort(socket),
      "server-name": (socket as { servername?: string | false }).servername || "",
      ...loggedNames(socket),
      error: error ?? "EOF",
    };
    const msg = `rejected connection on ${endpoint} endpoint`;
    if (error === undefined) logger.debug(msg, fields);
    else logger.warn(msg, fields);
  }
}

const refusalBy = (contexts: ServingTls) => (chain: readonly X509Certificate[]) => {
  const reason = contexts.refusal(chain);
  return reason === undefined ? undefined : new Error(reason);
};

/** Empty without a readable certificate. */
function loggedNames(socket: net.Socket): Fields {
  try {
    const shown = (socket as Partial<tls.TLSSocket>).getPeerCertificate?.();
    if (shown?.raw === undefined) return {};
    const { ips, dns } = namesOf({
      subjectAltName: shown.subjectaltname?.slice(0, loggedNamesMax),
    });
    return { "ip-addresses": ips, "dns-names": dns };
  } catch {
    return {};
  }
}

/** The alert that a Go server would send. */
function alertFor(problem: Error): string {
  if (problem instanceof NoCertificateError) return "certificate required";
  const kind = problem instanceof CertificateError ? problem.kind : undefined;
  if (kind === "unknown-authority") return "unknown certificate authority";
  return kind === "expired" ? "expired certificate" : "bad certificate";
}

const hostPort = ({ address, port }: net.AddressInfo): string =>
  address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
