// What Linux's /proc says about a process.

import { readdirSync, readFileSync, readlinkSync } from "node:fs";

/** The processes that the main thread of `pid` started. Empty if `pid` has ended. */
export const childrenOf = (pid: number): number[] =>
  procFile(pid, `task/${pid}/children`).split(" ").filter(Boolean).map(Number);

/** Throws unless there is exactly one child, so that a signal cannot go to another process. */
export function onlyChildOf(pid: number | undefined): number {
  const [child, ...others] = pid === undefined ? [] : childrenOf(pid);
  if (child === undefined || others.length > 0)
    throw new Error(`process ${pid} does not have exactly one child`);
  return child;
}

export const commandLineOf = (pid: number): string[] => procFile(pid, "cmdline").split("\0");

export const processIds = (): number[] =>
  readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map(Number);

/** The command lines of all processes that contain `text`. */
export const commandLinesWith = (text: string): string[] =>
  processIds()
    .map((pid) => procFile(pid, "cmdline"))
    .filter((line) => line.includes(text));

/** The state of each thread, such as D for one that waits for a disk, or T for a stopped one. */
export const threadStatesOf = (pid: number): string[] =>
  readdirSync(`/proc/${pid}/task`).flatMap(
    (thread) => /^State:\s+(\w)/m.exec(procFile(pid, `task/${thread}/status`))?.[1] ?? [],
  );

/** Which of these processes has the IPv4 connection from the one port to the other. */
export function callerAmong(
  pids: readonly number[],
  fromPort: number,
  toPort: number,
): number | undefined {
  const [from, to] = [fromPort, toPort].map((port) => port.toString(16).padStart(4, "0"));
  const line = new RegExp(`:${from} \\w{8}:${to}(?: +\\S+){6} +(\\d+)`, "i");
  const socket = `socket:[${line.exec(procFile(process.pid, "net/tcp"))?.[1]}]`;
  return pids.find((pid) =>
    unlessGone(() => readdirSync(`/proc/${pid}/fd`))?.some(
      (descriptor) => unlessGone(() => readlinkSync(`/proc/${pid}/fd/${descriptor}`)) === socket,
    ),
  );
}

function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** A file of /proc/PID. Empty if it cannot be read, as when the process has ended. */
export function procFile(pid: number, name: string): string {
  return unlessGone(() => readFileSync(`/proc/${pid}/${name}`, "utf8")) ?? "";
}
