// Which test files share a process. Loading the same modules again is most of a small file's time.

import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { root } from "../../rigs/checkout.ts";
import { longFiles } from "./durations.ts";

/** Their tests compute, and start no server. */
const pureFolders = /^test\/(cli|core|ctl|lib|operator|plugin|proto|top)\//;
/** A hook outside a suite would apply to the other files too. The rest depends on the whole process. */
const needsOwnProcess = /^(before|after|await|mock\.)|\b(process|globalThis)\.|"node:v8"/m;
/** Larger groups would leave a processor idle at the end of the stage. */
const filesMax = 8;

export function groupsOf(files: readonly string[]): string[][] {
  const isPure = (file: string): boolean =>
    pureFolders.test(file) &&
    !longFiles.has(file) &&
    !needsOwnProcess.test(readFileSync(resolve(root, file), "utf8"));
  const groups: string[][] = [];
  for (const alike of Map.groupBy(files, (it) => (isPure(it) ? dirname(it) : it)).values()) {
    while (alike.length > 0) groups.push(alike.splice(0, filesMax));
  }
  return groups;
}
