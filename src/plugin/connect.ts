/** Connects a command to Kubernetes, and tells the user where a change goes. */
import { UsageError } from "../cli/index.ts";
import { parsePeriod } from "../lib/text/duration.ts";
import { printable } from "../lib/text/printable.ts";
import { Kubeconfig, KubeconfigError } from "../operator/kubeconfig/index.ts";
import { KubeApi } from "../operator/runtime/index.ts";
import { type Flags, overridingFlags } from "./commands/flags.ts";
import { type CommandContext, Refusal } from "./context.ts";
import { dialThrough } from "./tunnel.ts";

interface PluginConnection extends Pick<CommandContext, "api" | "namespace" | "dial"> {
  /** Names the context for the user. Absent without a kubeconfig. */
  readonly title?: string;
}

export interface PluginIo extends Omit<CommandContext, keyof PluginConnection | "flags"> {
  /** Returns the API client and default namespace. By default they come from the kubeconfig. */
  readonly connect?: (flags: Flags) => PluginConnection;
}

type Purpose = "change" | "read" | "complete";

/**
 * Reads the kubeconfig on first use, so that `version` works without one. A command gets its
 * clients only here, so none can make a change before the user is told where.
 */
export async function withContext<T>(
  flags: Flags,
  purpose: Purpose,
  io: PluginIo,
  work: (context: CommandContext) => Promise<T>,
): Promise<T> {
  const connect = io.connect ?? connector(flags, purpose, io);
  const connections = new Map<string | undefined, PluginConnection>();
  const announced = new Set<string>();
  const reach = (context = flags.context, chosenNamespace = flags.namespace): PluginConnection => {
    const connection = connections.getOrInsertComputed(context, () =>
      connect({ ...flags, ...(context !== undefined && { context }) }),
    );
    const namespace = chosenNamespace || connection.namespace;
    const line = printable(`Using ${connection.title}, namespace ${namespace}.`);
    if (purpose === "change" && connection.title && !announced.has(line)) io.stderr(`${line}\n`);
    announced.add(line);
    return { ...connection, namespace };
  };
  try {
    return await work({
      ...io,
      flags,
      apiOf(context, namespace) {
        const overriding = overridingFlags.find(({ name }) => name in flags);
        if (overriding !== undefined && context !== undefined) {
          throw new UsageError(`remove --${overriding.name}: it would apply to both contexts`);
        }
        // The command's own side is named first.
        reach();
        return reach(context, namespace).api;
      },
      get api() {
        return reach().api;
      },
      get dial() {
        return reach().dial;
      },
      get namespace() {
        return flags.namespace || reach().namespace;
      },
    });
  } finally {
    for (const { api } of connections.values()) api.close();
  }
}

/** The function throws Refusal. */
function connector(
  flags: Flags,
  purpose: Purpose,
  io: PluginIo,
): (flags: Flags) => PluginConnection {
  const { env = {}, signal } = io;
  const isSilent = purpose === "complete";
  const kubeconfig = new Kubeconfig({ env, signal, isSilent, file: flags.kubeconfig });
  const requestTimeoutMs = requestTimeoutOf(flags);
  return (chosen) => {
    try {
      const { access, namespace, title } = kubeconfig.connect(chosen);
      const api = new KubeApi(access, requestTimeoutMs);
      return { api, namespace, title, dial: dialThrough(access) };
    } catch (error) {
      throw error instanceof KubeconfigError ? new Refusal(error.message) : error;
    }
  };
}

/** As in kubectl, a number without a unit means seconds. */
function requestTimeoutOf({ "request-timeout": text }: Flags): number | undefined {
  if (text === undefined) return undefined;
  const ms = /^\d+$/.test(text) ? Number(text) * 1000 : parsePeriod(text);
  if (ms !== undefined && ms >= 0) return ms;
  throw new UsageError(`set --request-timeout to a duration such as 1m; it is "${text}"`);
}
