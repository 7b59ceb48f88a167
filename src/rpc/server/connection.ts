/** The server's side of one HTTP/2 connection. Section numbers refer to RFC 9113. */
import type * as net from "node:net";
import { stackOf } from "../../lib/caught.ts";
import { remoteHostPort } from "../../lib/network/remote-address.ts";
import type { Cancel, Clock, Logger } from "../../ports/index.ts";
import type { Gzip } from "../compression.ts";
import { frameOf, goAwayFrame, settingsFrame } from "../http2/control-frames.ts";
import { FrameReader } from "../http2/frame-reader.ts";
import type { FrameWriter } from "../http2/frame-writer.ts";
import { ReceiveWindow } from "../http2/receive-window.ts";
import { SocketWriter } from "../http2/socket-writer.ts";
import { TlsWrites } from "../http2/tls-writes.ts";
import { ErrorCode, FrameType, wordsFrame } from "../http2/wire.ts";
import { keepAlive } from "../keep-alive.ts";
import { Status, type StatusCode } from "../status.ts";
import type { RemoteEnd } from "../types.ts";
import { type CallOwner, ServerCall } from "./call.ts";
import type { ClientVersions } from "./client-versions.ts";
import type { FrameTarget } from "./frames/frame-target.ts";
import { Inbound } from "./frames/inbound.ts";
import { Outbox } from "./frames/outbox.ts";
import { PingAnswers } from "./frames/ping-answers.ts";
import { PingPolicy } from "./frames/ping-policy.ts";
import type { RequestHead } from "./frames/request-head.ts";
import { StreamTable } from "./frames/stream-table.ts";
import { Account, type Ledger } from "./limits/account.ts";
import type { Intake } from "./limits/intake.ts";
import type { RpcLimits } from "./limits/limits.ts";
import type { Room } from "./limits/room.ts";
import { type MethodEntry, unknownMethodMessage } from "./method-table.ts";
import type { TimerWheel } from "./timer-wheel.ts";

/** Limit on control frames queued for a client that does not read. */
const maxControlBytes = 256 * 1024;
/** More control frames than this are written at once, and not at the end of the turn. */
const promptControlBytes = 1024;
/** What a paused connection may read in its turn. A larger read would raise Node's high-water mark. */
const resumedBytesMax = 64 * 1024;
/** How long a client may take to read our GOAWAY and close. */
const lingerMs = 1000;
/** After a drain begins, new calls are accepted this long, or until the client answers our PING. */
const drainNoticeMs = 100;
/** How long a server that is away waits for a request before it closes a new connection. */
const silenceMs = 250;
/** How long a server that greets late holds its SETTINGS back. etcdctl gives up a dial after 2 s. */
const lateGreetingMs = 1000;
/** A connection that was greeted late gets GOAWAY this long after its first call. */
const visitMs = 500;
/** A GOAWAY with this id closes nothing yet (section 6.8). */
const anyStreamId = 2 ** 31 - 1;
const drainPing = Buffer.from("draining", "latin1");

/** What a connection needs from its server. */
interface ConnectionOwner {
  readonly methods: ReadonlyMap<string, MethodEntry>;
  readonly unknownMethod: MethodEntry;
  readonly page: MethodEntry | undefined;
  readonly limits: RpcLimits;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly deadlines: TimerWheel;
  readonly writer: FrameWriter;
  readonly gzip: Gzip;
  readonly ledger: Ledger;
  readonly room: Room;
  readonly intake: Intake;
  readonly answerBytesMax: number;
  readonly clientVersions: ClientVersions;
  readonly onHandled: ((path: string, code: StatusCode, ms: number) => void) | undefined;
  readonly onFields: ((fields: readonly string[]) => void) | undefined;
  readonly goAwayAfter: readonly string[] | undefined;
  readonly attached: number;
  readonly isAway: boolean;
  readonly greetsLate: boolean;
  bytesReceived: number;
  bytesSent: number;
  dirty(connection: Connection): void;
  closed(connection: Connection): void;
  relieve(): void;
  makeRoom(connection: Connection): boolean;
}

