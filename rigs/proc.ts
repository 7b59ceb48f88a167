// What Linux's /proc says about a process.

import { readdirSync, readFileSync } from "node:fs";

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

/** A file of /proc/PID. Empty if it cannot be read, as when the process has ended. */
export function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, "utf8");
  } catch {
    return "";
  }
}
