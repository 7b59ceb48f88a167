// The entry point of etcdctl and its list of commands.

import {
  type Command,
  type CommandEntry,
  completionCommand,
  exitCode,
  optionsCommand,
  type Program,
  processOutput,
  runProgram,
} from "../cli/index.ts";
import type { LoadWork } from "./commands/offline/snapshot-file.ts";
import { globalFlags, prepareConnection, refusedApi } from "./global-flags.ts";

/** Makes the entries of one group of etcdctl's help. */
const groupOf =
  (group: string) =>
  (name: string, short: string, load: () => Promise<Command>): CommandEntry => ({
    name,
    short,
    group,
    load,
  });
const keyValue = groupOf("Key-value commands");
const maintenance = groupOf("Cluster maintenance commands");
const concurrency = groupOf("Concurrency commands");
const authentication = groupOf("Authentication commands");
const utility = groupOf("Utility commands");

/** Marks a command that contacts no server and reads no ETCDCTL_* variables. */
const offline = (entry: CommandEntry): CommandEntry => ({ ...entry, offline: true });

/** Each command's file is loaded on demand, to keep the start fast. */
const commands = (load: LoadWork): readonly CommandEntry[] => [
  keyValue(
    "compaction",
    "Discards the history of keys before a revision",
    async () => (await import("./commands/keys/compaction.ts")).compaction,
  ),
  keyValue(
    "del",
    "Deletes a key or a range of keys [key, range_end)",
    async () => (await import("./commands/keys/del.ts")).del,
  ),
  keyValue(
    "get",
    "Shows a key or a range of keys",
    async () => (await import("./commands/keys/get.ts")).get,
  ),
  keyValue(
    "lease",
    "Manages leases, which delete their keys when they expire",
    async () => (await import("./commands/keys/lease.ts")).lease,
  ),
  keyValue("put", "Writes a key", async () => (await import("./commands/keys/put.ts")).put),
  keyValue(
    "txn",
    "Runs a transaction read from stdin",
    async () => (await import("./commands/keys/txn.ts")).txn,
  ),
  keyValue(
    "watch",
    "Shows changes of keys as they happen",
    async () => (await import("./commands/keys/watch.ts")).watch,
  ),
  maintenance(
    "alarm",
    "Lists and disarms alarms",
    async () => (await import("./commands/cluster/alarm.ts")).alarm,
  ),
  maintenance(
    "defrag",
    "Reclaims a member's unused disk space",
    async () => (await import("./commands/cluster/defrag.ts")).defrag,
  ),
  maintenance(
    "downgrade",
    "Manages a downgrade to an older release",
    async () => (await import("./commands/cluster/downgrade.ts")).downgrade,
  ),
  maintenance(
    "endpoint",
    "Shows the health, status or hash of each endpoint",
    async () => (await import("./commands/cluster/endpoint.ts")).endpoint,
  ),
  maintenance(
    "member",
    "Lists and changes the cluster's members",
    async () => (await import("./commands/cluster/member.ts")).member,
  ),
  maintenance(
    "move-leader",
    "Makes another member the leader",
    async () => (await import("./commands/cluster/move-leader.ts")).moveLeader,
  ),
  maintenance("snapshot", "Saves a snapshot of a member's data", async () =>
    (await import("./commands/cluster/snapshot.ts")).snapshot(load),
  ),
  concurrency(
    "elect",
    "Campaigns in an election, or shows its leader",
    async () => (await import("./commands/keys/elect.ts")).elect,
  ),
  concurrency("lock", "Holds a lock", async () => (await import("./commands/keys/lock.ts")).lock),
  authentication(
    "auth",
    "Enables or disables authentication, or shows its status",
    async () => (await import("./commands/auth/auth.ts")).auth,
  ),
  authentication(
    "role",
    "Manages roles and their permissions",
    async () => (await import("./commands/auth/role.ts")).role,
  ),
  authentication(
    "user",
    "Manages users, their passwords and their roles",
    async () => (await import("./commands/auth/user.ts")).user,
  ),
  utility(
    "check",
    "Measures a cluster's write performance or memory use",
    async () => (await import("./commands/cluster/check.ts")).check,
  ),
  offline(
    utility("completion", "Prints a script that completes command lines in a shell", async () =>
      completionCommand("etcdctl"),
    ),
  ),
  offline(utility("help", "Help about any command", async () => ({ use: "help [command]" }))),
  utility(
    "make-mirror",
    "Copies keys to another cluster, and their changes as they happen",
    async () => (await import("./commands/keys/make-mirror.ts")).makeMirror,
  ),
  offline(
    utility("options", "Lists the flags that every command takes", async () => optionsCommand),
  ),
  offline(
    utility("version", "Prints the version of etcdctl", async () =>
      (await import("./version.ts")).versionCommand("etcdctl"),
    ),
  ),
];

/** etcdctl: `argv` without the program's name; resolves to the exit code. */
export async function runEtcdctl(
  argv: string[],
  env: NodeJS.ProcessEnv,
  load: LoadWork,
): Promise<number> {
  const refused = refusedApi(env);
  if (refused !== undefined) {
    processOutput.error(`Error: ${refused}\n`);
    return exitCode.error;
  }
  const program: Program = {
    name: "etcdctl",
    likeCobra: true,
    short: "A client of etcd and Quoin for the command line",
    flags: globalFlags,
    commands: commands(load),
    optionsCommand: "options",
    prepare: prepareConnection,
  };
  return runProgram(program, argv, env, processOutput);
}
