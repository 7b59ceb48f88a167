// The entry point of `quoin PROGRAM ARGUMENTS`. Each program is imported on demand, so that etcdctl
// does not load the server.

import { enableCompileCache } from "node:module";
import { basename, dirname, join } from "node:path";
import { exitDespiteLookups } from "../assembly/process/exit.ts";
import type { Command, Program } from "../cli/index.ts";
import { oldLibraryText } from "../lib/old-library.ts";
import { quoinVersion } from "../lib/version.ts";
import { keepHangupIgnored } from "./hangup.ts";

/** A program: takes its own arguments (without its name), resolves to the exit code. */
type Main = (argv: string[], env: NodeJS.ProcessEnv) => Promise<number>;

interface Subprogram {
  readonly load: () => Promise<Main>;
  /** Without it, the program is for the operator's Jobs, and the help leaves it out. */
  readonly about?: readonly [group: string, short: string];
}

/** One command of a program that has several. */
const commandIn =
  (load: () => Promise<{ main: Main }>, group: string) =>
  (name: string, short?: string): Subprogram => ({
    load: async () => {
      const { main } = await load();
      // Completion takes the command's name after its own.
      return (argv, env) => main(argv.toSpliced(Number(isCompletion(argv[0])), 0, name), env);
    },
    ...(short && { about: [group, short] }),
  });

const lookBackCommand = commandIn(() => import("../commands/look-back/main.ts"), "Look back");
const limitsCommand = commandIn(
  () => import("../commands/limits/main.ts"),
  "Find and limit noisy clients",
);

const isCompletion = (word = ""): boolean => word.startsWith("__complete");

const programs: Readonly<Record<string, Subprogram>> = {
  server: {
    load: async () => (await import("./etcd.ts")).main,
    about: ["Run", "Run one member of a cluster (also: etcd)"],
  },
  operator: {
    load: async () => (await import("../operator/main.ts")).main,
    about: ["Run", "Run the Kubernetes operator"],
  },
  ctl: {
    load: async () => (await import("./etcdctl.ts")).main,
    about: ["Manage", "Send requests to a cluster (also: etcdctl)"],
  },
  backup: {
    load: async () => (await import("../backup/main.ts")).main,
    about: ["Manage", "Save, archive and restore a cluster's data"],
  },
  util: {
    load: async () => (await import("./etcdutl.ts")).main,
    about: ["Manage", "Work on data directories and snapshot files (also: etcdutl)"],
  },
  kubectl: {
    load: async () => (await import("../plugin/main.ts")).main,
    about: ["Manage", "Manage clusters on Kubernetes (also: kubectl quoin)"],
  },
  history: lookBackCommand("history", "Show the versions of keys"),
  diff: lookBackCommand("diff", "Show which keys differ between two states"),
  undo: lookBackCommand("undo", "Put keys back as they were, while the cluster runs"),
  du: lookBackCommand("du", "Show which prefixes take the space"),
  export: lookBackCommand("export", "Write one prefix as an etcd snapshot"),
  top: limitsCommand("top", "Show the clients that load the cluster most"),
  cap: limitsCommand("cap", "Limit what a user may take from each member"),
  quota: limitsCommand("quota", "Limit the bytes and keys under a prefix"),
  past: lookBackCommand("past"),
  "check-peers": { load: async () => (await import("../operator/main.ts")).checkPeers },
};

/** The programs' file names. The image links them to this file, and bin/ has launchers for them. */
const aliases: ReadonlyMap<string, string> = new Map([
  ["etcd", "server"],
  ["etcdctl", "ctl"],
  ["etcdutl", "util"],
  ["kubectl-quoin", "kubectl"],
]);

const programAt = (path = ""): string | undefined => aliases.get(basename(path));

function cacheCompiledCode(): void {
  // The cache is beside the program, because other users could put code into a shared /tmp. If the
  // folder cannot be written, Node runs without a cache.
  enableCompileCache(
    join(dirname(dirname(import.meta.dirname)), "node_modules", ".cache", "quoin"),
  );
}

/** Help, completion, the version, and a name that is no program's. */
async function runFront(argv: string[]): Promise<number> {
  const { completionCommand, processOutput, runProgram } = await import("../cli/index.ts");
  const version: Command = {
    use: "version",
    run: async ({ out }) => out.text(`quoin ${quoinVersion}\n`),
  };
  const parts = Object.entries(programs).flatMap(([name, { about }]) =>
    about ? { name, group: about[0], short: about[1], load: async () => ({ use: name }) } : [],
  );
  const program: Program = {
    name: "quoin",
    short: "An etcd-compatible store, its tools and its Kubernetes operator",
    flags: [],
    commands: [
      ...parts,
      {
        name: "version",
        group: "Other",
        short: "Print Quoin's version",
        load: async () => version,
      },
      {
        name: "completion",
        group: "Other",
        short: "Print a script that completes command lines in a shell",
        load: async () => completionCommand("quoin"),
      },
    ],
    refuse: ({ message }, hint) => {
      processOutput.error(`quoin: ${message}\n${hint}\n`);
      return 2;
    },
  };
  const words = argv[0] === "--version" ? ["version"] : argv;
  const code = await runProgram(program, words, process.env, processOutput);
  return argv.length === 0 ? 2 : code;
}

/** The program's name and its arguments. `help` and completion go to the program that follows them. */
function routed(argv: string[]): string[] {
  const linked = programAt(process.argv[1]);
  if (linked !== undefined) return [linked, ...argv];
  // etcd's image has no entry point, so a command for it begins with a program's name or path.
  const named = programAt(argv[0]);
  if (named !== undefined) return argv.with(0, named);
  const [first = "", second = "", ...rest] = argv;
  if (!Object.hasOwn(programs, second)) return argv;
  if (first === "help") return [second, ...rest, "--help"];
  // The server has etcd's parser, which completes nothing.
  return isCompletion(first) && rest.length > 0 && second !== "server"
    ? [second, first, ...rest]
    : argv;
}

/** Prints one line and returns the exit code if a library is too old. Throws any other error again. */
function explainOldLibrary(error: unknown): number {
  const text = oldLibraryText(error);
  if (text === undefined) throw error;
  process.stderr.write(`quoin: ${text}\n`);
  return 1;
}

async function run(): Promise<number> {
  const [name = "", ...args] = routed(process.argv.slice(2));
  const load = Object.hasOwn(programs, name) ? programs[name]?.load : undefined;
  if (load === undefined) return await runFront(process.argv.slice(2));
  keepHangupIgnored();
  exitDespiteLookups();
  cacheCompiledCode();
  // Some commands load the storage engine only when they need it.
  return await load()
    .then((main) => main(args, process.env))
    .catch(explainOldLibrary);
}

// Exit explicitly, so that an open handle cannot keep the process alive. No output is lost, because
// writes to pipes are synchronous on Linux.
process.exit(await run());
