/** The server's options, and the types that method handlers use. */
import type * as net from "node:net";
import type * as tls from "node:tls";
import type { Clock, Logger } from "../ports/index.ts";
import type { RpcLimits } from "./server/limits/limits.ts";
import type { SendReceipt } from "./server/limits/place.ts";
import type { Room } from "./server/limits/room.ts";
import type { Share } from "./server/limits/share.ts";
import type { StatusCode } from "./status.ts";

/** A message as one buffer, or as parts that are sent in order without being joined. */
export type MessageBytes = Uint8Array | readonly Uint8Array[];

/** The client's end of a call's connection. All calls of a connection have the same object. */
export interface RemoteEnd {
  /** `host:port` (IPv6 in brackets), or "@" on a Unix socket. */
  readonly address: string;
  /** For TLS facts (peer certificate, ALPN). Never read from it or write to it. */
  readonly socket: net.Socket | tls.TLSSocket;
}

/** The request's headers beside HTTP/2's and gRPC's own. */
export interface Metadata {
  /** The first value of a header (name in lower case), as latin1 text; undefined when absent. */
  get(name: string): string | undefined;
  /** All values of a header, in order. `-bin` values are as on the wire (base64). */
  getAll(name: string): readonly string[];
  /** Alternating names and values, if the request came over HTTP/2. */
  readonly fields?: readonly string[];
}

/** Why a call ended before its handler ended it. */
export type CancelReason = "cancelled" | "deadline" | "connection";

/**
 * What unary and stream calls share. All of it is used on the loop's own thread; no callback runs
 * inside a method of the call, and none after the call ended.
 */
export interface BaseCall {
  /** "/package.Service/Method". */
  readonly path: string;
  readonly peer: RemoteEnd;
  readonly metadata: Metadata;
  /** Value of the `:authority` header; "" when absent. */
  readonly authority: string;
  /** `Clock.nowMs` at which the client gives up; Infinity when it set no deadline. */
  readonly deadlineMs: number;
  /** True once answered, failed or cancelled; everything sent afterwards is dropped silently. */
  readonly ended: boolean;
  /** True if a message sent now would wait until the client reads. Absent if the call cannot tell. */
  readonly isBlocked?: boolean;
  /** Where a read or a stream waits before it builds an answer. A call without one never waits. */
  readonly room?: Room | undefined;
  /** Drops the client's unsent answers by closing its connection, also after the call has ended. */
  disconnect?(): void;
  /**
   * Runs once if the client cancels, the deadline passes or the connection closes. The server sends
   * DeadlineExceeded itself, so the handler only releases its resources.
   */
  onCancel: ((reason: CancelReason) => void) | undefined;
  /** Adds to the response headers; only before the first message or failure. ASCII values. */
  setHeader(name: string, value: string): void;
  /** Adds to the trailers that go with the status. ASCII values. */
  setTrailer(name: string, value: string): void;
  /** Ends the call with a status; `message` may be any text (percent-encoded on the wire). */
  fail(code: StatusCode, message: string): void;
}

/** One request, one answer. */
export interface UnaryCall extends BaseCall {
  /**
   * Answers with OK. The bytes are read when the client's windows and the socket allow it, which may
   * be much later: they must never change again (copy out of memory that is reused).
   */
  respond(message: MessageBytes, receipt?: SendReceipt): void;
}

/** Messages both ways (also used for server-streaming methods: one message in, then onEnd). */
export interface StreamCall extends BaseCall {
  /**
   * A message of the client; the bytes belong to the handler. Messages that arrive before this is
   * set wait; the handler sets it within `open` or holds the client back by leaving it unset.
   */
  onMessage: ((message: Uint8Array) => void) | undefined;
  /** The client will send no more (half close); the server may go on sending. */
  onEnd: (() => void) | undefined;
  /** Runs when `queuedBytes` has fallen below half of the limit after `send` returned false. */
  onDrain: (() => void) | undefined;
  /** Bytes accepted by `send` and not yet written. */
  readonly queuedBytes: number;
  /** True while `queuedBytes` is below the stream's limit (`RpcLimits.streamQueueBytes`). */
  readonly writable: boolean;
  /**
   * Queues one message; it is always accepted, and its bytes must never change again. False means the queue is at its limit: stop until
   * `onDrain`. A connection whose streams exceed `RpcLimits.connectionQueueBytes` is closed.
   * A receipt also covers the earlier messages that have none.
   */
  send(message: MessageBytes, receipt?: SendReceipt): boolean;
  /** Sends the response headers now, without a message (a client may wait for them). */
  sendHeaders(): void;
  /** Ends the call with OK once everything queued is out. */
  end(): void;
  /** Stops delivering messages, so flow control holds the client back. Idempotent. */
  pause(): void;
  /** Undoes `pause`; messages that waited are delivered in a later turn. */
  resume(): void;
}

