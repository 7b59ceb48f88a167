// Passes a client's call on to a member, with its credentials and deadline, and the outcome back.

import { emptyBytes } from "../lib/bytes/bytes.ts";
import type { ServiceMethod } from "../proto/index.ts";
import type { CallSink } from "../rpc/client/index.ts";
import type { BaseCall, Method, StreamCall, UnaryCall } from "../rpc/index.ts";
import { type Upstream, UpstreamCall, type UpstreamHead } from "./upstream.ts";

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

function relayUnary(upstream: Upstream, request: Uint8Array, call: UnaryCall): void {
  let answer = emptyBytes;
  const sink: CallSink = {
    backlogged: false,
    message: (bytes) => {
      answer = bytes;
    },
    end: (failure, trailers) => {
      passOwnTrailers(trailers, call);
      if (failure) call.fail(failure.status, failure.message);
      else call.respond(answer);
    },
  };
  const passed = new UpstreamCall(upstream, headOf(call), sink, request);
  call.onCancel = () => passed.cancel();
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
