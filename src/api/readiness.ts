/**
 * Delays calls until the member is published to its cluster, as etcd does (embed/serve.go waits for
 * ReadyNotify). The calls' deadlines still apply.
 */
import type { Logger } from "../ports/index.ts";
import type { Method, StreamCall, UnaryCall } from "../rpc/index.ts";
import type { Member, Refusals } from "../server/index.ts";
import { fail, handlerFailed } from "./v3/context.ts";

/** Calls that may be held at once, and the bytes of their requests; more answer TooManyRequests. */
const heldMax = 10_000;
const heldBytesMax = 64 << 20;

interface Held {
  readonly serve: () => void;
  readonly bytes: number;
}

/**
 * Methods that do not wait for that, unlike in etcd. A member that restarts without a quorum is never
 * published, but it may hold the last copy of the data. Its status and a backup must be available.
 */
const early: ReadonlySet<string> = new Set([
  ...["Status", "HashKV", "Snapshot"].map((name) => `/etcdserverpb.Maintenance/${name}`),
  ...["Follow", "Keep"].map((name) => `/quoinpb.Archive/${name}`),
  "/quoinpb.Clients/Top",
]);

/**
 * Wraps the methods so that calls wait until `whenReady` calls back. The early ones wait only for
 * `whenBegun`, because the entries with which a cluster begins may turn authentication on.
 */
export function servedWhenReady(
  methods: ReadonlyMap<string, Method>,
  member: Pick<Member, "whenReady" | "whenBegun">,
  logger: Logger,
  refusals: Refusals,
): ReadonlyMap<string, Method> {
  const untilBegun = heldUntil((f) => member.whenBegun(f), logger, refusals);
  const untilReady = heldUntil((f) => member.whenReady(f), logger, refusals);
  return new Map(
    [...methods].map(([path, m]) => [path, early.has(path) ? untilBegun(m) : untilReady(m)]),
  );
}

/**
 * Cancelled calls are dropped. An exception from a delayed handler fails only its call, because the
 * callback runs in the apply loop.
 */
function heldUntil(
  whenReady: (f: () => void) => void,
  logger: Logger,
  refusals: Refusals,
): (method: Method) => Method {
  let isReady = false;
  const waiting = new Map<UnaryCall | StreamCall, Held>();
  let waitingBytes = 0;
  whenReady(() => {
    isReady = true;
    for (const [call, { serve }] of waiting) {
      call.onCancel = undefined;
      try {
        serve();
      } catch (error) {
        handlerFailed(logger, call, error);
      }
    }
    waiting.clear();
  });
  const hold = (call: UnaryCall | StreamCall, bytes: number, serve: () => void): void => {
    if (waiting.size >= heldMax || waitingBytes + bytes > heldBytesMax) {
      fail(call, refusals.refuse("Starting"));
      return;
    }
    waiting.set(call, { serve, bytes });
    waitingBytes += bytes;
    call.onCancel = () => {
      waiting.delete(call);
      waitingBytes -= bytes;
    };
  };
  return (method: Method): Method =>
    method.kind === "unary"
      ? {
          kind: "unary",
          handle: (request, call) => {
            if (isReady) {
              method.handle(request, call);
              return;
            }
            // Copy the bytes. While they wait, a view would retain the whole socket read.
            const own = new Uint8Array(request);
            hold(call, own.byteLength, () => method.handle(own, call));
          },
        }
      : {
          ...method,
          open: (call) => {
            if (isReady) method.open(call);
            else hold(call, 0, () => method.open(call));
          },
        };
}
