/** `kubectl quoin history`, `diff`, `undo`, `du` and `export`. They run on the user's machine, and connect as exec does. */

import {
  CommandError,
  exitCode,
  Flags as OwnFlags,
  parseFlags,
  UsageError,
} from "../../cli/index.ts";
import type { Client } from "../../client/index.ts";
import {
  lookBackCommands,
  printable,
  runLookBackCommand,
  storageFlags,
} from "../../commands/look-back/index.ts";
import { type CommandLine, flagArguments } from "../commands/line.ts";
import { connectionArguments } from "../commands/printed.ts";
import { type CommandContext, Refusal } from "../context.ts";
import { clientThrough, openTunnels } from "../exec.ts";
import { StorageJobs } from "./storage-jobs.ts";

/** Resolves to the exit code. Throws Refusal, UsageError or KubeError. */
export async function undo(line: CommandLine, context: CommandContext): Promise<number> {
  const { stdout, stderr, signal, errorIsTerminal = false } = context;
  const command = lookBackCommands[line.command as keyof typeof lookBackCommands];
  const flags = new OwnFlags([...command.flags, ...storageFlags]);
  const flagNames = command.flags.map(({ name }) => name);
  parseFlags(flagArguments(line.flags, flagNames), flags);
  await using cleanup = new AsyncDisposableStack();
  // A Refusal is thrown only when the command connects, because a snapshot can be read while no member runs.
  const tunnels = await openTunnels(
    line,
    { isForAll: true, hasUser: false },
    cleanup,
    context,
  ).catch((error: unknown) => (error instanceof Refusal ? error : Promise.reject(error)));
  const jobs = cleanup.use(await StorageJobs.find(line, context));
  const connect = (): Client => {
    if (tunnels instanceof Refusal) throw tunnels;
    return clientThrough(tunnels);
  };
  // The output can suggest an undo command, which needs these flags again.
  const repeated = ["secret", "schedule", "identity", "image"];
  const clusterArguments = [line.cluster, `--namespace=${context.namespace}`];
  try {
    return await runLookBackCommand(command, {
      flags,
      signal,
      connect,
      env: process.env,
      isJson: line.flags.output === "json",
      args: line.argument === undefined ? [] : [line.argument],
      out: { text: stdout, error: stderr, errorIsTerminal },
      ask: jobs.ask,
      noArchive: jobs.noArchive,
      undoWords: [
        "kubectl",
        "quoin",
        "undo",
        ...clusterArguments,
        ...connectionArguments(context),
        ...flagArguments(line.flags, repeated),
      ],
    });
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    const message = printable(error.message);
    const isUsageError = error instanceof UsageError || error.code === exitCode.badArgs;
    throw isUsageError ? new UsageError(message) : new Refusal(message);
  }
}
