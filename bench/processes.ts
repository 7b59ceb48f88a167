// The processes that the benchmarks start: their versions, their folders, and their figures from /proc.

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { arch, cpus, tmpdir, totalmem } from "node:os";
import { join } from "node:path";
import { type ParseArgsConfig, parseArgs } from "node:util";
import { root } from "../rigs/checkout.ts";
import type { Program } from "../rigs/members/member.ts";

/** The launcher sets libuv's threads and malloc's options, then becomes the server's process. */
export const shipped: Program = { name: "quoin", command: [join(root, "bin", "quoin"), "server"] };

export const outputOf = (file: string, ...args: string[]): string =>
  execFileSync(file, args, { encoding: "utf8", cwd: root }).trim();

export const machine = (): string =>
  `${cpus().length} cores of ${cpus()[0]?.model.trim()} (${arch()}), ${Math.round(totalmem() / 2 ** 30)} GiB`;

export const etcdVersion = ({ command }: Program): string =>
  `etcd ${/Version: (\S+)/.exec(outputOf(command[0], "--version"))?.[1]}`;

export function quoinVersion(): string {
  const changed = outputOf("git", "status", "--porcelain", "--", "src") === "" ? "" : ", changed";
  return `Quoin ${outputOf("git", "rev-parse", "--short", "HEAD")}${changed} on Node ${process.version}`;
}

/** VmRSS is the resident memory now, VmHWM its highest value. */
export function memoryBytesOf(pid: number, field: "VmRSS" | "VmHWM"): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return 1024 * Number(new RegExp(`^${field}:\\s+(\\d+) kB`, "m").exec(status)?.[1] ?? 0);
}

export function refuse(reason: string): never {
  console.error(`bench: ${reason}`);
  process.exit(2);
}

/** Node's `parseArgs`, which refuses a mistake in one line. */
export function parseFlags<T extends ParseArgsConfig>(config: T): ReturnType<typeof parseArgs<T>> {
  try {
    return parseArgs(config);
  } catch (error) {
    const names = Object.keys(config.options ?? {}).map((name) => `--${name}`);
    return refuse(`${(error as Error).message}. The flags are ${names.join(", ")}`);
  }
}

export const positive = (flag: string, value: string): number =>
  Number(value) > 0 ? Number(value) : refuse(`${flag} must be a number above 0; it is ${value}`);

export function pattern(flag: string, value: string): RegExp {
  try {
    return new RegExp(value);
  } catch {
    return refuse(`${flag} must be a regular expression; it is ${value}`);
  }
}

/** Members are killed and folders removed on "exit", which a signal alone would skip. */
export function exitOnSignals(): void {
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(1));
}

/** The folder is removed with the stack, or when the process exits. */
export function temporaryFolder(stack: AsyncDisposableStack): string {
  const folder = mkdtempSync(join(tmpdir(), "quoin-bench-"));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  process.once("exit", remove);
  stack.defer(() => {
    process.off("exit", remove);
    remove();
  });
  return folder;
}
