/** The gRPC server: it owns listeners and connections, enforces shared limits and shuts down. */

import type net from "node:net";
import type tls from "node:tls";
import { discarded } from "../../collector/index.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import { Gzip } from "../compression.ts";
import { FrameWriter } from "../http2/frame-writer.ts";
import { ErrorCode } from "../http2/wire.ts";
import type { StatusCode } from "../status.ts";
import type { ListenOptions, PageRequest, RpcServerOptions, ServerStats } from "../types.ts";
import type { ServerCall } from "./call.ts";
import { ClientVersions } from "./client-versions.ts";
import { Connection } from "./connection.ts";
import type { Ledger } from "./limits/account.ts";
import { Intake } from "./limits/intake.ts";
import type { RpcLimits } from "./limits/limits.ts";
import { defaultLimits } from "./limits/limits.ts";
import { Room } from "./limits/room.ts";
import type { Share } from "./limits/share.ts";
import { stallMs } from "./limits/stalls.ts";
import { ServerListener } from "./listener.ts";
import {
  buildMethodTable,
  type MethodEntry,
  methodEntry,
  unknownMethodEntry,
} from "./method-table.ts";
import { sniff } from "./sniff.ts";
import { TimerWheel } from "./timer-wheel.ts";

const defaultDrainMs = 1000;
const dismissPollMs = 10;

/** A method whose calls get longer to finish in a drain. */
export interface SparedCalls {
  readonly path: string;
  readonly timeoutMs: number;
}
/** At the call limit, the busiest connection loses one in this many of its calls at a time. */
const shedPart = 16;
/** An open stream with its handler. */
const openCallBytes = 4096;
const shedLogIntervalMs = 10_000;

/** A new server has no listeners. The options are not validated. */
export class RpcServer {
  readonly methods: ReadonlyMap<string, MethodEntry>;
  readonly unknownMethod: MethodEntry = unknownMethodEntry();
  /** Handles requests that are not gRPC. Undefined without `onPage`. */
  readonly page: MethodEntry | undefined;
  readonly limits: RpcLimits;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly deadlines: TimerWheel;
  readonly writer: FrameWriter = new FrameWriter();
  readonly gzip: Gzip;
  readonly ledger: Ledger = { calls: 0, queuedBytes: 0, heldBytes: 0 };
  readonly room: Room;
  readonly intake: Intake;
  /** The whole limit on unsent bytes. `limits` has only what other threads leave of it. */
  readonly answerBytesMax: number;
  readonly clientVersions: ClientVersions = new ClientVersions();
  readonly onHandled: ((path: string, code: StatusCode, ms: number) => void) | undefined;
  readonly onFields: ((fields: readonly string[]) => void) | undefined;
  readonly goAwayAfter: readonly string[] | undefined;
  /** Message bytes. Calls add to them. */
  bytesReceived = 0;
  bytesSent = 0;
  /** Connections in all, those that speak HTTP/1.x included. */
  attached = 0;
  /** See `setAway`. */
  isAway = false;
  /** See `setGreetsLate`. */
  greetsLate = false;

  readonly #onHttp1: ((socket: net.Socket | tls.TLSSocket) => void) | undefined;
  readonly #listeners = new Set<ServerListener>();
  /** Connections whose protocol is not known yet. */
  readonly #unknown = new Set<net.Socket>();
  #isFull = false;
  readonly #connections = new Set<Connection>();
  /** When the warning about too many calls was last logged. */
  #shedLoggedMs = Number.NEGATIVE_INFINITY;
  readonly #share: Share | undefined;
  #dirty: Connection[] = [];
  #closing = false;
  /** Runs when the last connection is gone during a drain. */
  #onEmpty: (() => void) | undefined;

