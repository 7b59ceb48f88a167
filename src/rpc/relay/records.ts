/** The records that a client thread and the main thread exchange. */
import type { RpcLimits } from "../server/limits/limits.ts";
import type { CancelReason, Method } from "../types.ts";

/** From a client thread. `id` names a call, unless it says otherwise. */
export const Up = {
  /** id: the connection. code: its tag. JSON: `SocketFacts`. */
  connected: 1,
  /** id: the connection. */
  disconnected: 2,
  /** id: the slot that later calls name. JSON: `RelayedHead`. */
  head: 3,
  /** code: the head's slot. value: milliseconds until the deadline. Payload: the request. */
  unary: 4,
  /** As `unary`, without a payload. It opens a stream or a page. */
  open: 5,
  /** value: the connection, whose bytes the call carries from now on. */
  tunnel: 6,
  message: 7,
  halfClose: 8,
  /** code: an index of `cancelReasons`. */
  cancel: 9,
  /** value: bytes of responses that no longer count against the call's window. */
  credit: 10,
  /** id: an index of the methods. code: the status. value: the call's milliseconds. */
  handled: 11,
  /** JSON for the link's owner. */
  note: 12,
  /** id: a receipt. value: bytes that the client has taken. code: 1 if the receipt is done. */
  receipt: 13,
} as const;

/** From the main thread. `id` names a call. */
export const Down = {
  /** value: the number of its receipt, or 0. The same holds for `message`. */
  respond: 1,
  /** code: the status. Payload: its text. */
  finish: 2,
  message: 3,
  /** JSON: name and value. */
  header: 4,
  trailer: 5,
  sendHeaders: 6,
  /** JSON: a page's status and fields. */
  begin: 7,
  /** Resets a page's stream, or closes a tunnel's socket. */
  abort: 8,
  /** Ends the sending side of a tunnel's socket. */
  halfClose: 9,
  /** value: the cost of messages that the handler has taken. */
  credit: 10,
  note: 11,
  /** id: the connection to close. */
  disconnect: 12,
} as const;

export const cancelReasons: readonly CancelReason[] = ["cancelled", "deadline", "connection"];

/** What handlers may ask of a socket. */
export interface SocketFacts {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  readonly allowHalfOpen: boolean;
  readonly encrypted: boolean;
  /** The subject of the client's certificate, if that was verified. */
  readonly subject: object | undefined;
}

/** What the calls with equal request headers on one connection share. */
export interface RelayedHead {
  readonly connection: number;
  readonly path: string;
  readonly authority: string;
  /** Alternating names and values. */
  readonly fields: readonly string[];
  /** The HTTP method, if the request is not gRPC. */
  readonly pageMethod: string | undefined;
}

/** A method without its handler. */
export interface MethodShape {
  readonly path: string;
  readonly type: "unary" | "bidi_stream" | "server_stream" | "client_stream";
}

export const shapesOf = (methods: ReadonlyMap<string, Method>): MethodShape[] =>
  [...methods].map(([path, method]) => ({
    path,
    type: method.kind === "unary" ? "unary" : (method.type ?? "bidi_stream"),
  }));

/** The cost of a stream's requests that may be on their way to the handler, beside one message. */
export const requestWindow: number = 64 * 1024;
/** As much as a socket buffers before it asks its writer to wait. */
export const tunnelWindow: number = 64 * 1024;
/** Half of a stream's queue is on the way to its thread, and half is in the thread. */
export const responseWindow = (limits: Pick<RpcLimits, "streamQueueBytes">): number =>
  limits.streamQueueBytes / 2;
/** Credit is returned in steps of this part of a window. */
export const creditPart = 4;
/** Ids stay small integers for V8. */
export const idsMax: number = 2 ** 30;
