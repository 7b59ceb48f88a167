/** The plugin as a program: arguments in, exit code out. */

import { KubeConfig } from "@kubernetes/client-node";
import type { LocalZone } from "../lib/moment.ts";
import { KubeApi, KubeError } from "../operator/runtime/index.ts";
import type { Clock } from "../ports/index.ts";
import { backup } from "./backups/backup.ts";
import { listBackups } from "./backups/list.ts";
import { restore } from "./backups/restore.ts";
import { type Flags, parseCommandLine, usage } from "./command-line.ts";
import { type Etcdctl, Refusal } from "./context.ts";
import { exec } from "./exec.ts";
import { importCluster } from "./import/import.ts";
import { logs } from "./logs.ts";
import { recover } from "./recover.ts";
import { report } from "./report/report.ts";
import { approve, hibernate, promote, restart } from "./spec-changes.ts";
import { plan } from "./status/plan.ts";
import { status } from "./status/status.ts";
import { users } from "./status/users.ts";
import { type Dial, dialThrough } from "./tunnel.ts";
import { undo } from "./undo/undo.ts";

interface Connection {
  readonly api: KubeApi;
  readonly namespace: string;
  readonly dial?: Dial;
}

interface PluginIo {
  readonly clock: Clock;
  readonly zone?: () => LocalZone;
  readonly stdout: (text: string) => void;
  readonly stderr: (text: string) => void;
  readonly signal: AbortSignal;
  /** Whether stdout is a terminal. */
  readonly isTerminal?: boolean;
  readonly errorIsTerminal?: boolean;
  readonly etcdctl?: Etcdctl;
  readonly confirm?: (question: string) => Promise<boolean>;
  /** Returns the API client and default namespace. By default they come from the kubeconfig. */
  readonly connect?: (flags: Flags) => Connection;
}

const commands = {
  status,
  plan,
  logs,
  exec,
  report,
  users,
  backup,
  "backup list": listBackups,
  restore,
  import: importCluster,
  history: undo,
  diff: undo,
  undo,
  du: undo,
  recover,
  hibernate,
  restart,
  promote,
  approve,
};

/** Resolves to the exit code: 0 done, 1 refused or failed, 2 bad arguments. */
export async function runPlugin(argv: readonly string[], io: PluginIo): Promise<number> {
  try {
    const line = parseCommandLine(argv);
    if (line === "help") {
      io.stdout(usage);
      return 0;
    }
    const { api, namespace, dial } = (io.connect ?? connect)(line.flags);
    try {
      const context = { ...io, api, dial, namespace: line.flags.namespace ?? namespace };
      return await commands[line.command](line, context);
    } finally {
      api.close();
    }
  } catch (error) {
    if (error instanceof TypeError && !isBug(error)) {
      io.stderr(`kubectl quoin: ${error.message}\n\nkubectl quoin --help shows the flags\n`);
      return 2;
    }
    if (error instanceof Refusal || error instanceof KubeError) {
      io.stderr(`kubectl quoin: ${error.message}\n`);
      return 1;
    }
    throw error;
  }
}

/** parseArgs and our own checks throw TypeErrors with a message for the user; V8's are bugs. */
const isBug = (error: TypeError): boolean =>
  /^Cannot (read|set)|is not (a function|iterable)/.test(error.message);

function connect(flags: Flags): Connection {
  const config = new KubeConfig();
  if (flags.kubeconfig === undefined) config.loadFromDefault();
  else config.loadFromFile(flags.kubeconfig);
  if (flags.context !== undefined) {
    if (config.getContextObject(flags.context) === null) {
      throw new Refusal(`the kubeconfig has no context ${flags.context}`);
    }
    config.setCurrentContext(flags.context);
  }
  const context = config.getContextObject(config.getCurrentContext());
  return {
    api: new KubeApi(config),
    namespace: context?.namespace ?? "default",
    dial: dialThrough(config),
  };
}
