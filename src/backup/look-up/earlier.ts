/**
 * `quoin backup newest --before-lineage`: finds the data that a name had before a cluster started
 * empty.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { choiceOf } from "../choice/sentences.ts";
import {
  endMsOf,
  type Graph,
  headsOf,
  isBackup,
  linesOfFamily,
  revisionOf,
  type StoredState,
} from "../graph/index.ts";
import type { Job } from "../job.ts";
import type { BackupChoice } from "../options.ts";
import { messageField } from "../report.ts";
import type { JobReport } from "../types.ts";
import { say } from "../wording.ts";
import { readGraph, storeOf } from "./target.ts";

/** It needs no private key, and waits for no segment. */
export async function findEarlier(
  choice: BackupChoice,
  lineage: string,
  job: Job,
): Promise<JobReport> {
  const graph = await job.steps.run("find", () => readGraph(storeOf(choice, job)));
  const state = earlierState(graph, lineage);
  const report = { outcome: "Succeeded", seconds: job.steps.seconds() } as const;
  if (state === undefined) return { ...report, message: "This name has no earlier data." };
  const earlier = {
    ...(isBackup(state) ? { key: state.key } : { history: state.id }),
    revision: revisionOf(state),
    time: new Date(endMsOf(state)).toISOString(),
  };
  return {
    ...report,
    ...messageField(say`This name has earlier data: ${choiceOf(state)}.`),
    earlier,
  };
}

/**
 * What a restore would take if the lineage had never stored. Of several unrelated clusters, that
 * with the most writes counts, because a later one may be another empty start.
 */
function earlierState(graph: Graph, lineage: string): StoredState | undefined {
  const since = linesOfFamily(graph.lines, { lineage })[0]?.since ?? Number.POSITIVE_INFINITY;
  const lines = graph.lines.filter((it) => it.since < since);
  const heads = headsOf(graph, { lines, states: new Set(lines.flatMap((it) => it.states)) });
  return heads.map(({ state }) => state).sort((a, b) => revisionOf(b) - revisionOf(a))[0];
}
