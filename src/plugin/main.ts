/** `quoin kubectl`, also as `kubectl-quoin`: hands the real clock, output and signals to the plugin. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { realpathSync } from "node:fs";
import { constants } from "node:os";
import { createInterface } from "node:readline";
import { isatty } from "node:tty";
import { listingOutput, stopSignal, streamOutput } from "../cli/index.ts";
import { createClock, localZone } from "../io/index.ts";
import { runPlugin } from "./index.ts";

/** Resolves to the exit code. A second signal ends the process at once. */
export async function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  const signal = stopSignal({ again: () => process.exit(130) });
  return runPlugin(argv, {
    clock: createClock(),
    env,
    zone: () => localZone(env),
    stdout: listingOutput.text,
    stream: streamOutput.text,
    stderr: listingOutput.error,
    signal,
    isTerminal: isatty(1),
    errorIsTerminal: isatty(2),
    etcdctl: (args, etcdctlEnv) => etcdctl(args, etcdctlEnv, signal),
    confirm: (question) => confirm(question, signal),
  });
}

async function confirm(question: string, signal: AbortSignal): Promise<boolean> {
  if (!isatty(0) || !isatty(2)) return false;
  listingOutput.error(`${question} [y/N] `);
  using lines = createInterface({ input: process.stdin, signal });
  for await (const answer of lines) return /^y(es)?$/i.test(answer.trim());
  return false;
}

async function etcdctl(
  args: readonly string[],
  etcdctlEnv: Record<string, string>,
  signal: AbortSignal,
): Promise<number> {
  // The user's own ETCDCTL_ variables are meant for another cluster, so they are not passed on.
  const others = Object.entries(process.env).filter(([name]) => !name.startsWith("ETCDCTL_"));
  const env = { ...Object.fromEntries(others), ...etcdctlEnv };
  // The program chooses its role by its name. Through a link named kubectl-quoin, it would start the plugin again.
  const entry = realpathSync(process.argv[1] ?? "");
  const child = spawn(process.execPath, [entry, "ctl", ...args], { stdio: "inherit", env });
  // On Ctrl-C, the terminal signals etcdctl too. A second signal at once would keep it from releasing
  // a lock, so the plugin waits before it sends its own.
  signal.addEventListener("abort", () => setTimeout(() => child.kill(), 2000).unref());
  const [code, name] = (await once(child, "exit")) as [number | null, NodeJS.Signals];
  return code ?? 128 + constants.signals[name];
}
