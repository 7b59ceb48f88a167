/**
 * Reads an archive repeatedly, at a cost that does not grow with its age (DESIGN.md#reading-again).
 */

import { readCatalog } from "../catalog/catalog.ts";
import { forgetRecords } from "../catalog/record-cache.ts";
import { type ArchiveContents, contentsOfListing } from "./contents.ts";
import { type ArchiveListing, type ListedLog, listArchive, listInto } from "./listing.ts";
import {
  type ArchivePlace,
  historiesPrefix,
  historyFolder,
  type Segment,
  segmentKeyStart,
} from "./names.ts";
import { runsOf } from "./runs.ts";

/** Only a full read finds a lost segment in the older log, or a record that was damaged in place. */
const fullReadEveryMs = 3_600_000;
/** This much of the known log is listed again. Another archiver may lag, and its segments then sort earlier. */
const overlapMs = 5 * 60_000;

export class KnownArchive {
  readonly #place: ArchivePlace;
  /** Its older segments may have been merged, expired or lost since the last full listing. */
  #listing: ArchiveListing | undefined;
  /** The damage that the last full listing has shown. */
  #damage: ReadonlySet<string> = new Set();
  /** When the next full read is due, by performance.now(). */
  #fullReadAt = Number.NEGATIVE_INFINITY;

  constructor(place: ArchivePlace) {
    this.#place = place;
  }

  /** The time until the hourly full read is due. 0 if it is due now. */
  get fullReadInMs(): number {
    return Math.max(0, this.#fullReadAt - performance.now());
  }

  /** Postpones the hourly full read, so that it does not begin within this time. */
  postpone(ms: number): void {
    this.#fullReadAt = Math.max(this.#fullReadAt, performance.now() + ms);
  }

  /** Makes the next read a full one. Call it after deleting log. */
  forget(): void {
    this.#listing = undefined;
  }

  /** The cached listing of a history's log. A merge plans with it, and updates the parts that it changes. */
  logOf(history: string): ListedLog | undefined {
    return this.#listing?.get(history);
  }

  /** Like `readArchive`. With `listsAll`, it relies on no earlier listing. */
  async read(listsAll = false): Promise<ArchiveContents> {
    const place = this.#place;
    const begunAt = performance.now();
    const isFullRead = this.#listing === undefined || begunAt >= this.#fullReadAt;
    if (isFullRead) forgetRecords(place.destination);
    const backups = await readCatalog(place.destination, place.prefix);
    const recent = isFullRead || listsAll ? undefined : await this.#listRecent();
    const listing = recent ?? (await this.#listAll());
    this.#listing = listing;
    if (isFullRead) this.#fullReadAt = begunAt + fullReadEveryMs;
    return await contentsOfListing(place, listing, backups);
  }

  async #listAll(): Promise<ArchiveListing> {
    // A long log should not be in memory twice.
    this.forget();
    const listing = await listArchive(this.#place);
    this.#damage = new Set(damageIn(listing));
    return listing;
  }

  /**
   * Lists only the recent objects, and joins them to the cached listing. That takes one listing for
   * the records, and one for each history, whose proofs, rejections and notes sort after its log.
   * Undefined if the result has new damage, or lacks the end of a known log. A full listing must
   * then decide.
   */
  async #listRecent(): Promise<ArchiveListing | undefined> {
    const place = this.#place;
    const known = this.#listing;
    if (known === undefined) return undefined;
    const listing: ArchiveListing = new Map();
    await listInto(listing, place, historiesPrefix(place.prefix));
    for (const id of new Set([...known.keys(), ...listing.keys()])) {
      const segments = known.get(id)?.segments ?? [];
      const first = firstRecent(segments);
      const after = first && segmentKeyStart(place.prefix, id, first.last, first.endMs);
      await listInto(listing, place, historyFolder(place.prefix, id), { after });
      if (after === undefined) continue;
      const fresh = listing.get(id);
      // A merge would have left a segment with a later key. So the history has expired, or has lost
      // its end.
      if (fresh === undefined || fresh.segments.length === 0) return undefined;
      fresh.segments = segments.filter(({ key }) => key < after).concat(fresh.segments);
    }
    return damageIn(listing).every((it) => this.#damage.has(it)) ? listing : undefined;
  }
}

/** It goes by the log's own times, so this program's clock does not matter. */
function firstRecent(segments: readonly Segment[]): Segment | undefined {
  const sinceMs = (segments.at(-1)?.endMs ?? 0) - overlapMs;
  return segments[segments.findLastIndex(({ endMs }) => endMs < sinceMs) + 1];
}

/**
 * A name for each hole and each rejection. Neither can be trusted in a partial listing. A new hole
 * may only be a merge that ran during the listing. A new rejection may be about a segment whose
 * size or time has changed since it was listed.
 */
function damageIn(listing: ArchiveListing): string[] {
  return [...listing].flatMap(([id, { segments, rejections }]) => {
    const afterHoles = runsOf(segments).slice(1);
    return [...afterHoles.map(({ after }) => `${id} ${after}`), ...rejections];
  });
}
