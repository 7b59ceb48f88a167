// Finds and signals pods' processes. They are visible because the nodes are local namespaces.

import { commandLineOf, processIds, procFile } from "../../rigs/machine/proc.ts";
import { until } from "../../rigs/until.ts";
import type { Pod } from "../../src/operator/types/index.ts";

/**
 * The host pid of the pod's process whose command line has these words. The pod's uid must be in
 * its cgroup's name, so no other cluster's process can match.
 */
export function processOf(pod: Pod, words: readonly string[]): number {
  const uid = pod.metadata.uid ?? "";
  const found = processIds().filter((pid) => {
    const line = commandLineOf(pid);
    const mentioned = words.every((word) => line.some((part) => part.endsWith(word)));
    return mentioned && procFile(pid, "cgroup").includes(uid);
  });
  const [pid] = found;
  if (pid === undefined || found.length !== 1) {
    throw new Error(
      `${found.length} processes of pod ${pod.metadata.name} match ${words.join(" ")}`,
    );
  }
  return pid;
}

/** Freezes the process, so that its files can be changed before it is killed. */
export const freeze = (pid: number): void => void process.kill(pid, "SIGSTOP");

/** Sends SIGKILL and waits until the process is dead. */
export async function killProcess(pid: number): Promise<void> {
  try {
    if (!isDead(pid)) process.kill(pid, "SIGKILL");
  } catch {
    // It has ended by itself just now.
  }
  await until(`process ${pid} to die`, () => isDead(pid), 10);
}

function isDead(pid: number): boolean {
  const state = /\) (\S)/.exec(procFile(pid, "stat"))?.[1];
  return state === undefined || state === "Z" || state === "X";
}
