/** Implements `--wait`: polls an object and prints its progress until it ends. */

import { printable } from "../lib/text/printable.ts";
import { type KubeError, orUndefined, type Resource } from "../operator/runtime/index.ts";
import {
  type KubeObject,
  managedCondition,
  progressShare,
  progressText,
  type WorkProgress,
} from "../operator/types/index.ts";
import { pause } from "../ports/index.ts";
import { flagReminder, kubectlFor, withReminder } from "./commands/printed.ts";
import type { CommandContext } from "./context.ts";
import { durationText, hanging } from "./status/table.ts";

const pollIntervalMs = 1000;
/** How often the status of one step with figures is printed again. A terminal has the bar meanwhile. */
const statusIntervalMs = { plain: 10_000, terminal: 30_000 };
const barWidth = 10;
const clearLine = "\r\x1b[K";

/** Turns each polled state of an object into output. */
export interface ProgressReporter<T extends KubeObject> {
  /** The progress so far, in order. Each line is printed once. */
  readonly lines: (object: T) => readonly string[];
  /** The outcome, or undefined while the work continues. */
  readonly end: (object: T) => { readonly ok: boolean; readonly text: string } | undefined;
}

/** If the object has no status after this long, the operator is probably not running. */
const unobservedWarningMs = 10_000;

/** Resolves to the exit code: 0 for success, 1 for failure or if the wait ended first. */
export async function follow<T extends KubeObject<unknown, { readonly progress?: WorkProgress }>>(
  resource: Resource,
  name: string,
  reporter: ProgressReporter<T>,
  timeoutMs: number,
  context: CommandContext,
): Promise<number> {
  const { api, namespace, clock, signal } = context;
  const startedMs = clock.nowMs();
  using output = new Output(context);
  const checkHint = `To check on it: ${kubectlFor(context)} get ${resource.plural} ${name}`;
  for (;;) {
    const object = await orUndefined(api.get<T>(resource, namespace, name));
    if (object === undefined) {
      output.line(`${resource.kind} ${name} was deleted`);
      return 1;
    }
    const progress = object.status?.progress;
    const lines = reporter.lines(object);
    if (lines.length > 0) output.status([...lines, ...flagReminder(context)], progress);
    if (object.status === undefined && clock.nowMs() - startedMs >= unobservedWarningMs)
      output.line(`the operator has not seen this ${resource.kind} yet; is it running?`);
    const unmanaged = managedCondition(object);
    if (unmanaged !== undefined) output.line(unmanaged.message);
    const end = reporter.end(object);
    if (end !== undefined) {
      output.line(end.ok ? end.text : withReminder(end.text, context));
      return end.ok ? 0 : 1;
    }
    if (signal.aborted || clock.nowMs() - startedMs >= timeoutMs) {
      const why = signal.aborted ? "stopped waiting" : "timed out";
      output.line(`${why}; the operator continues without this command. ${checkHint}`);
      return 1;
    }
    output.bar(progress);
    await pause(clock, pollIntervalMs, signal);
  }
}

/** Whether the same request may succeed later. */
export const isTransient = ({ status }: KubeError): boolean =>
  [0, 409, 429].includes(status) || status >= 500;

/** Prints lines with the elapsed time. On a terminal, it also draws a progress bar below them. */
export class Output implements Disposable {
  readonly #context: CommandContext;
  readonly #write: (text: string) => void;
  readonly #startedMs: number;
  readonly #printed = new Set<string>();
  #hasBar = false;
  #lastStatus: { readonly step: string; readonly atMs: number } | undefined;

  constructor(context: CommandContext) {
    this.#context = context;
    this.#write = context.stream ?? context.stdout;
    this.#startedMs = context.clock.nowMs();
  }

  /** Prints each text once. */
  line(text: string): void {
    if (this.#printed.has(text)) return;
    this.#printed.add(text);
    this.#clearBar();
    const seconds = (this.#context.clock.nowMs() - this.#startedMs) / 1000;
    this.#write(`${`+${durationText(seconds)}`.padEnd(7)} ${hanging(printable(text), 8)}\n`);
  }

  /**
   * Prints the new lines of a status. The operator writes the figures of `progress` into its
   * message, so each poll of a step with figures has a new line. Those are printed at intervals.
   */
  status(lines: readonly string[], progress: WorkProgress | undefined): void {
    const { isTerminal, clock } = this.#context;
    const step = progress && progressShare(progress) !== undefined ? progress.step : undefined;
    const last = this.#lastStatus;
    const intervalMs = statusIntervalMs[isTerminal ? "terminal" : "plain"];
    if (last && last.step === step && clock.nowMs() - last.atMs < intervalMs) return;
    this.#lastStatus = step === undefined ? undefined : { step, atMs: clock.nowMs() };
    for (const text of lines) this.line(text);
  }

  /** Draws nothing without a terminal, or for a step without figures. */
  bar(progress: WorkProgress | undefined): void {
    this.#clearBar();
    const share = progress && progressShare(progress);
    if (!this.#context.isTerminal || progress === undefined || share === undefined) return;
    const filled = "#".repeat(Math.floor(barWidth * share));
    // The terminal cuts the line instead of wrapping it, so that it can be drawn again.
    this.#write(`\x1b[?7l[${filled.padEnd(barWidth, "-")}] ${progressText(progress)}\x1b[?7h`);
    this.#hasBar = true;
  }

  #clearBar(): void {
    if (this.#hasBar) this.#write(clearLine);
    this.#hasBar = false;
  }

  [Symbol.dispose](): void {
    this.#clearBar();
  }
}
