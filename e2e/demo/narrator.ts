// Prints the demo's steps and commands, and measures each step.

import { type ExecFileOptions, execFile } from "node:child_process";
import type { Printed } from "./recording.ts";

export type Command = readonly [string, ...string[]];

export interface RunOptions extends Pick<ExecFileOptions, "cwd" | "env"> {
  readonly input?: string;
}

/** Longer than the timeout of any command of the demo. */
const commandMs = 10 * 60_000;

const steps: { readonly title: string; readonly seconds: number }[] = [];

/** Everything that the story has printed. */
export const transcript: Printed[] = [];

export function print(text: string): void {
  console.log(text);
  transcript.push({ text, atMs: performance.now() });
}

/** Prints text below the title of its step. */
export function say(text: string): void {
  if (text.trim() !== "") print(text.trimEnd().replace(/^/gm, "    "));
}

/** Runs one step of the story, and prints its time. */
export async function step<T>(title: string, body: () => Promise<T>): Promise<T> {
  print(`\n${steps.length + 1}. ${title}`);
  const started = performance.now();
  const result = await body();
  const seconds = (performance.now() - started) / 1000;
  steps.push({ title, seconds });
  say(`done in ${seconds.toFixed(1)} s`);
  return result;
}

/** The finished steps with their times, one on each line. */
export function summary(): string {
  return steps
    .map(({ title, seconds }) => `${seconds.toFixed(1).padStart(6)} s  ${title}`)
    .join("\n");
}

/** Runs a command and returns its output. Rejects with its error output if it fails. */
export function run(
  [program, ...args]: Command,
  { input, ...options }: RunOptions = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    const settings = { ...options, timeout: commandMs, encoding: "utf8" } as const;
    const child = execFile(program, args, settings, (error, stdout) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${error.message.trim()}\n${stdout}`.trim()));
    });
    // A program that refuses its arguments does not read its input.
    child.stdin?.on("error", () => {});
    child.stdin?.end(input ?? "");
  });
}

/** Prints a command as one would type it. */
export function announce(command: Command): void {
  const quoted = command.map((word) => (/^[\w./:=,@-]+$/.test(word) ? word : `'${word}'`));
  say(`$ ${quoted.join(" ")}`);
}

/** Runs a command, and prints it and its output. */
export async function show(command: Command, options: RunOptions = {}): Promise<string> {
  announce(command);
  const output = await run(command, options);
  say(output);
  return output;
}
