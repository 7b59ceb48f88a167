/** Gives each sampled gRPC call a span, with the names and statuses of etcd's spans. */
import { messageOf } from "../../lib/caught.ts";
import { type BaseCall, type Method, Status, type StatusCode } from "../../rpc/index.ts";
import { describeRequest } from "./requests.ts";
import type { CallSpan, Spans } from "./types.ts";

/** By code, as OpenTelemetry writes them: DEADLINE_EXCEEDED. */
const statusWords = Object.keys(Status).map((name) => name.replace(/[A-Z]/g, "_$&").toUpperCase());

/** The codes that mark a span as failed. The others are the caller's own doing. */
const faults: ReadonlySet<StatusCode> = new Set([
  Status.unknown,
  Status.deadlineExceeded,
  Status.unimplemented,
  Status.internal,
  Status.unavailable,
  Status.dataLoss,
]);
const faultLengthMax = 512;

export function withSpans(
  methods: ReadonlyMap<string, Method>,
  spans: Spans,
): ReadonlyMap<string, Method> {
  const traced = (path: string, method: Method): Method => {
    const name = path.slice(1);
    if (method.kind === "stream") {
      return {
        ...method,
        open: (call) => serve(call, spans.begin(name, call.metadata), method.open),
      };
    }
    return {
      kind: "unary",
      handle: (request, call) => {
        const span = spans.begin(name, call.metadata, () => describeRequest(path, request));
        serve(call, span, (seen) => method.handle(request, seen));
      },
    };
  };
  return new Map([...methods].map(([path, method]) => [path, traced(path, method)]));
}

type OnEnd = (code: StatusCode, message: string) => void;

function serve<Call extends BaseCall>(
  call: Call,
  span: CallSpan | undefined,
  handler: (call: Call) => void,
): void {
  if (span === undefined) {
    handler(call);
    return;
  }
  const onEnd: OnEnd = (code, message) =>
    span.end(
      statusWords[code] ?? "",
      faults.has(code) ? message.slice(0, faultLengthMax) : undefined,
    );
  try {
    handler(observed(call, onEnd));
  } catch (error) {
    onEnd(Status.unknown, messageOf(error));
    throw error;
  }
}

/** A stand-in for the call that reports its end. So calls without a span pay nothing for tracing. */
function observed<Call extends BaseCall>(call: Call, onEnd: OnEnd): Call {
  const own: Pick<BaseCall, "onCancel" | "fail"> = {
    onCancel: undefined,
    fail: (code, message) => {
      onEnd(code, message);
      call.fail(code, message);
    },
  };
  call.onCancel = (reason) => {
    if (reason === "deadline") onEnd(Status.deadlineExceeded, "context deadline exceeded");
    else onEnd(Status.cancelled, "");
    own.onCancel?.(reason);
  };
  const holderOf = (key: PropertyKey): object => (Object.hasOwn(own, key) ? own : call);
  return new Proxy(call, {
    set: (_, key, value) => Reflect.set(holderOf(key), key, value),
    get: (_, key) => {
      const value: unknown = Reflect.get(holderOf(key), key);
      if (typeof value !== "function" || Object.hasOwn(own, key)) return value;
      return (...args: unknown[]): unknown => {
        if (key === "respond" || key === "end") onEnd(Status.ok, "");
        return value.apply(call, args);
      };
    },
  });
}
