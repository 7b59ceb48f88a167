/** The plugin as a program: arguments in, exit code out. */

import { type Program, runProgram, type Subcommand, UsageError } from "../cli/index.ts";
import { quoinVersion } from "../lib/version.ts";
import { KubeError, unknownFields } from "../operator/runtime/index.ts";
import { commandGroups, type PluginCommand } from "./commands/commands.ts";
import { globalFlags } from "./commands/flags.ts";
import { givenFlags, readLine } from "./commands/line.ts";
import { suggestNames } from "./commands/suggest.ts";
import { type PluginIo, withContext } from "./connect.ts";
import { Refusal } from "./context.ts";

/** Resolves to the exit code: 0 done, 1 refused or failed, 2 bad arguments. */
export async function runPlugin(argv: readonly string[], io: PluginIo): Promise<number> {
  const { stdout, stderr, env = {}, errorIsTerminal = false } = io;
  const bytes = (data: Uint8Array): void => stdout(new TextDecoder().decode(data));
  try {
    return await runProgram(programOf(io), argv, env, {
      text: stdout,
      bytes,
      error: stderr,
      errorIsTerminal,
    });
  } catch (error) {
    if (!(error instanceof Refusal || error instanceof KubeError)) throw error;
    stderr(`kubectl quoin: ${failureText(error)}\n`);
    return 1;
  }
}

function failureText(error: Refusal | KubeError): string {
  const unknown = unknownFields(error);
  if (unknown.length === 0) return error.message;
  return `upgrade the operator and its CRDs to ${quoinVersion}: the installed CRDs lack ${unknown.join(", ")}, so the API server has refused the request`;
}

const nameOf = ({ use }: Pick<PluginCommand, "use">): string => use.replace(/ .*/, "");

const programOf = (io: PluginIo): Program => ({
  name: "kubectl quoin",
  short: "Look at, back up, restore and operate Quoin's etcd clusters",
  flags: globalFlags,
  needsCommand: true,
  commands: Object.entries(commandGroups).flatMap(([group, commands]) =>
    commands.map((command) => ({
      name: nameOf(command),
      short: command.short,
      group,
      load: async () => commandOf(command, io),
    })),
  ),
  refuse: ({ message }, hint) => {
    io.stderr(`kubectl quoin: ${message}\n\n${hint}\n`);
    return 2;
  },
});

function commandOf(
  { commands, readsOnly, ...command }: PluginCommand,
  io: PluginIo,
  parent = "",
): Subcommand {
  return {
    ...command,
    ...(commands && { commands: commands.map((it) => commandOf(it, io, `${nameOf(command)} `)) }),
    examples: command.examples.map(([purpose, line]) => [purpose, `kubectl quoin ${line}`]),
    // Keys and the names of files need not be UTF-8.
    takesBytes: true,
    suggest: (typed) =>
      withContext(givenFlags(typed), "complete", io, (context) =>
        suggestNames(command.use, typed.args, context),
      ),
    run: (invocation) => {
      const { run } = command;
      if (run === undefined) {
        throw new UsageError(`name a command, one of ${commands?.map(nameOf).join(", ")}`);
      }
      const line = readLine(command.use, invocation, parent);
      return withContext(line.flags, readsOnly ? "read" : "change", io, (context) =>
        run(line, context),
      );
    },
  };
}
