/**
 * Finds the revisions of a running cluster whose log the archive has.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { ArchivedHistory } from "../archive/index.ts";
import type { ArchiveStore } from "../archive/names.ts";
import type { Job } from "../job.ts";
import { readGraph } from "../look-up/target.ts";
import { awaitSegment, waitFor } from "../look-up/waiting.ts";
import { type OwnSearch, ownHistories } from "./own-histories.ts";

/** A replay of this history can begin at the revision `after`, and continue through `through`. */
export interface LoggedSpan {
  readonly history: string;
  readonly after: number;
  readonly through: number;
}

interface SpanSearch extends OwnSearch {
  /** The archiver gets two intervals to store this revision. */
  readonly revision: number;
}

/**
 * Oldest first. Histories from before a restore are left out, because their revisions may have been
 * used again. Rejects with BackupError.
 */
export async function loggedSpans(
  store: ArchiveStore,
  { revision, ...search }: SpanSearch,
  job: Job,
): Promise<LoggedSpan[]> {
  const readLine = async () => ownHistories(await readGraph(store), search).lastLog;
  const line = await readLine();
  const last = line.at(-1);
  const wait = last && waitFor({ targetRevision: revision }, last, job.nowMs());
  const spans = spansOf(line);
  if (!wait || spans.some(({ through }) => through >= revision)) return spans;
  await job.steps.run("wait-for-log", () => awaitSegment(store, last, wait, job));
  return spansOf(await readLine());
}

const spansOf = (line: readonly ArchivedHistory[]): LoggedSpan[] =>
  line
    .flatMap(({ stretches }) => stretches)
    .map(({ history, bases, run }) => {
      const after = bases[0]?.manifest.revision ?? 0;
      return { history, after, through: Math.max(after, run.revision) };
    })
    .sort((a, b) => a.after - b.after);