export class Connection implements FrameTarget, CallOwner {
  readonly server: ConnectionOwner;
  readonly peer: RemoteEnd;
  readonly streams: StreamTable;
  readonly outbox: Outbox;
  readonly limits: RpcLimits;
  readonly receiveMessageBytes: number;
  readonly streamQueueBytes: number;
  readonly headerListBytes: number;
  readonly gzip: Gzip;
  readonly account: Account;
  /** Sees the fields of every block that was decoded. */
  readonly onFields: ((fields: readonly string[]) => void) | undefined;
  /** The time of the chunk being read; deadlines count from it. */
  nowMs: number;
  /** True once incoming data is ignored. */
  dead = false;
  /** New calls are ignored, because GOAWAY has named the last stream. */
  refusing = false;
  readonly #socket: net.Socket;
  readonly #writer: SocketWriter;
  readonly #reader: FrameReader;
  readonly #inbound: Inbound;
  readonly #pings: PingPolicy;
  readonly #pingAnswers: PingAnswers;
  readonly #window: ReceiveWindow;
  readonly #served: ServerCall[] = [];
  readonly #timers = new Set<Cancel>();
  #openedBefore = 0;
  /** The length of the chunk being read. */
  #chunkBytes = 0;
  /** No other connection could give up a call for this chunk. */
  #isBusiest = false;
  #isDirty = false;
  #goingAway = false;
  #finished = false;
  /** Nothing is sent, so that a client which waits for the server's SETTINGS cannot use the connection. */
  #isSilent: boolean;
  /** True from a late greeting until the first call. */
  #awaitsVisit = false;
  /** Since when unsent bytes have waited for the client to take any. */
  #blockedMs: number | undefined;

