// Handles signals as etcd and Go's runtime do, because service managers and scripts rely on that.

import { flushCompileCache } from "node:module";
import { constants } from "node:os";
import { flushLogs } from "../../io/index.ts";

/**
 * Go's runtime ignores these signals. Node would exit, or on SIGUSR1 open its debugger to every user of
 * the machine.
 */
const ignored = [
  "SIGUSR1",
  "SIGUSR2",
  "SIGALRM",
  "SIGVTALRM",
  "SIGXCPU",
  "SIGIO",
  "SIGPWR",
] as const;

/** Go's exit code after SIGQUIT, and after SIGHUP in process 1. */
const runtimeExit = 2;

/** The signals that start a clean shutdown. The process then ends by the same signal. */
export type StopSignal = "SIGTERM" | "SIGINT";

/**
 * `stop` is called for the first SIGTERM or SIGINT; a second one ends the process at once. `quit` is called for
 * SIGQUIT, before the process exits.
 */
export function handleSignals(stop: (signal: StopSignal) => void, quit: () => void): void {
  for (const name of ignored) process.on(name, () => undefined);
  process.once("SIGTERM", stop);
  process.once("SIGINT", stop);
  process.once("SIGQUIT", () => {
    quit();
    process.exit(runtimeExit);
  });
  if (process.pid === 1) process.once("SIGHUP", () => process.exit(runtimeExit));
}

/**
 * Ends the process by a signal, so that its parent sees the cause. The kernel drops such a signal for
 * process 1 of a container, so that process exits with 0 (etcd: pkg/osutil HandleInterrupts).
 */
export function endBy(signal: StopSignal): never {
  if (process.pid !== 1) {
    // Node writes the cache only on a normal exit.
    flushCompileCache();
    flushLogs();
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
    // Reached only if a debugger intercepts the signal.
    process.exit(128 + constants.signals[signal]);
  }
  process.exit(0);
}
