/** `quoin operator`: parses the flags, connects to Kubernetes and runs the operator. */
import { type Program, processOutput, runProgram, stopSignal } from "../cli/index.ts";
import { createClock, createLogger, createRandom } from "../io/index.ts";
import type { Clock, Logger, LogLevel, Random } from "../ports/index.ts";
import { checkInstallation } from "./check.ts";
import { authAdmin, ClientAdmin } from "./etcd/index.ts";
import { Kubeconfig } from "./kubeconfig/index.ts";
import { Operator } from "./operator.ts";
import { type OperatorOptions, operatorFlags, optionsOf } from "./options.ts";
import { KubeApi } from "./runtime/index.ts";

export { checkPeers } from "./peer-check.ts";

/** Resolves to the exit code. A second signal ends the process at once. */
export async function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  return runOperator(argv, env, {
    clock: createClock(),
    random: createRandom(),
    createLogger: (level) => createLogger({ level }),
    stdout: processOutput.text,
    stderr: processOutput.error,
    signal: stopSignal({ again: () => process.exit(1), onHangup: false }),
  });
}

interface OperatorIo {
  readonly clock: Clock;
  readonly random: Random;
  readonly createLogger: (level: LogLevel) => Logger;
  readonly stdout: (text: string) => void;
  readonly stderr: (text: string) => void;
  /** Aborted by SIGTERM and SIGINT. */
  readonly signal: AbortSignal;
}

/** Resolves to the exit code: 0 stopped, 1 lease lost or start failed, 2 bad flags. */
export async function runOperator(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  io: OperatorIo,
): Promise<number> {
  const program: Program = {
    name: "quoin operator",
    short: "Run the Kubernetes operator",
    examples: [
      [
        "Serve one namespace of the current kubeconfig's cluster",
        "quoin operator --watch-namespaces shop --leader-elect=false",
      ],
      ["Check an installation", "quoin operator --check"],
    ],
    flags: operatorFlags,
    commands: [],
    run: (invocation) => operate(optionsOf(invocation), env, io),
    refuse: ({ message }, hint) => {
      io.stderr(`quoin operator: ${message}\n${hint}\n`);
      return 2;
    },
  };
  return await runProgram(program, argv, env, {
    ...processOutput,
    text: io.stdout,
    error: io.stderr,
  });
}

async function operate(
  options: OperatorOptions,
  env: NodeJS.ProcessEnv,
  io: OperatorIo,
): Promise<number> {
  const logger = io.createLogger(options.logLevel);
  try {
    const { kubeconfig: file } = options;
    const kubeconfig = new Kubeconfig({ env, file, signal: io.signal, isKubectlOptional: true });
    const { access } = kubeconfig.connect();
    const api = new KubeApi(access);
    if (options.check) return await checkInstallation(options, { api, ...io });
    logger.info("starting operator", { ...options, server: access.getCurrentCluster()?.server });
    const { clock, random } = io;
    const etcd = new ClientAdmin(clock);
    const operator = new Operator(options, { api, etcd, auth: authAdmin, clock, random, logger });
    const outcome = await operator.run(io.signal);
    logger.info("operator ended", { outcome });
    return outcome === "stopped" ? 0 : 1;
  } catch (error) {
    logger.error("operator failed", { error });
    return 1;
  }
}