  constructor(options: RpcServerOptions) {
    this.methods = buildMethodTable(options.methods);
    this.page = options.onPage && pageEntry(options.onPage);
    this.limits = { ...defaultLimits, ...options.limits };
    this.clock = options.clock;
    this.logger = options.logger;
    this.answerBytesMax = this.limits.serverQueueBytes;
    this.room = new Room({
      clock: this.clock,
      logger: this.logger,
      limitBytes: this.answerBytesMax,
      unsentBytes: () => this.ledger.queuedBytes + (this.#share?.othersQueuedBytes ?? 0),
      waitingBytesMax: this.limits.serverHeldBytes,
    });
    this.deadlines = new TimerWheel(options.clock);
    this.gzip = new Gzip(options.clock);
    this.onHandled = options.onHandled;
    this.onFields = options.onFields;
    this.goAwayAfter = options.goAwayAfter;
    this.#onHttp1 = options.onHttp1;
    this.#share = options.share;
    this.intake = new Intake(options, this.limits, this.ledger);
  }

  /** Rejects with the system's error (EADDRINUSE, EACCES, ...). */
  async listen(options: ListenOptions): Promise<ServerListener> {
    const listener = new ServerListener(options, (socket) => this.attach(socket));
    await listener.open();
    this.#listeners.add(listener);
    if (this.#closing) await listener.close();
    return listener;
  }

  /** Serves a connection accepted elsewhere: plaintext, or TLS after its handshake. */
  attach(socket: net.Socket | tls.TLSSocket): void {
    if (this.#closing || !this.#admit(socket)) {
      socket.on("error", () => {});
      socket.destroy();
      return;
    }
    this.#unknown.add(socket);
    sniff(socket, {
      clock: this.clock,
      timeoutMs: this.limits.handshakeMs,
      onHttp2: (_, rest) => {
        this.#unknown.delete(socket);
        const connection = new Connection(this, socket);
        this.#connections.add(connection);
        if (rest.length > 0) connection.receive(rest);
        if (this.#closing) connection.drain();
      },
      onHttp1: () => {
        this.#unknown.delete(socket);
        if (this.#onHttp1 === undefined) socket.destroy();
        else this.#onHttp1(socket);
      },
      onGone: () => this.#unknown.delete(socket),
    });
  }

  stats(): ServerStats {
    return {
      connections: this.#connections.size,
      activeCalls: this.ledger.calls,
      queuedBytes: this.ledger.queuedBytes,
      heldBytes: this.ledger.heldBytes,
      bytesReceived: this.bytesReceived,
      bytesSent: this.bytesSent,
      methods: [...this.methods.values()],
      versions: this.clientVersions.all(),
    };
  }

  /** Learns what the other servers leave of the shared limits, and gives up what exceeds that. */
  rebalance(): void {
    if (this.#share === undefined) return;
    this.relieve();
    const excess = this.ledger.calls - this.limits.calls;
    if (excess > 0) this.#largest(({ streams }) => streams.size)?.shed(excess);
  }

  /**
   * The connections that opened calls since the last time that this was asked, busiest first.
   * `leave` sends GOAWAY: the client makes its next calls on a new connection, and running calls go on.
   */
  takeActive(): { readonly calls: number; leave(): void }[] {
    const active = [];
    for (const connection of this.#connections) {
      const calls = connection.takeRecentCalls();
      if (calls > 0) active.push({ calls, leave: () => connection.drain() });
    }
    return active.sort((a, b) => b.calls - a.calls);
  }

  /** Sends GOAWAY on every connection. Running calls go on, and new connections are served. */
  goAway(): void {
    for (const connection of this.#connections) connection.drain();
  }

  /**
   * While the server is away, gRPC clients cannot connect to it, unless they know the setting `away`
   * (src/rpc/DESIGN.md#a-server-that-is-away). Each change sends GOAWAY on every connection.
   */
  setAway(isAway: boolean): void {
    if (isAway === this.isAway) return;
    this.isAway = isAway;
    this.goAway();
  }

  /**
   * While the server greets late, gRPC clients prefer its peers, and can still reach it
   * (src/rpc/DESIGN.md#a-server-that-greets-late). Turning it on sends GOAWAY on every connection.
   */
  setGreetsLate(greetsLate: boolean): void {
    this.greetsLate = greetsLate;
    if (greetsLate) this.goAway();
  }

  /**
   * Begins a drain, and cuts nothing. Resolves when no connection is left, or when `noticeMs` have passed and
   * no unary call is left. A `drain` or `close` must follow, which also ends this wait. `noticeMs` must
   * exceed the 100 ms for which a connection accepts calls after its GOAWAY.
   */
  async dismiss(noticeMs: number): Promise<void> {
    this.#beginClosing();
    await this.#emptied(noticeMs);
    let busy = [...this.#connections];
    for (;;) {
      busy = busy.filter((connection) => connection.hasUnaryCall());
      if (busy.length === 0) return;
      await new Promise<void>((resolve) => this.clock.after(dismissPollMs, resolve));
    }
  }

  /**
   * Graceful end: listeners close, every client gets GOAWAY, new calls are refused, running ones
   * may finish. Resolves when none is left, or after `timeoutMs` (default 1000) with the rest cut.
   * Connections that have a call of `spared.path` now are cut only after `spared.timeoutMs`.
   */
  async drain(timeoutMs: number = defaultDrainMs, spared?: SparedCalls): Promise<void> {
    this.#beginClosing();
    const kept = [...this.#connections].filter(({ streams }) =>
      streams.all().some((call) => call.path === spared?.path),
    );
    await this.#emptied(timeoutMs);
    if (spared !== undefined && kept.some((connection) => this.#connections.has(connection))) {
      for (const connection of this.#connections) if (!kept.includes(connection)) connection.end();
      await this.#emptied(spared.timeoutMs - timeoutMs);
    }
    await this.close();
  }

  #beginClosing(): void {
    this.#closing = true;
    for (const listener of this.#listeners) listener.stop();
    for (const socket of this.#unknown) socket.destroy();
    this.goAway();
  }

  /** Resolves when no connection is left, or after `timeoutMs`. */
  async #emptied(timeoutMs: number): Promise<void> {
    if (this.#connections.size === 0) return;
    await new Promise<void>((resolve) => {
      const cancel = this.clock.after(timeoutMs, resolve);
      this.#onEmpty = () => {
        cancel();
        resolve();
      };
    });
  }

  /** Cuts all connections and closes the listeners. Idempotent. */
  async close(): Promise<void> {
    this.#closing = true;
    for (const socket of this.#unknown) socket.destroy();
    for (const connection of this.#connections) connection.end();
    this.deadlines.close();
    await Promise.all([...this.#listeners].map((listener) => listener.close()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  // ---- called by connections

  /** Schedules the connection's `flush` for the end of the turn. */
  dirty(connection: Connection): void {
    if (this.#dirty.length === 0) this.clock.soon(() => this.#flush());
    this.#dirty.push(connection);
  }

  closed(connection: Connection): void {
    this.intake.closed(connection);
    this.#connections.delete(connection);
    if (this.#connections.size === 0) this.#onEmpty?.();
  }

  /**
   * If a server-wide memory limit is exceeded, closes the connection that holds the most. Reads and
   * watches wait before that, so only answers that cannot wait exceed the limit on unsent bytes.
   */
  relieve(): void {
    // The other threads may have sent much since this one last looked.
    this.#share?.update(this.ledger, this.limits);
    const { serverHeldBytes, serverQueueBytes } = this.limits;
    if (this.ledger.heldBytes > serverHeldBytes) {
      const most = this.#largest((connection) => connection.account.heldBytes);
      this.#warnOf("unfinished requests", most, most?.account.heldBytes);
      most?.fatal(ErrorCode.enhanceYourCalm, "too many bytes of unfinished messages");
    }
    while (this.ledger.queuedBytes > serverQueueBytes) {
      // Clients that have stopped reading go first.
      const sinceMs = this.clock.nowMs() - stallMs;
      const most = this.#largest(
        (it) => it.account.queuedBytes + (it.isStalledSince(sinceMs) ? this.ledger.queuedBytes : 0),
      );
      if (most === undefined || most.account.queuedBytes === 0) return;
      this.#warnOf("unread answers", most, most.account.queuedBytes);
      most.drop();
    }
  }

  /**
   * Called at the server's call limit. Ends some calls of the busiest connection, so that this one
   * can open another. Returns false if no connection is busier.
   */
  makeRoom(connection: Connection): boolean {
    const most = this.#largest(({ streams }) => streams.size);
    const more = (most?.streams.size ?? 0) - connection.streams.size;
    // With a difference of one, the two connections would only swap places.
    if (most === undefined || more < 2) return false;
    const calls = Math.min(more - 1, Math.ceil(most.streams.size / shedPart));
    const nowMs = this.clock.nowMs();
    if (nowMs >= this.#shedLoggedMs + shedLogIntervalMs) {
      this.#shedLoggedMs = nowMs;
      const fields = { "remote-addr": most.peer.address, calls: most.streams.size };
      this.logger.warn(
        "too many open calls; ending some on the connection that has the most",
        fields,
      );
    }
    most.shed(calls);
    discarded(calls * openCallBytes);
    return true;
  }

  #largest(bytesOf: (connection: Connection) => number): Connection | undefined {
    let largest: Connection | undefined;
    for (const connection of this.#connections) {
      if (connection.dead) continue;
      if (largest === undefined || bytesOf(connection) > bytesOf(largest)) largest = connection;
    }
    return largest;
  }

  #warnOf(what: string, connection: Connection | undefined, bytes: number | undefined): void {
    if (connection === undefined) return;
    const fields = { "remote-addr": connection.peer.address, bytes };
    this.logger.warn(`clients hold too much memory with ${what}; closed a connection`, fields);
  }

  /** Counts a new connection. Returns false at the connection limit. */
  #admit(socket: net.Socket): boolean {
    const { connections } = this.limits;
    if (this.attached >= connections) {
      const msg = "too many connections; closing new ones until some end";
      if (!this.#isFull) this.logger.warn(msg, { connections });
      this.#isFull = true;
      return false;
    }
    this.#isFull = false;
    this.attached++;
    this.room.connections++;
    socket.once("close", () => {
      this.attached--;
      this.room.connections--;
    });
    return true;
  }

  /** One write per connection and turn. */
  #flush(): void {
    const dirty = this.#dirty;
    this.#dirty = [];
    for (const connection of dirty) connection.flush();
    this.rebalance();
  }
}

/** The entry for HTTP/2 requests that are not gRPC. No metric reports its counters. */
function pageEntry(onPage: (page: PageRequest) => void): MethodEntry {
  return methodEntry("", { kind: "stream", open: (call) => onPage(pageOf(call as ServerCall)) });
}

function pageOf(call: ServerCall): PageRequest {
  const { method = "", fields = [] } = call.head.refusal?.page ?? {};
  let hasBegun = false;
  return {
    method,
    fields,
    body: call,
    begin(status, headers) {
      hasBegun = true;
      call.httpStatus = status;
      call.headers = [...headers];
      const at = headers.findIndex((text, i) => i % 2 === 0 && text === "connection");
      if (at >= 0 && call.headers.splice(at, 2)[1] === "close") call.goAway();
      call.sendHeaders();
    },
    abort() {
      if (!hasBegun && !call.ended) call.goAway();
      call.abort();
    },
  };
}
