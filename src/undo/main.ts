// The entry point of `quoin history`, `diff`, `undo`, `du` and `past`.

import {
  badArgs,
  CommandError,
  type FlagSpec,
  type Flags,
  type Invocation,
  type Output,
  processOutput,
  runProgram,
  stopSignal,
  stringFlag,
} from "../cli/index.ts";
import { globalFlags, openClient, prepareConnection } from "../ctl/program/index.ts";
import { goQuote } from "../lib/go-quote.ts";
import type { UndoCommand } from "./commands/command.ts";
import { printable } from "./print/text.ts";
import { runUndoCommand, scratchOf, undoCommands } from "./run.ts";
import { givenDestination, storageFlags } from "./stored/flags.ts";

const connectionFlags = globalFlags.filter(({ name }) => name !== "write-out" && name !== "hex");

const formatFlag: FlagSpec = {
  ...stringFlag("write-out", "output format (table, json)", "table"),
  short: "w",
};

/** Resolves to the exit code. `argv` begins with the command's name. */
export function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  const commands = Object.entries(undoCommands).map(([name, command]) => ({
    name,
    short: command.short,
    load: async () => ({
      use: command.use,
      flags: command.flags,
      takesBytes: true,
      run: (invocation: Invocation) => run(command, invocation),
    }),
  }));
  const flags = [{ ...stringFlag("token-sha256", "hash of the client's token"), required: true }];
  const load = async () => ({ use: "past --token-sha256=HEX", flags, run: serve });
  const program = {
    name: "quoin",
    short: "Shows what changed, and puts keys back",
    flags: [...connectionFlags, formatFlag, ...storageFlags],
    commands: [...commands, { name: "past", short: "Serves a storage", offline: true, load }],
    prepare: (invocation: Invocation) =>
      prepareConnection({ ...invocation, inherited: [...connectionFlags, formatFlag] }),
  };
  const out: Output = { ...processOutput, error: (text) => processOutput.error(printable(text)) };
  return runProgram(program, argv, env, out);
}

async function run(command: UndoCommand, invocation: Invocation): Promise<void> {
  const { flags, args, env } = invocation;
  const format = flags.string("write-out");
  // ETCDCTL_WRITE_OUT may name etcdctl's default.
  if (!["table", "simple", "json"].includes(format)) {
    throw badArgs(`set --write-out to table or json; it is ${goQuote(format)}`);
  }
  // The prompt for a password must come before the signals are caught, or Ctrl-C could not end it.
  using client = openClient(invocation);
  const hasArchive = givenDestination(flags).size > 0 && flags.changed("cluster");
  const code = await runUndoCommand(command, {
    ...{ flags, args, env, out: processOutput, isJson: format === "json" },
    signal: stopSignal(),
    connect: () => client,
    noArchive: hasArchive
      ? undefined
      : "name the archive by --cluster and its storage, such as --s3-bucket or --directory",
    undoWords: ["quoin", "undo", ...repeatedFlags(flags)],
  });
  if (code !== 0) throw new CommandError(code, "", false);
}

async function serve({ flags, env, out }: Invocation): Promise<void> {
  const { LocalStorage } = await import("./stored/storage.ts");
  const { servePast } = await import("./remote/server.ts");
  const signal = stopSignal();
  using scratch = scratchOf(flags, env);
  using storage = new LocalStorage({ flags, env, scratch, signal });
  await servePast({
    ask: (question) => storage.ask(question),
    tokenHash: flags.string("token-sha256"),
    signal,
    log: (line) => out.error(`${line}\n`),
  });
}

/** The flags that lead to the same cluster and storage, without secrets. */
function repeatedFlags(flags: Flags): string[] {
  return [...connectionFlags, ...storageFlags].flatMap(({ name, type }) => {
    if (!flags.changed(name) || name === "password" || name === "auth-jwt-token") return [];
    const value = type === "strings" ? flags.strings(name).join(",") : flags.text(name);
    if (name === "user") return `--user=${flags.string("password") ? value : value.split(":")[0]}`;
    return `--${name}=${value.replace(/\/\/[^/@,]*@/g, "//")}`;
  });
}
