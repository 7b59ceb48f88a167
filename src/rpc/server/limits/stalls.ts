/** Judges which clients have stopped reading (src/rpc/DESIGN.md#clients-that-stop-reading). */
import type { Clock } from "../../../ports/index.ts";
import type { Line, Place } from "./place.ts";

/** A client makes progress when it has taken a whole answer, or this much. */
export const progressBytes: number = 64 * 1024;
export const stallMs = 3000;
/**
 * A socket reports progress in steps of up to some MiB, so a slow client seems to pause. It gets
 * a multiple of its longest pause so far, up to `slowStallMs`.
 */
const pauseFactor = 4;
export const slowStallMs = 10_000;
/** While others take large answers, a client may only be waiting for their common link. */
export const sharedStallMs = 30_000;
/** A stream is unread after this time, also if its client reads other calls. */
const unreadPieceMs = 60_000;

const tickMs = 500;

export class Stalls {
  readonly #clock: Clock;
  readonly #offered = new Set<Place>();
  /** How late all ticks have been. No client could take anything while this thread stood still. */
  #pausedMs = 0;
  #tickDueMs = Number.POSITIVE_INFINITY;
  /** Until when a client that has made progress in the room's main part counts as reading. */
  #sharedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The client can take the place's answer from now on. */
  add(place: Place): void {
    const line = place.line as Line;
    this.#offered.add(place);
    if (this.#tickDueMs === Number.POSITIVE_INFINITY) this.#awaitTick();
    place.offeredMs = this.#nowMs;
    const before = line.offered[place.part]++;
    if (before > 0 || !counts(place)) return;
    line.takenBytes = 0;
    line.movedMs = place.offeredMs;
  }

  moved(place: Place, bytes: number): void {
    if (!counts(place)) return;
    const line = place.line as Line;
    line.takenBytes += bytes;
    if (line.takenBytes < progressBytes) return;
    this.#progressed(line);
    if (place.part === "main")
      this.#sharedUntilMs = Math.max(this.#sharedUntilMs, line.movedMs + pauseMsMax(line));
  }

  delete(place: Place): void {
    const line = place.line as Line;
    if (counts(place)) this.#progressed(line);
    line.offered[place.part]--;
    this.#offered.delete(place);
  }

  /** Whether the client does not read the stream of an offered piece. */
  isUnread(piece: Place): boolean {
    return this.#isStalled(piece.line as Line) || this.#nowMs - piece.offeredMs >= unreadPieceMs;
  }

  /** The pieces that may be unread. It costs their clients nothing if that is wrong. */
  restingPieces(): Place[] {
    const nowMs = this.#nowMs;
    const rests = ({ line, offeredMs }: Place): boolean =>
      nowMs - (line as Line).movedMs >= stallMs || nowMs - offeredMs >= unreadPieceMs;
    return [...this.#offered].filter((place) => place.isPiece && rests(place));
  }

  /** The offered places of each client that has stopped reading. The largest holder comes first. */
  stalledLines(): { places: Place[]; bytes: number }[] {
    const lines = Map.groupBy(this.#offered, ({ line }) => line as Line);
    return [...lines]
      .filter(([line]) => this.#isStalled(line))
      .map(([, places]) => ({ places, bytes: places.reduce((sum, it) => sum + it.bytes, 0) }))
      .sort((a, b) => b.bytes - a.bytes);
  }

  get #nowMs(): number {
    return Math.min(this.#clock.nowMs(), this.#tickDueMs) - this.#pausedMs;
  }

  #awaitTick(): void {
    this.#tickDueMs = this.#clock.nowMs() + tickMs;
    this.#clock.after(tickMs, () => {
      this.#pausedMs += Math.max(0, this.#clock.nowMs() - this.#tickDueMs);
      this.#tickDueMs = Number.POSITIVE_INFINITY;
      if (this.#offered.size > 0) this.#awaitTick();
    });
  }

  #progressed(line: Line): void {
    const nowMs = this.#nowMs;
    line.longestPauseMs = Math.max(line.longestPauseMs, nowMs - line.movedMs);
    line.takenBytes = 0;
    line.movedMs = nowMs;
  }

  #isStalled(line: Line): boolean {
    const nowMs = this.#nowMs;
    return nowMs - line.movedMs >= (nowMs < this.#sharedUntilMs ? sharedStallMs : pauseMsMax(line));
  }
}

const pauseMsMax = ({ longestPauseMs }: Line): number =>
  Math.max(stallMs, Math.min(slowStallMs, pauseFactor * longestPauseMs));

/** A client cannot keep a large answer unread by taking small ones. */
const counts = ({ part, line }: Place): boolean => part === "main" || line?.offered.main === 0;
