/**
 * Checks for a standby that was promoted while the archived cluster was unreachable. That would be
 * a split brain.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { messageOf } from "../../lib/caught.ts";
import type { ArchivePlace } from "../archive/index.ts";
import type { Successor } from "../archive-types.ts";
import type { Job } from "../job.ts";
import { findPromoted } from "../look-up/promoted.ts";
import type { ArchiveOptions } from "../options.ts";
import { sleepUnlessAborted } from "../wake.ts";
import type { LogReader } from "./log-reader.ts";

/** A check reads a few objects of every cluster in the storage, so it is rare unless there is a cause. */
const pauseMs = { tick: 5000, first: 60_000, whileFound: 600_000, max: 86_400_000 };

export class SuccessorWatch {
  found: Successor | undefined;

  /**
   * Checks at the start, and after a segment has missed its deadline, since a standby may then have
   * been promoted. It repeats the check with growing pauses, because a successor may begin to store
   * only later.
   * Runs until the job's signal aborts, and never rejects.
   */
  async run(
    place: ArchivePlace,
    options: ArchiveOptions,
    reader: LogReader,
    { logger, signal }: Job,
  ): Promise<void> {
    let checkedAt = Number.NEGATIVE_INFINITY;
    let nextMs = pauseMs.first;
    let dueAt = 0;
    for (; !signal.aborted; await sleepUnlessAborted(pauseMs.tick, signal)) {
      const hasMissedDeadline = (reader.writer?.progress.lateAt ?? 0) > checkedAt;
      if (hasMissedDeadline && nextMs > pauseMs.first) {
        dueAt = checkedAt + pauseMs.first;
        nextMs = pauseMs.first;
      }
      // After a handover, a successor is expected. But if the cluster is reopened, both may serve,
      // so check at once then.
      if (reader.isHandedOver) {
        this.found = undefined;
        dueAt = 0;
        nextMs = pauseMs.first;
      }
      if (performance.now() < dueAt || reader.isHandedOver) continue;
      checkedAt = performance.now();
      try {
        const history = reader.isConfirmed ? reader.writer?.history.id : undefined;
        this.found = await findPromoted(place, { ...options, history }, Date.now());
      } catch (error) {
        if (!signal.aborted)
          logger.info("cannot look for a successor", { problem: messageOf(error) });
      }
      dueAt = checkedAt + Math.min(nextMs, this.found ? pauseMs.whileFound : pauseMs.max);
      nextMs = Math.min(8 * nextMs, pauseMs.max);
    }
  }
}
