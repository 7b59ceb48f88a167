// The entry point of `quoin history`, `diff`, `undo`, `du`, `export` and `past`.

import { BackupError } from "../../backup/index.ts";
import {
  badArgs,
  CommandError,
  type Flags,
  type Invocation,
  listingOutput,
  type Output,
  processOutput,
  runProgram,
  stopSignal,
  stringFlag,
} from "../../cli/index.ts";
import {
  connectionFlags,
  formatFlag,
  openClient,
  prepareConnection,
  wantsJson,
  writeOutFlag,
} from "../../ctl/program/index.ts";
import { printable } from "../../lib/text/printable.ts";
import type { LookBackCommand } from "./command.ts";
import { lookBackCommands, runLookBackCommand, scratchOf } from "./run.ts";
import { givenDestination, storageFlags } from "./stored/flags.ts";

/** Resolves to the exit code. `argv` begins with the command's name. */
export function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  const commands = Object.entries(lookBackCommands).map(([name, command]) => ({
    name,
    short: command.short,
    load: async () => ({
      use: command.use,
      flags: [...command.flags, formatFlag],
      examples: command.examples,
      takesBytes: true,
      run: (invocation: Invocation) => run(command, invocation),
    }),
  }));
  const flags = [{ ...stringFlag("token-sha256", "hash of the client's token"), required: true }];
  const load = async () => ({ use: "past --token-sha256=HEX", flags, run: serve });
  const program = {
    name: "quoin",
    short: "Shows what changed, and puts keys back",
    flags: [...storageFlags, ...connectionFlags, writeOutFlag],
    commands: [
      ...commands,
      { name: "past", short: "Serves a storage", offline: true, hidden: true, load },
    ],
    prepare: (invocation: Invocation) =>
      prepareConnection({ ...invocation, inherited: [...connectionFlags, writeOutFlag] }),
  };
  const out: Output = { ...processOutput, error: (text) => processOutput.error(printable(text)) };
  return runProgram(program, argv, env, out);
}

async function run(command: LookBackCommand, invocation: Invocation): Promise<void> {
  const { flags, args, env } = invocation;
  const isJson = wantsJson(flags);
  const hasArchive = namesStorage(invocation);
  // The prompt for a password must come before the signals are caught, or Ctrl-C could not end it.
  using client = openClient(invocation);
  const code = await runLookBackCommand(command, {
    flags,
    args,
    env,
    out: command.isListing ? listingOutput : processOutput,
    isJson,
    signal: stopSignal(),
    connect: () => client,
    noArchive: hasArchive ? undefined : "name the archive's storage by --storage=URL",
    undoWords: ["quoin", "undo", ...repeatedFlags(flags)],
  });
  if (code !== 0) throw new CommandError(code, "", { printsMessage: false });
}

function namesStorage({ flags, env }: Invocation): boolean {
  try {
    return givenDestination(flags, env).size > 0;
  } catch (error) {
    throw error instanceof BackupError ? badArgs(error.message) : error;
  }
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
