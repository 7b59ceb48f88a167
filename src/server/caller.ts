/** Ends work when the client that asked for it has left (src/server/DESIGN.md#replies). */
import { runInTurns } from "../lib/run-in-turns.ts";
import type { Clock } from "../ports/index.ts";
import { EtcdError } from "../proto/index.ts";

/**
 * Whoever waits for a reply, such as a gRPC call. Work looks at it between its steps, which is cheaper
 * than an AbortSignal for each request. If the caller has left, the work ends with the error Canceled.
 */
export interface Caller {
  readonly ended: boolean;
}

/** Like `runInTurns`, but drops the remaining turns and calls `fail` once the caller has left. */
export function runForCaller<T>(
  clock: Pick<Clock, "soon">,
  caller: Caller | undefined,
  turns: Generator<undefined, T, void>,
  fail: (error: EtcdError) => void,
  then: (result: T) => void,
): void {
  const soon = (step: () => void): void =>
    clock.soon(() => (caller?.ended ? fail(new EtcdError("Canceled")) : step()));
  runInTurns({ soon }, turns, then);
}
