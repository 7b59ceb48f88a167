/**
 * Works out from segments' names which parts of a log are there. Does no I/O.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { Segment, SegmentFacts } from "./names.ts";

/** A part of a log without a hole. */
export interface LogRun extends Pick<SegmentFacts, "after" | "last" | "endMs"> {
  /** The highest known revision. */
  readonly revision: number;
  /** In order of their ends. */
  readonly segments: readonly Segment[];
}

/** The order of keys: by last entry, then by time. */
export const byEnd = (a: Segment, b: Segment): number => (a.key < b.key ? -1 : 1);

/** Oldest first. */
export function runsOf(segments: readonly Segment[]): LogRun[] {
  const groups: Segment[][] = [];
  let last = -1;
  for (const segment of segments.toSorted((a, b) => a.after - b.after)) {
    if (segment.after > last) groups.push([]);
    groups.at(-1)?.push(segment);
    last = Math.max(last, segment.last);
  }
  return groups.map((group) => {
    const most = (field: "last" | "endMs" | "revision"): number =>
      group.reduce((found, it) => Math.max(found, it[field]), 0);
    const after = group[0]?.after ?? 0;
    return {
      after,
      last: most("last"),
      endMs: most("endMs"),
      revision: most("revision"),
      segments: group.sort(byEnd),
    };
  });
}

/** In one log, an entry has one revision, and revisions never fall. `segments` are in order of their ends. */
export function contradictionIn(segments: readonly Segment[]): string | undefined {
  let previous: Segment | undefined;
  for (const segment of segments) {
    if (segment.revision === 0) continue;
    if (previous !== undefined) {
      const isSameEntry = segment.last === previous.last;
      const isConsistent = isSameEntry
        ? segment.revision === previous.revision
        : segment.revision >= previous.revision;
      if (!isConsistent)
        return `${previous.key} and ${segment.key} contradict each other about the revision`;
    }
    previous = segment;
  }
  return undefined;
}