  constructor(server: ConnectionOwner, socket: net.Socket) {
    const { limits } = server;
    this.server = server;
    this.#socket = socket;
    this.limits = limits;
    this.receiveMessageBytes = limits.receiveMessageBytes;
    this.streamQueueBytes = limits.streamQueueBytes;
    this.headerListBytes = limits.headerListBytes;
    this.gzip = server.gzip;
    this.onFields = server.onFields;
    this.account = new Account(this, server.ledger);
    const tls =
      "encrypted" in socket ? new TlsWrites(server.clock, () => server.attached) : undefined;
    this.#writer = new SocketWriter(socket, this.account, server.clock, () => this.#touch(), tls);
    this.nowMs = server.clock.nowMs();
    this.peer = { address: remoteHostPort(socket), socket };
    this.streams = new StreamTable(server.ledger);
    this.#pings = new PingPolicy(limits.pingMinIntervalMs);
    this.#window = new ReceiveWindow(limits.connectionWindowBytes);
    this.outbox = new Outbox((call) => this.#streamEnded(call));
    this.#pingAnswers = new PingAnswers({
      clock: server.clock,
      sentBytes: () => this.outbox.dataBytes,
      send: (frame) => this.control(frame),
    });
    const inbound = new Inbound(this, server.methods);
    this.#inbound = inbound;
    this.#reader = new FrameReader(
      (type, flags, id, chunk, from, to) => inbound.frame(type, flags, id, chunk, from, to),
      (code, message) => this.fatal(code, message),
    );
    this.#isSilent = server.isAway || server.greetsLate;
    this.control(settingsFrame(limits, server.isAway));
    const { surplus } = this.#window;
    if (surplus > 0) this.control(wordsFrame(FrameType.windowUpdate, 0, surplus));
    this.#startTimers();
    socket.on("data", (chunk: Buffer) => this.receive(chunk));
    socket.on("end", () => this.close());
    socket.on("error", () => this.close());
    socket.on("close", () => this.#closed());
  }

  /** Bytes from the socket. */
  receive(chunk: Buffer): void {
    if (this.dead) return;
    const socket = this.#socket;
    // A paused socket delivers a chunk only through `resume`.
    if (!socket.isPaused() && this.server.intake.holdsBack(this)) {
      // Back in the socket, the chunk counts against what Node reads ahead.
      socket.pause().unshift(chunk);
      return;
    }
    this.nowMs = this.server.clock.nowMs();
    this.#chunkBytes = chunk.length;
    this.#isBusiest = false;
    this.#reader.push(chunk);
    this.#inbound.chunkEnded();
    // One turn can read thousands of connections, and each refusal takes far more memory than its frame.
    if (this.outbox.controlBytes > promptControlBytes) this.flush();
  }

  /** Receives the bytes that the server has held back, and returns their number. */
  resume(): number {
    // Without a size, Node returns one packet, and a client with small requests would fall behind.
    const bytes = Math.min(this.#socket.readableLength, resumedBytesMax);
    const chunk: Buffer | null = this.#socket.read(bytes);
    this.#socket.resume();
    return chunk?.length ?? 0;
  }

  /** Writes what is due; called by the server at the end of the turn. */
  flush(): void {
    this.#isDirty = false;
    if (this.#writer.full || this.#finished || this.#isSilent) return;
    const w = this.server.writer;
    if (this.outbox.hasReady) this.#pings.forgive();
    const { dataBytes } = this.outbox;
    this.outbox.flush(w, this.#writer.batchBytes, this.#served);
    if (w.bytes > 0) this.#writer.write(w.bytes, w.take(), w.takeLent(), w.takeReceipts());
    if (this.account.queuedBytes === 0) this.#blockedMs = undefined;
    else if (this.#blockedMs === undefined || this.outbox.dataBytes > dataBytes) {
      this.#blockedMs = this.server.clock.nowMs();
    }
    this.#pingAnswers.dataSent();
    for (const call of this.#served) call.maybeDrain();
    this.#served.length = 0;
    if (this.outbox.pending) this.#touch();
    else if (this.dead || (this.refusing && this.streams.size === 0)) this.#finish();
  }

  /** Whether the client has taken nothing since that time, though there was something to take. */
  isStalledSince(ms: number): boolean {
    return this.#blockedMs !== undefined && this.#blockedMs <= ms;
  }

  /** Calls opened since the last time that this was asked. 0 after GOAWAY. */
  takeRecentCalls(): number {
    const calls = this.streams.opened - this.#openedBefore;
    this.#openedBefore = this.streams.opened;
    return this.#goingAway ? 0 : calls;
  }

  /** Whether a unary call is being received, handled or answered. */
  hasUnaryCall(): boolean {
    return this.streams.all().some((call) => call.entry.method.kind === "unary");
  }

  /** Sends GOAWAY. The connection closes after its last call. */
  drain(): void {
    if (this.dead || this.#goingAway) return;
    this.#goingAway = true;
    this.control(wordsFrame(FrameType.goAway, 0, anyStreamId, ErrorCode.noError));
    this.control(frameOf(FrameType.ping, 0, drainPing));
    this.#after(drainNoticeMs, () => this.#refuse());
  }

  /** Cancels all calls and closes cleanly, with TLS's close_notify (RFC 8446 section 6.1). */
  end(): void {
    this.dead = true;
    this.#finished = true;
    this.#socket.destroySoon();
    this.#after(lingerMs, () => this.#socket.destroy());
    this.#cancelAll();
  }

  /** Destroys the socket at once. */
  close(): void {
    this.dead = true;
    this.#finished = true;
    this.#socket.destroy();
  }

  /** Resets the newest `calls` streams, to free capacity for other connections. */
  shed(calls: number): void {
    const newest = this.streams.all().sort((a, b) => b.id - a.id);
    for (const { id } of newest.slice(0, calls)) this.resetStream(id, ErrorCode.enhanceYourCalm);
  }

  /** Closes the connection because its streams hold too many unsent bytes. */
  overdrawn(): void {
    const fields = { "remote-addr": this.peer.address, bytes: this.account.queuedBytes };
    this.server.logger.warn("a client does not read its streams; closed its connection", fields);
    this.drop();
  }

  /** Closes the connection. Its bytes stop counting at once. */
  drop(): void {
    this.account.leave();
    this.close();
  }

  // ---- called for incoming frames

  /**
   * Whether a limit forbids another call. May end calls of a busier connection to allow it.
   */
  get full(): boolean {
    const { concurrentStreams, calls } = this.limits;
    if (this.streams.size >= concurrentStreams || this.server.intake.isOverrun(this.#chunkBytes))
      return true;
    if (this.server.ledger.calls < calls) return false;
    // Making room visits all connections, and one chunk can have thousands of calls.
    this.#isBusiest ||= !this.server.makeRoom(this);
    return this.#isBusiest;
  }

  /** Ends the silence towards a client that can use a server that is away. */
  speak(): void {
    this.#isSilent = false;
    this.#touch();
  }

  /** Queues a control frame. */
  control(frame: Uint8Array): void {
    this.outbox.control(frame);
    if (this.outbox.controlBytes > maxControlBytes) this.close();
    else this.#touch();
  }

  /** Ends the connection with GOAWAY after an error by the client. */
  fatal(code: ErrorCode, message: string): void {
    if (this.dead) return;
    const fields = { remote: this.peer.address, error: message, code };
    this.server.logger.debug("closing an HTTP/2 connection", fields);
    this.dead = true;
    this.#reader.stop();
    this.outbox.control(goAwayFrame(this.streams.lastId, code, message));
    this.#touch();
    // If the client does not read, the GOAWAY is never flushed.
    this.#after(lingerMs, () => this.#socket.destroy());
    this.#cancelAll();
  }

  /** Ends one stream by RST_STREAM. */
  resetStream(id: number, code: ErrorCode): void {
    this.control(wordsFrame(FrameType.rstStream, id, code));
    const call = this.streams.get(id);
    if (call === undefined) return;
    this.streams.close(id, !call.remoteEnded);
    call.cancel("cancelled");
  }

  /** The client reset a stream. */
  cancelled(id: number): void {
    const call = this.streams.get(id);
    this.streams.close(id, false);
    call?.cancel("cancelled");
  }

  /** Opens a stream and starts its handler. */
  newCall(id: number, head: RequestHead<MethodEntry>, endStream: boolean): void {
    if (this.#isSilent) this.speak();
    if (this.#awaitsVisit) this.#beginVisit();
    const page = head.refusal?.page === undefined ? undefined : this.server.page;
    const entry = page ?? head.method ?? this.server.unknownMethod;
    const window = this.outbox.initialWindowBytes;
    const received = this.limits.streamWindowBytes;
    const call = new ServerCall(this, id, head, entry, this.nowMs, window, received);
    this.streams.open(call);
    entry.started++;
    call.remoteEnded = endStream;
    if (page !== undefined) {
      call.openPage();
      if (endStream) call.receiveEnd();
    } else if (head.refusal !== undefined && head.refusal.httpStatus !== 200) {
      call.refuse(head.refusal.httpStatus, head.refusal.message);
      if (endStream) call.receiveEnd();
    } else if (head.refusal !== undefined) {
      call.fail(head.refusal.code, head.refusal.message);
    } else if (head.method === undefined) {
      call.fail(Status.unimplemented, unknownMethodMessage(head.path, this.server.methods));
    } else {
      this.server.clientVersions.count(entry.method.kind === "unary", head.metadata);
      if (call.deadlineMs !== Number.POSITIVE_INFINITY) this.server.deadlines.add(call);
      call.open();
      if (endStream) call.receiveEnd();
    }
  }

  /** Accounts for the payload of a DATA frame; false when the client overran its window. */
  takeWindow(bytes: number): boolean {
    const credit = this.#window.take(bytes);
    if (credit > 0) this.control(wordsFrame(FrameType.windowUpdate, 0, credit));
    return credit >= 0;
  }

  /** Answers a ping, and ends the connection if the client pings too often. */
  ping(payload: Uint8Array): void {
    this.#pingAnswers.answer(payload);
    if (!this.#pings.accept(this.nowMs, this.streams.size > 0)) {
      this.fatal(ErrorCode.enhanceYourCalm, "too_many_pings");
    }
  }

  pingAnswered(payload: Buffer): void {
    if (this.#goingAway && payload.equals(drainPing)) this.#refuse();
  }

  /** SETTINGS_INITIAL_WINDOW_SIZE; false when a stream's window would exceed `maxBytes`. */
  setInitialWindow(bytes: number, maxBytes: number): boolean {
    const delta = bytes - this.outbox.initialWindowBytes;
    this.outbox.initialWindowBytes = bytes;
    for (const call of this.streams.all()) {
      call.sendWindow += delta;
      if (call.sendWindow > maxBytes) return false;
      if (delta > 0 && call.leftBytes > 0) this.wake(call);
    }
    return true;
  }

  /** WINDOW_UPDATE of the connection; false when its window would grow too large. */
  openWindow(bytes: number): boolean {
    const open = this.outbox.openWindow(bytes);
    if (this.outbox.pending) this.#touch();
    return open;
  }

  /** Grows a stream's send window. Returns false if it then exceeds `maxBytes`. */
  openStreamWindow(id: number, bytes: number, maxBytes: number): boolean {
    const call = this.streams.get(id);
    if (call === undefined) return true;
    call.sendWindow += bytes;
    if (call.leftBytes > 0) this.wake(call);
    return call.sendWindow <= maxBytes;
  }

  // ---- called by calls

  /** Whether the client must read before any call can write. */
  get isBlocked(): boolean {
    return this.#writer.full || this.outbox.window <= 0;
  }

  /** Schedules the call's output for the end of the turn. */
  wake(call: ServerCall): void {
    this.outbox.ready(call);
    this.#touch();
  }

  /** Delivers the call's waiting messages and half-close in a later turn. */
  deliverLater(call: ServerCall): void {
    this.server.clock.soon(() => {
      if (call.ended) return;
      call.deliver();
      this.account.hold(call);
    });
  }

  /** Refills the stream's window if half of it is used and no messages wait for the handler. */
  credit(call: ServerCall): void {
    if (call.remoteEnded || call.closed || call.backlogged) return;
    if (call.uncredited < this.limits.streamWindowBytes / 2) return;
    this.control(wordsFrame(FrameType.windowUpdate, call.id, call.uncredited));
    call.receiveWindow += call.uncredited;
    call.uncredited = 0;
  }

  /** Releases and counts a call that has ended for its handler. */
  ended(call: ServerCall, code: StatusCode): void {
    this.server.deadlines.remove(call);
    this.account.release(call);
    call.entry.handled[code]!++;
    const { onHandled, clock } = this.server;
    if (onHandled !== undefined && !call.isPage)
      onHandled(call.path, code, clock.nowMs() - call.startMs);
  }

  /** Resets a stream that cannot end normally, such as one with a partly sent message. */
  reset(call: ServerCall): void {
    this.control(wordsFrame(FrameType.rstStream, call.id, ErrorCode.cancel));
    call.closed = true;
    this.streams.close(call.id, !call.remoteEnded);
  }

  /** Logs an exception from a handler. Failed assertions do not come here. */
  handlerFailed(call: ServerCall, error: unknown): void {
    const text = stackOf(error);
    this.server.logger.error("a method handler failed", { method: call.path, error: text });
  }

  // ---- inside

  #startTimers(): void {
    const { handshakeMs, keepAliveIntervalMs, keepAliveTimeoutMs } = this.limits;
    this.#after(handshakeMs, () => {
      if (!this.#inbound.started) this.close();
    });
    if (this.server.isAway) {
      this.#after(silenceMs, () => {
        if (this.#isSilent) this.close();
      });
    } else if (this.server.greetsLate) {
      this.#after(lateGreetingMs, () => {
        this.#awaitsVisit = this.#isSilent;
        this.speak();
      });
    }
    keepAlive({
      intervalMs: keepAliveIntervalMs,
      timeoutMs: keepAliveTimeoutMs,
      nowMs: () => this.server.clock.nowMs(),
      lastReceivedMs: () => this.nowMs,
      after: (ms, f) => this.#after(ms, f),
      ping: () => this.control(frameOf(FrameType.ping, 0, Buffer.alloc(8))),
      drop: () => this.close(),
    });
  }

  #beginVisit(): void {
    this.#awaitsVisit = false;
    if (this.server.greetsLate) this.#after(visitMs, () => this.drain());
  }

  #touch(): void {
    if (this.#isDirty || this.#writer.full || this.#finished) return;
    this.#isDirty = true;
    this.server.dirty(this);
  }

  /** Called when a stream's last frame has been written. */
  #streamEnded(call: ServerCall): void {
    call.closed = true;
    this.#inbound.answered();
    // Delay the reset of a plain HTTP stream: curl drops the response if it comes at once.
    if (call.isPage && !call.remoteEnded) this.#after(lingerMs, () => this.#stopClient(call));
    else this.streams.close(call.id, !call.remoteEnded);
  }

  #stopClient(call: ServerCall): void {
    if (this.streams.get(call.id) !== call) return;
    if (call.remoteEnded) this.streams.close(call.id, false);
    else this.resetStream(call.id, ErrorCode.noError);
  }

  #refuse(): void {
    if (this.dead || this.refusing) return;
    this.refusing = true;
    this.control(wordsFrame(FrameType.goAway, 0, this.streams.lastId, ErrorCode.noError));
  }

  #after(ms: number, f: () => void): void {
    const cancel = this.server.clock.after(ms, () => {
      this.#timers.delete(cancel);
      f();
    });
    this.#timers.add(cancel);
  }

  /** Half-closes after the last write. Destroys the socket if the client does not close in time. */
  #finish(): void {
    if (this.#finished) return;
    this.#finished = true;
    this.dead = true;
    this.#socket.end();
    this.#after(lingerMs, () => this.#socket.destroy());
  }

  #closed(): void {
    this.dead = true;
    this.#finished = true;
    for (const cancel of this.#timers) cancel();
    this.#timers.clear();
    this.#pingAnswers.stop();
    this.outbox.clear();
    this.#writer.closed();
    this.#cancelAll();
    this.account.leave();
    this.server.closed(this);
  }

  #cancelAll(): void {
    for (const call of this.streams.takeAll()) call.cancel("connection");
  }
}