/**
 * Handles one unary call. `request` is a view into the socket's buffer that the handler may keep
 * (the buffer is never written again), but it pins a whole read of up to 64 KiB: copy what is stored
 * for long. Answer by `call.respond` or `call.fail`, now or later, exactly once. An exception
 * ends the call with Unknown and is logged as an error.
 */
export interface UnaryMethod {
  readonly kind: "unary";
  handle(request: Uint8Array, call: UnaryCall): void;
}

/** Handles one stream; `open` sets the callbacks. */
interface StreamMethod {
  readonly kind: "stream";
  /** For the metrics label grpc_type; default "bidi_stream". */
  readonly type?: "bidi_stream" | "server_stream" | "client_stream";
  open(call: StreamCall): void;
}

export type Method = UnaryMethod | StreamMethod;

/**
 * Per method figures since the start, read by the metrics page when scraped (nothing is called per
 * request). `handled` is indexed by status code.
 */
export interface MethodStats {
  readonly path: string;
  readonly type: "unary" | "bidi_stream" | "server_stream" | "client_stream";
  readonly started: number;
  readonly handled: readonly number[];
  readonly messagesReceived: number;
  readonly messagesSent: number;
}

export interface ServerStats {
  readonly connections: number;
  readonly activeCalls: number;
  /** Bytes of answers not yet sent, and of requests no handler has taken. */
  readonly queuedBytes: number;
  readonly heldBytes: number;
  /** Message bytes, as etcd_network_client_grpc_{received,sent}_bytes_total count them. */
  readonly bytesReceived: number;
  readonly bytesSent: number;
  readonly methods: readonly MethodStats[];
  /** Calls to known methods, by client API version. "unknown" if the client sent none. */
  readonly versions: readonly {
    readonly version: string;
    readonly unary: number;
    readonly stream: number;
  }[];
}

/** An HTTP/2 request that is not gRPC. */
export interface PageRequest {
  /** The HTTP method. The path and authority are in `body`. */
  readonly method: string;
  /** Alternating lower-case names and values. */
  readonly fields: readonly string[];
  /**
   * `onMessage` delivers the request body and `send` writes the response body, in pieces of any
   * size. Copy a piece to keep it.
   */
  readonly body: StreamCall;
  /** Status and headers of the answer, once, before its body; names in lower case. `connection: close` becomes a GOAWAY. */
  begin(status: number, fields: readonly string[]): void;
  /** Resets the stream, so the client cannot mistake a partial response for a complete one. Before `begin`, it also sends GOAWAY. */
  abort(): void;
}

export interface RpcServerOptions {
  /** By "/package.Service/Method". Read once, at creation. */
  readonly methods: ReadonlyMap<string, Method>;
  /**
   * Takes over an HTTP/1.x connection. All bytes read so far are back in the socket, so
   * `httpServer.emit("connection", socket)` works. Without it such connections are closed.
   */
  readonly onHttp1?: (socket: net.Socket | tls.TLSSocket) => void;
  /** Serves HTTP/2 requests that are not gRPC. Without it they get status 415. */
  readonly onPage?: (page: PageRequest) => void;
  readonly limits?: Partial<RpcLimits>;
  /** A call that fails with one of these texts is followed by a GOAWAY, so that its client connects again. */
  readonly goAwayAfter?: readonly string[] | undefined;
  /** Set if the limits on calls and bytes hold for this server and others together. */
  readonly share?: Share | undefined;
  /** While this is true, HTTP/2 connections pause. Call `intake.readOn` when it may have become false. */
  readonly isBehind?: () => boolean;
  /** The requests that wait for the handlers. Above `serverHeldBytes`, new calls are refused. */
  readonly backlogBytes?: () => number;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called at the end of every call, for latency histograms; leave out unless wanted. */
  readonly onHandled?: (path: string, code: StatusCode, durationMs: number) => void;
  /**
   * For debugging: gets the alternating names and values of each header block not found in cache.
   */
  readonly onFields?: (fields: readonly string[]) => void;
}

/** A plaintext TCP address or Unix socket. An existing socket file is replaced. */
export interface ListenOptions {
  readonly host?: string;
  readonly port?: number;
  readonly unixPath?: string;
}
