/**
 * Finds out whom one history's log is encrypted for. Segments' names do not show that.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import {
  type ArchivedHistory,
  type ArchiveStore,
  endOf,
  type FrameHeader,
  framesOf,
  type SealedLog,
  type Segment,
  SegmentDamage,
  writeRejection,
} from "../archive/index.ts";
import type { Keyring } from "../encryption/keyring.ts";
import { isChanged, isFull, isOf } from "../errors.ts";
import { isForAll } from "./recipients.ts";

/** The first call reads no more than this. If more is unknown, the archiver takes a new base instead. */
const startMax = { segments: 300, bytes: 64 << 20 };

const nameOf = ({ encryption }: SealedLog): string => String(encryption?.recipients);

/**
 * Collects for which recipients the stored log was encrypted. It encrypts nothing itself. The
 * upkeep uses the result to take a new base if a present key could not restore the log.
 */
export class LogRecipients {
  /** For each set of recipients, the furthest frame that is known. */
  readonly #logs = new Map<string, SealedLog>();
  /** The keys of the segments after `#from` whose frames have been noted. */
  #known = new Set<string>();
  /**
   * The log after this index is read. Undefined before the first read, and while there is no base.
   */
  #from: number | undefined;

  get logs(): SealedLog[] {
    return [...this.#logs.values()];
  }

  note(log: SealedLog): void {
    const { encryption, index } = log;
    const name = nameOf(log);
    const known = this.#logs.get(name)?.index ?? 0;
    this.#logs.set(name, { ...(encryption && { encryption }), index: Math.max(index, known) });
  }

  /** For a caller that reads all frames of the segment anyway, such as a merge. It saves a second download. */
  readonly noteFrame = ({ key }: Segment, header: FrameHeader): void => {
    this.note({ ...header, index: header.last.index });
    if (header.encryption !== undefined) this.#known.add(key);
  };

  /**
   * Reads what others have stored since the last call. The first call begins at `baseIndex`, the newest base that
   * the present keys seem to restore. Resolves to the last entry of what it has left unread, or to 0.
   */
  async read(
    store: ArchiveStore,
    history: ArchivedHistory,
    baseIndex: number | undefined,
    isOwn: (segment: Segment) => boolean,
  ): Promise<number> {
    const isStart = this.#from === undefined;
    const from = this.#from ?? baseIndex ?? Number.POSITIVE_INFINITY;
    const later = history.segments.filter(({ last }) => last > from);
    const unknown = later.filter((it) => !this.#known.has(it.key) && !isOwn(it));
    let unread = 0;
    let bytes = 0;
    for (const [count, segment] of unknown.reverse().entries()) {
      bytes += segment.sizeBytes;
      const fits = !isStart || (count < startMax.segments && bytes <= startMax.bytes);
      if (!fits || !(await this.#readOne(store, history, segment)))
        unread = Math.max(unread, segment.last);
    }
    this.#known = new Set(later.map(({ key }) => key));
    this.#from = baseIndex;
    return unread;
  }

  /**
   * The notes that should be stored: about log that a present recipient cannot open, and that no
   * stored note covers.
   */
  unstored(keys: Keyring, history: ArchivedHistory, stored: readonly SealedLog[]): SealedLog[] {
    // A note ends with the stored log. Later entries may never be stored, if the data directories
    // are rolled back.
    const start = history.runs[0]?.after ?? 0;
    const end = endOf(history).last;
    return this.logs
      .map((it) => ({ ...it, index: Math.min(it.index, end) }))
      .filter(({ encryption, index }) => index > start && !isForAll(keys)(encryption))
      .filter((it) => !stored.some((by) => nameOf(by) === nameOf(it) && by.index >= it.index));
  }

  async #readOne(
    store: ArchiveStore,
    history: ArchivedHistory,
    segment: Segment,
  ): Promise<boolean> {
    try {
      for await (const { header } of framesOf(store, history, segment))
        this.noteFrame(segment, header);
      return true;
    } catch (error) {
      if (isChanged(error) || isOf(error, ["ArtifactArchived"])) return false;
      if (!(error instanceof SegmentDamage)) throw error;
      // A full storage must not stop the upkeep, whose expiry frees space.
      await writeRejection(store, history.id, segment).catch((failure: unknown) => {
        if (!isFull(failure)) throw failure;
      });
      return false;
    }
  }
}
