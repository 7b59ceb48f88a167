/** etcdctl with ETCDCTL_API=2. Its output and exit codes are those of etcdctl 3.5. */

import {
  CommandError,
  exitCode,
  Flags,
  HelpRequested,
  heedSignalsAsFirstProcess,
  processOutput as out,
  streamOutput,
  typedArguments,
} from "../../cli/index.ts";
import { V2ClientError } from "../../client/v2/index.ts";
import { etcdVersion } from "../version.ts";
import { auth, role, user } from "./auth.ts";
import { clusterHealth } from "./cluster-health.ts";
import { failure, flag, type V2Command } from "./command.ts";
import { parseWords } from "./command-line.ts";
import { connectionFlags } from "./connect.ts";
import { help } from "./help.ts";
import { keyCommands } from "./keys.ts";
import { member } from "./member.ts";
import { execWatch, watch } from "./watch.ts";

const backup: V2Command = {
  name: "backup",
  short: "Replaced by the v3 command `snapshot save`",
  flags: [
    ...["data-dir", "wal-dir", "backup-dir", "backup-wal-dir"].map((name) =>
      flag("string", name, "not used"),
    ),
    flag("bool", "with-v3", "not used"),
  ],
  run: async () => {
    throw failure(
      "backup is not supported: run `ETCDCTL_API=3 etcdctl snapshot save FILE`. A snapshot of Quoin holds both v2 and v3 data.",
    );
  },
};

const program: V2Command = {
  name: "etcdctl",
  short: "A client of the v2 API. Unset ETCDCTL_API for the v3 commands.",
  flags: [
    ...connectionFlags,
    flag("string", "output o", "format of the answer: simple, extended or json", "simple"),
    flag("bool", "version v", "print the version"),
  ],
  commands: [backup, clusterHealth, ...keyCommands, watch, execWatch, member, user, role, auth],
};

/** `argv` is without the program's name. Resolves to the exit code. */
export async function runEtcdctlV2(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  heedSignalsAsFirstProcess();
  try {
    const words = typedArguments(argv);
    if (words === undefined) {
      throw failure("an argument is not valid UTF-8, and /proc/self/cmdline cannot be read");
    }
    await dispatch(program, program.name, words, env);
    return exitCode.success;
  } catch (error) {
    const end = error instanceof V2ClientError ? failure(error.message) : error;
    if (!(end instanceof CommandError)) throw end;
    if (end.printsMessage) out.error(`${end.message}\n`);
    return end.code;
  }
}

/** Reads the flags of `command`. Then runs it or, for a group, the subcommand that is named next. */
async function dispatch(
  command: V2Command,
  path: string,
  words: readonly string[],
  env: NodeJS.ProcessEnv,
  programFlags?: Flags,
): Promise<void> {
  const flags = new Flags(command.flags ?? []);
  const globals = programFlags ?? flags;
  let args: string[];
  try {
    args = parseWords(words, flags, command.run === undefined ? "group" : "command");
  } catch (error) {
    if (error instanceof HelpRequested) return out.text(help(path, command));
    if (error instanceof CommandError) {
      out.text(`Incorrect Usage: ${error.message}\n\n${help(path, command)}`);
    }
    throw error;
  }
  if (globals.bool("version")) return out.text(`etcdctl version: ${etcdVersion}\nAPI version: 2\n`);
  if (command.run !== undefined) {
    return command.run({ args, flags, globals, env, out: command.streams ? streamOutput : out });
  }

  const asksForHelp = args[0] === "help" || args[0] === "h";
  const [name, ...rest] = asksForHelp ? args.slice(1) : args;
  if (name === undefined) return out.text(help(path, command));
  const next = command.commands?.find((it) => it.name === name);
  if (next === undefined) {
    throw new CommandError(exitCode.invalidInput, `No help topic for '${name}'`);
  }
  return dispatch(next, `${path} ${name}`, asksForHelp ? ["--help"] : rest, env, globals);
}
