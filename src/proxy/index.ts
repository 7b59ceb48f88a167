/** `etcd gateway` and `etcd grpc-proxy`. See DESIGN.md. */

import {
  type Command,
  type CommandEntry,
  CommandError,
  exitCode,
  goMessageOf,
  type Invocation,
  processOutput,
  runProgram,
  UsageError,
} from "../cli/index.ts";
import { goQuote } from "../lib/text/go-quote.ts";
import { gatewayFlags, grpcProxyFlags } from "./flags.ts";
import type { Drain, ProxyHost } from "./host.ts";

export type { LimitFlags } from "./host.ts";

type Start = (invocation: Invocation, host: ProxyHost) => Promise<Drain>;

/** `argv` begins with the proxy's name. Resolves to an exit code, unless the proxy starts. */
export function runProxy(argv: string[], env: NodeJS.ProcessEnv, host: ProxyHost): Promise<number> {
  const proxy = (
    name: string,
    short: string,
    load: () => Promise<Start>,
    help: Pick<Command, "flags" | "examples">,
  ): CommandEntry => {
    const run = async (invocation: Invocation): Promise<void> => {
      const start = await load();
      await host.serve(await start(invocation, host).catch(refuse));
    };
    const commands = [{ use: "start", short, checkArgs, run, ...help }];
    return { name, short, load: async (): Promise<Command> => ({ use: name, commands }) };
  };
  const commands = [
    proxy(
      "gateway",
      "Pass TCP connections on to the members of a cluster",
      async () => (await import("./gateway.ts")).startGateway,
      {
        flags: gatewayFlags,
        examples: [
          ["Give local clients one address", "etcd gateway start --endpoints=m1:2379,m2:2379"],
          ["Find the members in DNS", "etcd gateway start --discovery-srv=example.com"],
        ],
      },
    ),
    proxy(
      "grpc-proxy",
      "Pass gRPC calls on to the members of a cluster, and merge equal watches",
      async () => (await import("./grpc-proxy.ts")).startGrpcProxy,
      {
        flags: grpcProxyFlags,
        examples: [
          ["Serve many watchers", "etcd grpc-proxy start --endpoints=m1:2379,m2:2379"],
          ["Keep clients under a prefix", "etcd grpc-proxy start --namespace=shop/"],
        ],
      },
    ),
  ];
  const [name, first = ""] = argv;
  if (first.startsWith("-") && !argv.some((word) => ["start", "--help", "-h"].includes(word))) {
    processOutput.error(
      `Error: the command is missing. Write "etcd ${name} start" and the flags\n`,
    );
    return Promise.resolve(exitCode.error);
  }
  const program = { name: "etcd", short: "Run a proxy", flags: [], commands };
  return runProgram(program, argv, env, processOutput);
}

/** A start fails because of a flag, a file or an address. As in etcd, the exit code is always 1. */
function refuse(error: unknown): never {
  throw error instanceof UsageError ? error : new CommandError(exitCode.error, goMessageOf(error));
}

function checkArgs([word]: readonly string[]): void {
  if (word === undefined) return;
  throw new UsageError(`unexpected argument ${goQuote(word)}. Write each flag as --name=value`);
}
