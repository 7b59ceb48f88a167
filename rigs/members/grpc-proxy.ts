// Runs the gRPC proxy of etcd or Quoin as a process on loopback.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { freePorts } from "../network/free-ports.ts";

export interface ProxyProcess {
  /** As host:port. */
  readonly address: string;
  readonly pid: number;
  readonly ended: Promise<unknown>;
}

/** `command` starts the server. The proxy may not listen yet, and ends with the stack or with this process. */
export async function startProxy(
  command: readonly string[],
  upstream: string,
  folder: string,
  flags: readonly string[],
  stack: AsyncDisposableStack,
): Promise<ProxyProcess> {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const own = [
    `--endpoints=${upstream}`,
    `--listen-addr=${address}`,
    `--data-dir=${join(folder, "proxy")}`,
  ];
  const words = ["--pdeathsig", "KILL", ...command, "grpc-proxy", "start", ...own, ...flags];
  const child = spawn("setpriv", words, { stdio: "ignore" });
  const ended = once(child, "exit");
  stack.defer(async () => {
    child.kill("SIGKILL");
    await ended;
  });
  return { address, pid: child.pid!, ended };
}
