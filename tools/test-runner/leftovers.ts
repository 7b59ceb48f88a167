// Ends the processes that tests leave behind. They are known by a variable that they inherit.
// As a program, this file waits for the end of its input, and then does so for its argument.

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import type { Socket } from "node:net";
import { text } from "node:stream/consumers";
import { childrenOf, processIds, procFile } from "../../rigs/machine/proc.ts";

/** Returns a new mark. Its processes are killed when this one ends, also by SIGKILL. */
export function watchLeftovers(): string {
  const mark = `${randomUUID()}/`;
  // Ctrl-C does not reach a detached process.
  const watcher = spawn(process.execPath, [import.meta.filename, mark], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  watcher.unref();
  (watcher.stdin as Socket).unref();
  return mark;
}

/** Kills the processes whose TEST_MARK begins with `mark`, and their descendants. */
export function killMarked(mark: string): void {
  const killed = new Set<number>();
  // A process may start another between the search and its end.
  for (let before = -1; killed.size > before;) {
    before = killed.size;
    for (const pid of processIds()
      .filter((it) => hasMark(it, mark))
      .flatMap(familyOf)) {
      killed.add(pid);
      try {
        process.kill(pid, "SIGKILL");
      } catch {
        // It has ended.
      }
    }
  }
}

const hasMark = (pid: number, mark: string): boolean =>
  `\0${procFile(pid, "environ")}`.includes(`\0TEST_MARK=${mark}`);

/** A process with the mark `spared` cleans up after its parent, and then ends by itself. */
const familyOf = (pid: number): number[] =>
  hasMark(pid, "spared") ? [] : [pid, ...childrenOf(pid).flatMap(familyOf)];

if (import.meta.main) {
  await text(process.stdin);
  killMarked(process.argv[2]!);
}
