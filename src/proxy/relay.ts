// Passes a client's call on to a member, with its credentials and deadline, and the outcome back.

import { methods } from "../client/index.ts";
import { emptyBytes } from "../lib/bytes/bytes.ts";
import { ProtoError, rpcpb, type ServiceMethod } from "../proto/index.ts";
import type { CallSink } from "../rpc/client/index.ts";
import {
  type BaseCall,
  freeAnswerBytes,
  type Method,
  Place,
  Status,
  type StreamCall,
  type UnaryCall,
} from "../rpc/index.ts";
import { tooManyText, type Upstream, UpstreamCall, type UpstreamHead } from "./upstream.ts";

/** All headers from which a member learns who calls. */
export const credentialHeaders: readonly string[] = ["token", "authorization"];
const passedHeaders = [
  ...credentialHeaders,
  "hasleader",
  "client-api-version",
  "traceparent",
  "tracestate",
];

type Caller = Pick<BaseCall, "path" | "metadata" | "deadlineMs" | "peer">;

export function headOf(
  { path, metadata, deadlineMs, peer }: Caller,
  names: readonly string[] = passedHeaders,
): UpstreamHead {
  const passed: Record<string, string> = {};
  for (const name of names) {
    const value = metadata.get(name);
    if (value !== undefined) passed[name] = value;
  }
  return { path, metadata: passed, deadline: deadlineMs, client: peer };
}

export function relayed(upstream: Upstream, shape: ServiceMethod): Method {
  if (!shape.isServerStream) {
    return { kind: "unary", handle: (request, call) => relayUnary(upstream, request, call) };
  }
  if (shape.isClientStream) return { kind: "stream", open: (call) => relayStream(upstream, call) };
  const open = (call: StreamCall): void => {
    call.onMessage = (request) => {
      call.onMessage = () => undefined;
      relayStream(upstream, call, request);
    };
  };
  return { kind: "stream", type: "server_stream", open };
}

function passOwnTrailers(
  trailers: ReadonlyMap<string, string>,
  call: UnaryCall | StreamCall,
): void {
  for (const [name, value] of trailers) {
    if (/^quoin-[\w-]+=[ -~]*$/.test(`${name}=${value}`)) call.setTrailer(name, value);
  }
}

/**
 * An answer takes its place with its first bytes, which tell its size. A read whose answer finds no
 * room is stopped then, and is passed on again when it is its turn.
 */
function relayUnary(upstream: Upstream, request: Uint8Array, call: UnaryCall): void {
  const { room } = call;
  let answer = emptyBytes;
  let place: Place | undefined;
  let placedBytes = 0;
  const admits = (bytes: number): boolean => {
    if (room === undefined || bytes <= freeAnswerBytes || bytes === placedBytes) return true;
    place ??= new Place(room, call, false);
    if (room.tryTake(place, bytes) || !isRead(call.path, passed.request)) {
      room.take(place, bytes);
      placedBytes = bytes;
      return true;
    }
    passed.abandon();
    placedBytes = 0;
    const requestBytes = passed.request.length;
    if (!room.mayWait(place, requestBytes)) call.fail(Status.unavailable, tooManyText);
    else room.wait(place, bytes, requestBytes, () => passed.repeat());
    return false;
  };
  const sink: CallSink = {
    backlogged: false,
    arriving: admits,
    message: (bytes) => {
      if (admits(bytes.length)) answer = bytes;
    },
    end: (failure, trailers) => {
      passOwnTrailers(trailers, call);
      const needsPlace = failure === undefined && answer.length > freeAnswerBytes;
      if (!needsPlace) place?.done();
      if (failure) call.fail(failure.status, failure.message);
      else call.respond(answer, needsPlace ? place : undefined);
    },
  };
  const passed = new UpstreamCall(upstream, headOf(call), sink, request);
  call.onCancel = () => {
    passed.cancel();
    place?.done();
  };
}

/** Whether the request changes nothing, so that it can be sent again. */
function isRead(path: string, request: Uint8Array): boolean {
  if (path !== methods.txn.path) return path === methods.range.path;
  try {
    const { success, failure } = rpcpb.decodeTxnRequest(request);
    return [...success, ...failure].every((op) => op.requestRange !== undefined);
  } catch (error) {
    if (error instanceof ProtoError) return false;
    throw error;
  }
}

/** Each side is read only as fast as the other takes the messages. */
function relayStream(upstream: Upstream, call: StreamCall, onlyRequest?: Uint8Array): void {
  const sink: CallSink = {
    get backlogged() {
      return !call.writable;
    },
    message: (bytes) => {
      call.send(bytes);
      // Every request of such a stream gets a response, so one comes after the last has left.
      if (!passed.isCongested) call.resume();
    },
    end: (failure, trailers) => {
      passOwnTrailers(trailers, call);
      if (failure) call.fail(failure.status, failure.message);
      else call.end();
    },
  };
  const passed = new UpstreamCall(upstream, headOf(call), sink, onlyRequest);
  call.onCancel = () => passed.cancel();
  call.onDrain = () => passed.taken();
  if (onlyRequest !== undefined) return;
  call.onEnd = () => passed.end();
  call.onMessage = (request) => {
    passed.send(request);
    if (passed.isCongested) call.pause();
  };
}
