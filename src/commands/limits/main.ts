// The entry point of `quoin top`, `cap` and `quota`.

import { isatty } from "node:tty";
import {
  type Command,
  type Invocation,
  type Output,
  type Program,
  processOutput,
  runProgram,
  type Subcommand,
  stopSignal,
  UsageError,
} from "../../cli/index.ts";
import {
  connectionFlags,
  formatFlag,
  openClient,
  prepareConnection,
  wantsJson,
  writeOutFlag,
} from "../../ctl/program/index.ts";
import { createClock } from "../../io/index.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import { printable } from "../print/index.ts";
import {
  capCommands,
  capShort,
  explainedFailure,
  type LimitsCommand,
  quotaCommands,
  quotaShort,
  top,
} from "./index.ts";

/** Resolves to the exit code. `argv` begins with the command's name. */
export function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  const flags = [...connectionFlags, writeOutFlag];
  const program: Program = {
    name: "quoin",
    short: "Shows and limits what clients take",
    flags,
    commands: [
      { name: "top", short: top.short, load: async () => commandOf(top, "quoin") },
      { name: "cap", short: capShort, load: async () => groupOf("cap", capCommands) },
      { name: "quota", short: quotaShort, load: async () => groupOf("quota", quotaCommands) },
    ],
    prepare: (invocation) => prepareConnection({ ...invocation, inherited: flags }),
  };
  const out: Output = { ...processOutput, error: (text) => processOutput.error(printable(text)) };
  return runProgram(program, argv, env, out);
}

const groupOf = (name: string, commands: readonly LimitsCommand[]): Command => ({
  use: `${name} COMMAND`,
  commands: commands.map((it) => commandOf(it, `quoin ${name}`)),
  run: () => Promise.reject<void>(new UsageError("name a command, one of set, list, remove")),
});

function commandOf(command: LimitsCommand, parent: string): Subcommand {
  const [name, ...wanted] = command.use.split(" ");
  return {
    ...command,
    flags: [...command.flags, formatFlag],
    examples: command.examples.map(([purpose, words]) => [
      purpose,
      `${parent} ${name} ${words}`.trim(),
    ]),
    checkArgs: (args) => {
      const extra = args[wanted.length];
      if (extra !== undefined)
        throw new UsageError(`remove ${goQuote(extra)}: write ${parent} ${command.use}`);
    },
    run: (invocation) => run(command, invocation),
  };
}

async function run(command: LimitsCommand, invocation: Invocation): Promise<void> {
  const { flags, args, out } = invocation;
  const work = command.parse(flags, args[0] ?? "");
  const isJson = wantsJson(flags);
  // The prompt for a password must come before the signals are caught, or Ctrl-C could not end it.
  using client = openClient(invocation);
  const signal = stopSignal();
  try {
    await work({ client, out, isJson, isTerminal: isatty(1), clock: createClock(), signal });
  } catch (error) {
    throw explainedFailure(error, signal);
  }
}
