import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { Member, toolFolder } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";

/** etcdctl's default timeouts of 2 and 5 s are too short on a busy machine. */
export const patience = ["--dial-timeout=30s", "--command-timeout=60s"];

/** The folder of the real etcd, etcdctl and etcdutl. */
const tools = toolFolder("etcd");

/** Passed to `skip`: false, or why not. */
export const skipWithoutEtcd = tools === undefined && "real etcd needs Go to build";

export function tool(name: "etcdctl" | "etcdutl", args: readonly string[]): string {
  return execFileSync(join(tools as string, name), args, {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
  });
}

export function temporaryFolder(t: { after(f: () => void): void }): string {
  const dir = mkdtempSync(join(tmpdir(), "quoin-storage-"));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

export interface RunningEtcd {
  readonly endpoint: string;
  readonly peerUrl: string;
  ctl(...args: string[]): string;
  stop(): Promise<void>;
}

/** Starts a real etcd (or `program`) as a cluster of one and waits until it answers. */
export async function startEtcd(
  t: { after(f: () => Promise<void>): void },
  dataDir: string,
  options: { flags?: readonly string[]; peerUrl?: string; program?: string } = {},
): Promise<RunningEtcd> {
  const [clientPort, freePort] = (await freePorts(2)) as [number, number];
  const peerUrl = options.peerUrl ?? `http://127.0.0.1:${freePort}`;
  const member = new Member({
    program: { name: "etcd", command: [options.program ?? join(tools as string, "etcd")] },
    name: "m1",
    folder: dirname(dataDir),
    dataDir,
    clientPort,
    peerPort: Number(new URL(peerUrl).port),
    initialCluster: `m1=${peerUrl}`,
    flags: options.flags ?? [],
  });
  const { endpoint } = member;
  const stop = (): Promise<void> => member.stop("SIGTERM", 60_000);
  t.after(stop);
  member.start();
  await member.ready();
  return {
    endpoint,
    peerUrl,
    ctl: (...a) => tool("etcdctl", ["--endpoints", endpoint, ...patience, ...a]),
    stop,
  };
}
