// Handles the signals that stop a command.

import { constants } from "node:os";
import { CommandError, exitCode } from "./exit.ts";

/**
 * The kernel drops unhandled signals for PID 1 (pid_namespaces(7)), so a watch in a pod would run
 * until SIGKILL. This handler exits with 128 plus the signal's number, unless the command has its
 * own handler.
 */
export function heedSignalsAsFirstProcess(): void {
  if (process.pid !== 1) return;
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(name, () => {
      if (process.listenerCount(name) === 1) process.exit(128 + constants.signals[name]);
    });
  }
}

/**
 * Runs work that must clean up. The first SIGINT or SIGTERM aborts the work's signal. A second one
 * ends the process at once. `left` is added to the error message and describes the state of the
 * output.
 */
export async function interruptible<T>(
  work: (signal: AbortSignal) => Promise<T>,
  left = "Nothing was left behind",
): Promise<T> {
  const stop = new AbortController();
  const names = ["SIGINT", "SIGTERM"] as const;
  const abort = (name: NodeJS.Signals): void => {
    for (const other of names) process.off(other, abort);
    const reason = `stopped by ${name}. ${left}`;
    stop.abort(new CommandError(exitCode.interrupted, reason));
  };
  for (const name of names) process.once(name, abort);
  try {
    return await work(stop.signal);
  } finally {
    for (const name of names) process.off(name, abort);
  }
}

/** Lets a command wait for SIGINT or SIGTERM. Disposing it removes the handlers. */
interface UntilSignal extends Disposable {
  readonly signal: AbortSignal;
  readonly stopped: Promise<void>;
}

/** From now on SIGINT and SIGTERM do not end the process but abort `signal`. */
export function untilSignal(): UntilSignal {
  const stop = new AbortController();
  const names = ["SIGINT", "SIGTERM"] as const;
  const { promise, resolve } = Promise.withResolvers<void>();
  const abort = (): void => {
    stop.abort(new CommandError(exitCode.error, "context canceled"));
    resolve();
  };
  for (const name of names) process.on(name, abort);
  return {
    signal: stop.signal,
    stopped: promise,
    [Symbol.dispose]: () => {
      for (const name of names) process.off(name, abort);
    },
  };
}

/** Under nohup, SIGHUP has a listener that ignores it (bin/hangup.ts). Ask before `stopSignal` adds its own. */
export const isHangupIgnored = (): boolean =>
  process.pid !== 1 && process.listenerCount("SIGHUP") > 0;

/**
 * For a whole program: the first SIGINT, SIGTERM or SIGHUP aborts the result, with an Error that has
 * the signal's name as its message. A second one calls `again`. With `onHangup` false, SIGHUP still
 * ends the process at once.
 */
export function stopSignal({
  again = (name: NodeJS.Signals): void => process.exit(128 + constants.signals[name]),
  onHangup = true,
} = {}): AbortSignal {
  const stop = new AbortController();
  const names: NodeJS.Signals[] = ["SIGINT", "SIGTERM"];
  if (onHangup && !isHangupIgnored()) names.push("SIGHUP");
  for (const name of names) {
    process.on(name, () => (stop.signal.aborted ? again(name) : stop.abort(new Error(name))));
  }
  return stop.signal;
}
