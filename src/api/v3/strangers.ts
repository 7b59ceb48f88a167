/** Bounds the large requests that wait for a login's bcrypt, or for the entry of their token. */
import { discarded } from "../../collector/index.ts";
import type { Method, UnaryCall } from "../../rpc/index.ts";
import { isKnownHere } from "./access.ts";
import { refuse } from "./context.ts";
import type { ApiContext } from "./types.ts";

/** A smaller request is not counted, so that no login is refused for the requests of others. */
const uncountedBytes = 4 << 10;
const bytesMax = 16 << 20;

/** While authentication is on, callers that this member does not know share the memory for their requests. */
export function withStrangersBound(
  ctx: ApiContext,
  methods: ReadonlyMap<string, Method>,
): [string, Method][] {
  /** A request counts until its call has ended. */
  let held: { readonly call: UnaryCall; readonly bytes: number }[] = [];
  const admits = (call: UnaryCall, bytes: number): boolean => {
    if (bytes <= uncountedBytes || isKnownHere(ctx, call)) return true;
    discarded(bytes);
    held = held.filter((it) => !it.call.ended);
    if (held.reduce((sum, it) => sum + it.bytes, 0) >= bytesMax) return false;
    held.push({ call, bytes });
    return true;
  };
  return [...methods].map(([path, method]) => {
    if (method.kind !== "unary") return [path, method];
    const handle: typeof method.handle = (request, call) => {
      if (admits(call, request.byteLength)) method.handle(request, call);
      else refuse(ctx, call, "RequestQueueFull");
    };
    return [path, { ...method, handle }];
  });
}
