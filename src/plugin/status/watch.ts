/** Implements `--watch`: shows a text again whenever it changes. */
import { KubeError, timeText } from "../../operator/runtime/index.ts";
import { pause } from "../../ports/index.ts";
import type { CommandContext } from "../context.ts";

const pollIntervalMs = 2000;
const clearScreen = "\x1b[H\x1b[2J";

/** Reads once, and returns a function that formats what was read for a given time. */
export type Poll = () => Promise<(nowMs: number) => string>;

/**
 * Runs until the user interrupts it. Text on a terminal is redrawn. Other output gets a new copy only
 * if more than the ages has changed. An API server that fails after the first poll is tried again.
 */
export async function watch(poll: Poll, isJson: boolean, context: CommandContext): Promise<number> {
  const { clock, signal, stream = context.stdout, stderr, isTerminal } = context;
  const startedMs = clock.wallMs();
  let last: string | undefined;
  while (!signal.aborted) {
    const format = await poll().catch((error: unknown) => {
      if (last === undefined || !(error instanceof KubeError)) throw error;
      const problem = `the API server failed, trying again: ${error.message}\n`;
      if (isJson) stderr(problem);
      return () => (isJson ? (last ?? "") : problem);
    });
    const nowMs = clock.wallMs();
    // Formatted for a fixed time, so that growing ages do not count as a change.
    const content = format(startedMs);
    if (isTerminal && !isJson) stream(`${clearScreen}${timeText(nowMs)}\n\n${format(nowMs)}`);
    else if (content !== last)
      stream(isJson ? content : `--- ${timeText(nowMs)}\n${format(nowMs)}`);
    last = content;
    await pause(clock, pollIntervalMs, signal);
  }
  return 0;
}
