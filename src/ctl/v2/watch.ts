/** The v2 commands `watch` and `exec-watch`. */
import type { KeyResult, Keys } from "../../client/v2/index.ts";
import {
  errorWithCode,
  flag,
  succeedOnInterrupt,
  type V2Command,
  type V2Invocation,
  v2ExitCode,
} from "./command.ts";
import { keyArg, withKeys } from "./keys.ts";
import { printResult } from "./print.ts";

/** exec-watch runs its commands side by side. At this many, the next event waits. */
const childrenMax = 64;

const watchFlags = [
  flag("int64", "after-index", "begin with the first change after this index"),
  flag("bool", "recursive r", "watch all keys below <key> too"),
];

function events(invocation: V2Invocation, keys: Keys): AsyncGenerator<KeyResult> {
  const { flags } = invocation;
  succeedOnInterrupt();
  return keys.watch(keyArg(invocation), flags.int64("after-index"), flags.bool("recursive"));
}

export const watch: V2Command = {
  name: "watch",
  short: "Waits for a key to change, and shows the change",
  args: "<key>",
  streams: true,
  flags: [flag("bool", "forever f", "go on until interrupted"), ...watchFlags],
  run: withKeys(async (it, keys) => {
    for await (const event of events(it, keys)) {
      if (event.node.dir) continue;
      if (it.flags.bool("recursive")) it.out.text(`[${event.action}] ${event.node.key}\n`);
      printResult(it, event);
      if (!it.flags.bool("forever")) return;
    }
  }),
};

export const execWatch: V2Command = {
  name: "exec-watch",
  short: "Runs a command for each change, with ETCD_WATCH_{ACTION,KEY,VALUE,MODIFIED_INDEX} set",
  args: "<key> -- <command> [args...]",
  streams: true,
  flags: watchFlags,
  run: withKeys(async (it, keys) => {
    const [, file, ...args] = it.args;
    if (file === undefined) {
      throw errorWithCode(v2ExitCode.badArgs, "key and command to exec required");
    }
    const running = new Set<Promise<unknown>>();
    for await (const event of events(it, keys)) {
      if (event.node.dir) {
        it.out.error(`Ignored dir ${event.node.key} change\n`);
        continue;
      }
      const child: Promise<unknown> = runFor(event, [file, ...args], it).then(() =>
        running.delete(child),
      );
      running.add(child);
      if (running.size >= childrenMax) await Promise.race(running);
    }
  }),
};

/** Ignores the command's exit code. Ends the process if the command cannot be started. */
async function runFor(
  { action, node }: KeyResult,
  command: [string, ...string[]],
  { env, out }: V2Invocation,
): Promise<void> {
  const { runChild } = await import("../child.ts");
  // runChild rejects if the environment cannot hold the value: it has a zero byte, or is too long.
  const end = await runChild(command, {
    ...env,
    ETCD_WATCH_ACTION: action,
    ETCD_WATCH_MODIFIED_INDEX: String(node.modifiedIndex),
    ETCD_WATCH_KEY: node.key ?? "",
    ETCD_WATCH_VALUE: node.value ?? "",
  }).catch((error: Error) => ({ notStarted: true, text: error.message }));
  if (!end.notStarted) return;
  out.error(`${end.text}\n`);
  process.exit(v2ExitCode.error);
}
