// What Linux's /proc says about a process.

import { readFileSync } from "node:fs";

/** The processes that the main thread of `pid` started. Empty if `pid` has ended. */
export const childrenOf = (pid: number): number[] =>
  read(`/proc/${pid}/task/${pid}/children`).split(" ").filter(Boolean).map(Number);

/** Throws unless there is exactly one child, so that a signal cannot go to another process. */
export function onlyChildOf(pid: number | undefined): number {
  const [child, ...others] = pid === undefined ? [] : childrenOf(pid);
  if (child === undefined || others.length > 0)
    throw new Error(`process ${pid} does not have exactly one child`);
  return child;
}

export const commandLineOf = (pid: number): string[] => read(`/proc/${pid}/cmdline`).split("\0");

/** Returns "" if the file cannot be read. */
function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
