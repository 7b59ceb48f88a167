// The entry point of `quoin PROGRAM ARGUMENTS`. Each program is imported on demand, so that etcdctl
// does not load the server.

import { enableCompileCache } from "node:module";
import { basename, dirname, join } from "node:path";
import { quoinVersion } from "../lib/version.ts";
import { keepHangupIgnored } from "./hangup.ts";

/** A program: takes its own arguments (without its name), resolves to the exit code. */
type Main = (argv: string[], env: NodeJS.ProcessEnv) => Promise<number>;

const undoCommand = (name: string) => async (): Promise<Main> => {
  const { main } = await import("../undo/main.ts");
  return (argv, env) => main([name, ...argv], env);
};

const programs: Record<string, () => Promise<Main>> = {
  server: async () => (await import("../assembly/main.ts")).main,
  operator: async () => (await import("../operator/main.ts")).main,
  "check-peers": async () => (await import("../operator/main.ts")).checkPeers,
  ctl: async () => (await import("./etcdctl.ts")).main,
  backup: async () => (await import("../backup/main.ts")).main,
  kubectl: async () => (await import("../plugin/main.ts")).main,
  util: async () => (await import("./etcdutl.ts")).main,
  history: undoCommand("history"),
  diff: undoCommand("diff"),
  undo: undoCommand("undo"),
  du: undoCommand("du"),
  past: undoCommand("past"),
};

/** Names under which the image links to this file; the launchers in bin/ pass the program's name. */
const aliases: Record<string, string> = {
  etcd: "server",
  etcdctl: "ctl",
  etcdutl: "util",
  "kubectl-quoin": "kubectl",
};

const usage = `usage: quoin <program> [arguments]

  server     run one member of a cluster (also: etcd)
  ctl        send requests to a cluster (also: etcdctl)
  util       work on data directories and snapshot files (also: etcdutl)
  history    show the versions of keys
  diff       show which keys differ between two states
  undo       put keys back as they were, while the cluster runs
  du         show which prefixes take the space
  backup     save or restore a backup, as the operator's Jobs do
  past       read a storage for the kubectl plugin, as its Jobs do
  operator   run the Kubernetes operator
  check-peers  dial the peer ports of an etcd, as the Job of an import does
  kubectl    run the kubectl plugin (also: kubectl quoin)
  version    print Quoin's version
`;

function cacheCompiledCode(): void {
  // The cache is beside the program, because other users could put code into a shared /tmp. If the
  // folder cannot be written, Node runs without a cache.
  enableCompileCache(
    join(dirname(dirname(import.meta.dirname)), "node_modules", ".cache", "quoin"),
  );
}

async function run(): Promise<number> {
  const args = process.argv.slice(2);
  const name = aliases[basename(process.argv[1] ?? "")] ?? args.shift();
  if (name === undefined || name === "help" || name === "--help" || name === "-h") {
    process.stdout.write(usage);
    return name === undefined ? 2 : 0;
  }
  if (name === "version" || name === "--version") {
    process.stdout.write(`quoin ${quoinVersion}\n`);
    return 0;
  }
  const load = programs[name];
  if (load === undefined) {
    process.stderr.write(`quoin: no program called "${name}"\n\n${usage}`);
    return 2;
  }
  keepHangupIgnored();
  cacheCompiledCode();
  const main = await load();
  return main(args, process.env);
}

// Exit explicitly, so that an open handle cannot keep the process alive. No output is lost, because
// writes to pipes are synchronous on Linux.
process.exit(await run());
