// The entry point of etcdutl and its list of commands.

import {
  attempt,
  badArgs,
  type Command,
  type CommandEntry,
  completionCommand,
  type FlagSpec,
  type Program,
  processOutput,
  runProgram,
} from "../cli/index.ts";
import type { DataDirWork } from "./commands/offline/data-dir.ts";
import { type FirstAuth, firstAuth, firstAuthFlags } from "./commands/offline/first-auth.ts";
import type { HashWork } from "./commands/offline/hashkv.ts";
import { type NewMember, newMember, newMemberFlags } from "./commands/offline/new-member.ts";
import type { SnapshotFileWork } from "./commands/offline/snapshot-file.ts";

/**
 * Implemented in src/assembly, because this folder may not import the server. Each method rejects with
 * Error.
 */
export interface UtilWork extends DataDirWork, SnapshotFileWork, HashWork {
  init(options: NewMember, auth: FirstAuth | undefined): Promise<void>;
}

/** Loaded on demand, because it imports the storage engine and the server's boot code. */
type LoadUtilWork = () => Promise<UtilWork>;

const initCommand = (load: LoadUtilWork): Command => ({
  use: "init --data-dir {output dir} [options]",
  flags: [...newMemberFlags, ...firstAuthFlags],
  run: async (invocation) => {
    if (invocation.args.length > 0) throw badArgs("init takes no arguments");
    const auth = firstAuth(invocation);
    const work = await load();
    await attempt(work.init(newMember(invocation), auth));
  },
});

const globalFlags: readonly FlagSpec[] = [
  {
    name: "timeout",
    type: "duration",
    default: "10s",
    usage: "accepted for compatibility; a locked data directory fails at once",
  },
  {
    name: "write-out",
    short: "w",
    type: "string",
    default: "simple",
    usage: "output format (fields, json, protobuf, simple, table)",
    values: ["fields", "json", "protobuf", "simple", "table"],
  },
];

/** `check-conversion`, `force-new`, `init`, `inspect` and `v2-*` exist only in Quoin. */
const commands = (load: LoadUtilWork): readonly CommandEntry[] => [
  {
    name: "check-conversion",
    short: "Tells whether etcd's data directory would convert to Quoin's; changes nothing",
    load: async () => (await import("./commands/offline/data-dir.ts")).checkConversionCommand(load),
  },
  {
    name: "completion",
    short: "Prints a script that completes command lines in a shell",
    load: async () => completionCommand("etcdutl"),
  },
  {
    name: "defrag",
    short: "Reclaims a stopped member's unused disk space",
    load: async () => (await import("./commands/offline/defrag-data-dir.ts")).defragCommand(load),
  },
  {
    name: "force-new",
    short: "Turns a data directory into a new one-member cluster, keeping its whole log",
    load: async () => (await import("./commands/offline/data-dir.ts")).forceNewCommand(load),
  },
  {
    name: "hashkv",
    short: "Prints the hash of a snapshot file's keys and their history",
    load: async () => (await import("./commands/offline/hashkv.ts")).hashKvCommand(load),
  },
  {
    name: "help",
    short: "Help about any command",
    load: async () => ({ use: "help [command]" }),
  },
  {
    name: "init",
    short: "Prepares an empty data directory so that its member starts a new cluster",
    load: async () => initCommand(load),
  },
  {
    name: "inspect",
    short: "Shows a data directory's member and last log entry; changes nothing",
    load: async () => (await import("./commands/offline/data-dir.ts")).inspectCommand(load),
  },
  {
    name: "migrate",
    short: "Checks whether a data directory has a given storage version",
    load: async () => (await import("./commands/offline/migrate.ts")).migrateCommand(load),
  },
  {
    name: "snapshot",
    short: "Inspects and restores snapshot files",
    load: async () => ({
      use: "snapshot <subcommand>",
      commands: (await import("./commands/offline/snapshot-file.ts")).snapshotFileCommands(load),
    }),
  },
  {
    name: "v2-copy",
    short: "Copies the v2 keys of a running cluster to another, with their TTLs",
    load: async () => (await import("./commands/v2-data/v2-copy.ts")).v2Copy,
  },
  {
    name: "v2-to-v3",
    short: "Copies the v2 keys of a running cluster to v3 keys under a prefix",
    load: async () => (await import("./commands/v2-data/v2-to-v3.ts")).v2ToV3,
  },
  {
    name: "version",
    short: "Prints the version of etcdutl",
    load: async () => (await import("./version.ts")).versionCommand("etcdutl"),
  },
];

/** etcdutl: `argv` without the program's name; resolves to the exit code. */
export function runEtcdutl(
  argv: string[],
  env: NodeJS.ProcessEnv,
  load: LoadUtilWork,
): Promise<number> {
  const program: Program = {
    name: "etcdutl",
    likeCobra: true,
    short: "Works on snapshot files and the data directories of stopped members",
    flags: globalFlags,
    commands: commands(load),
  };
  return runProgram(program, argv, env, processOutput);
}
