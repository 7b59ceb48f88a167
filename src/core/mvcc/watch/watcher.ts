/** One watcher: what it wants, and how far it has got. */

import { toLatin1 } from "../../../lib/bytes/bytes.ts";
import { type WatchCreateRequest, WatchFilter } from "../types.ts";
import type { CatchUp } from "./catch-up.ts";
import type { Watching } from "./ranges.ts";
import type { Interest } from "./scan.ts";
import type { QueuedRecord, WatchStream } from "./stream.ts";

export class Watcher implements Watching {
  readonly stream: WatchStream;
  readonly id: number;
  readonly start: string;
  readonly end: string | undefined;
  readonly single: boolean;
  readonly startRevision: number;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  /** The first revision not yet queued for it; meaningful while unsynced. */
  nextRevision = 0;
  /** "ended": cancelled by compaction, its id is still taken until the client cancels it. */
  state: "synced" | "unsynced" | "ended" = "unsynced";
  catchUp: CatchUp | undefined;
  /** The stream's `takenBytes` when it became unsynced. */
  behindAt = 0;
  /** Whether its stream was rewound since it was last synced. */
  isRewound = false;
  /** Whether the next progress tick should notify: no events went out since the last. */
  progressDue = true;
  /** The record that may take further events. */
  open: QueuedRecord | undefined;
  /** The revision being queued, and the state that `withdrawRevision` restores. */
  revisionAt = 0;
  eventsBefore = 0;
  bytesBefore = 0;
  revisionBefore = 0;

  constructor(stream: WatchStream, id: number, request: WatchCreateRequest) {
    const { key, rangeEnd } = request;
    this.stream = stream;
    this.id = id;
    this.start = key.length === 0 ? "\0" : toLatin1(key);
    this.single = rangeEnd.length === 0;
    const open = rangeEnd.length === 1 && rangeEnd[0] === 0;
    this.end = this.single ? `${this.start}\0` : open ? undefined : toLatin1(rangeEnd);
    this.startRevision = request.startRevision;
    this.prevKv = request.prevKv;
    this.fragment = request.fragment;
    this.progressNotify = request.progressNotify;
    this.noPut = request.filters.includes(WatchFilter.NoPut);
    this.noDelete = request.filters.includes(WatchFilter.NoDelete);
  }

  wants(tombstone: boolean): boolean {
    return tombstone ? !this.noDelete : !this.noPut;
  }

  /** Whether both get the same events for a revision. */
  isLike(other: Interest): boolean {
    return (
      this.start === other.start &&
      this.end === other.end &&
      this.prevKv === other.prevKv &&
      this.noPut === other.noPut &&
      this.noDelete === other.noDelete
    );
  }
}
