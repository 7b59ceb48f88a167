/** Lets reads wait while much is unsent (src/rpc/DESIGN.md#room-for-answers). */
import type { Cancel, Clock, Logger } from "../../../ports/index.ts";

const KiB = 1024;
const MiB = 1024 * KiB;

/** An answer up to this size needs no place. It takes about as much memory as its call, and calls are limited. */
export const freeAnswerBytes: number = 2 * KiB;
/** A smaller answer waits only for the small answers of its own connection. */
export const largeAnswerBytes: number = MiB;
/** What a line may hold, unless that is more than an eighth of the limit. */
const lineBytesMax = 32 * MiB;
/** What a line of small answers may hold while all of them together fill an eighth of the limit. */
const crowdedLineBytes = 256 * KiB;
/** A line is stalled if its client has not taken `progressBytes` in `stallMs`. */
export const progressBytes: number = 64 * KiB;
export const stallMs = 3000;
/**
 * A socket reports progress in steps of up to some MiB, so a slow client seems to pause. It is closed
 * only after a multiple of its longest pause so far, and at the latest after `slowStallMs`.
 */
const pauseFactor = 4;
export const slowStallMs = 10_000;
const tickMs = 250;
/** What a waiting read takes beside its request. */
const overheadBytes = KiB;
/** What each line's waiting reads may take even if the others have used up the limit. */
const ownWaitingBytes = 4 * KiB;

interface RoomOptions {
  readonly clock: Clock;
  readonly logger: Pick<Logger, "warn">;
  /** The limit on all unsent bytes. Large answers get three quarters of it. */
  readonly limitBytes: number;
  /** All bytes that count against that limit now, also those without a place. */
  readonly unsentBytes?: () => number;
  /** The limit on the requests of the reads that wait. */
  readonly waitingBytesMax: number;
}

/** Is told how an answer leaves. Its methods may run inside a method of the call, and after the call has ended. */
export interface SendReceipt {
  /** The client has taken `bytes` more. The first call says that the answer is queued for its socket. */
  sent(bytes: number): void;
  /** Runs once and last, when the answer has been written or dropped. */
  done(): void;
}

/** The call that an answer belongs to. */
interface AskingCall {
  /** The same object for all calls of a connection. */
  readonly peer: { readonly address: string };
  disconnect?(): void;
}

/** The small or the large answers of one connection. */
class Line {
  readonly isLarge: boolean;
  bytes = 0;
  /** Like `bytes`, but no answer counts for more than half a line. So one answer never holds up its connection. */
  load = 0;
  /** Oldest first. */
  readonly waiting = new Set<Place>();
  waitingBytes = 0;
  /** How many answers the client could take now. */
  offered = 0;
  takenBytes = 0;
  movedMs = 0;
  /** How long the line may stand still before its client is closed. */
  patienceMs = stallMs;

  constructor(isLarge: boolean) {
    this.isLarge = isLarge;
  }
}

/** The room for one answer, from before it is built until it has been sent. */
export class Place implements SendReceipt {
  readonly call: AskingCall;
  /** Whether the answer is one message of a stream. */
  readonly isPiece: boolean;
  // Only the room changes these.
  state: "free" | "waiting" | "held" | "offered" = "free";
  line: Line | undefined = undefined;
  bytes = 0;
  waitingBytes = 0;
  onTurn: (() => void) | undefined = undefined;
  readonly #room: Room;

  constructor(room: Room, call: AskingCall, isPiece: boolean) {
    this.#room = room;
    this.call = call;
    this.isPiece = isPiece;
  }

  sent(bytes: number): void {
    this.#room.moved(this, bytes);
  }

  /** Frees the place, in any state. It can then be used again. */
  done(): void {
    this.#room.free(this);
  }
}

export class Room {
  /** What a large read takes while the size of its answer is unknown. A connection builds two such answers at once. */
  readonly guessBytes: number;
  /** The bytes of the places that are held or offered. */
  largeBytes = 0;
  smallBytes = 0;
  waitingBytes = 0;
  /** The part of `largeBytes` that is still being built. */
  #buildingBytes = 0;
  readonly #options: RoomOptions;
  readonly #lineBytes: number;
  readonly #largeBytesMax: number;
  readonly #lines = new WeakMap<object, readonly [small: Line, large: Line]>();
  /** The lines with waiting reads, in the order of their turns. */
  readonly #queue = new Set<Line>();
  /** The offered places that a stall can end: large answers and pieces. */
  readonly #watched = new Set<Place>();
  /** A read waits for other connections. No later large read may pass it. */
  #isFull = false;
  #isScheduled = false;
  #cancelTick: Cancel | undefined;

  constructor(options: RoomOptions) {
    this.#options = options;
    this.#lineBytes = Math.min(lineBytesMax, Math.ceil(options.limitBytes / 8));
    this.#largeBytesMax = (options.limitBytes * 3) / 4;
    this.guessBytes = Math.max(largeAnswerBytes, Math.ceil(this.#lineBytes / 2));
  }

  /**
   * Takes room for an answer of `bytes`, or changes what the place holds to that. Returns false if the
   * answer must wait. The place is then free.
   */
  tryTake(place: Place, bytes: number): boolean {
    const line = this.#lineOf(place, bytes);
    const hadTurn = place.state === "held" && place.line === line;
    const isCovered = hadTurn && (bytes <= place.bytes || !line.isLarge);
    this.free(place);
    // Waiting would not help this answer. Its call refuses it.
    if (bytes > this.#options.limitBytes) return true;
    if (!isCovered) {
      const isNext = hadTurn || (line.waiting.size === 0 && !(line.isLarge && this.#isFull));
      if (!isNext || !this.#fitsLine(line, bytes) || !this.#fitsAll(line, bytes)) return false;
    }
    this.#hold(place, line, bytes);
    return true;
  }

  /** Counts an answer that cannot wait, or that has been built. */
  take(place: Place, bytes: number): void {
    this.free(place);
    this.#hold(place, this.#lineOf(place, bytes), bytes);
  }

  /**
   * Calls `onTurn` in a later turn of the loop, when the place holds `bytes`. Returns false if too many
   * reads wait.
   */
  wait(place: Place, bytes: number, requestBytes: number, onTurn: () => void): boolean {
    this.free(place);
    const line = this.#lineOf(place, bytes);
    const cost = requestBytes + overheadBytes;
    const isOver = this.waitingBytes + cost > this.#options.waitingBytesMax;
    if (isOver && line.waitingBytes + cost > ownWaitingBytes) return false;
    place.state = "waiting";
    place.line = line;
    place.bytes = bytes;
    place.waitingBytes = cost;
    place.onTurn = onTurn;
    line.waiting.add(place);
    line.waitingBytes += cost;
    this.waitingBytes += cost;
    this.#queue.add(line);
    this.#schedule();
    return true;
  }

  /** See `Place.done`. */
  free(place: Place): void {
    const { line, state, bytes } = place;
    if (line === undefined) return;
    place.state = "free";
    place.line = undefined;
    place.onTurn = undefined;
    if (this.#queue.size > 0) this.#schedule();
    if (state === "waiting") {
      line.waiting.delete(place);
      line.waitingBytes -= place.waitingBytes;
      this.waitingBytes -= place.waitingBytes;
      if (line.waiting.size === 0) this.#queue.delete(line);
      return;
    }
    this.#count(line, bytes, -1);
    if (state === "held") {
      if (line.isLarge) this.#buildingBytes -= bytes;
      return;
    }
    line.offered--;
    this.#watched.delete(place);
  }

  /** See `SendReceipt.sent`. */
  moved(place: Place, bytes: number): void {
    const { line } = place;
    if (line === undefined || !(line.isLarge || place.isPiece)) return;
    let isFirst = false;
    if (place.state === "held") {
      place.state = "offered";
      if (line.isLarge) this.#buildingBytes -= place.bytes;
      this.#watched.add(place);
      isFirst = line.offered++ === 0;
    }
    line.takenBytes += bytes;
    if (!isFirst && line.takenBytes < progressBytes) return;
    line.takenBytes = 0;
    const nowMs = this.#options.clock.nowMs();
    const pauseMs = isFirst ? 0 : nowMs - line.movedMs;
    line.patienceMs = Math.max(line.patienceMs, Math.min(slowStallMs, pauseFactor * pauseMs));
    line.movedMs = nowMs;
  }

  #lineOf({ call }: Place, bytes: number): Line {
    let lines = this.#lines.get(call.peer);
    if (lines === undefined) {
      lines = [new Line(false), new Line(true)];
      this.#lines.set(call.peer, lines);
    }
    return lines[bytes < largeAnswerBytes ? 0 : 1];
  }

  /** A connection's answers alone never fill the room, so it is not closed for its own reads. */
  #fitsLine(line: Line, bytes: number): boolean {
    if (line.bytes === 0) return true;
    if (line.load >= this.#lineBytes) return false;
    if (line.isLarge) return line.bytes + bytes <= this.#largeBytesMax;
    return line.bytes < crowdedLineBytes || this.smallBytes < this.#options.limitBytes / 8;
  }

  #fitsAll(line: Line, bytes: number): boolean {
    if (!line.isLarge || this.largeBytes === 0) return true;
    const allBytes = (this.#options.unsentBytes?.() ?? 0) + this.#buildingBytes;
    return Math.max(this.largeBytes, allBytes) + bytes <= this.#largeBytesMax;
  }

  #hold(place: Place, line: Line, bytes: number): void {
    place.state = "held";
    place.line = line;
    place.bytes = bytes;
    if (line.isLarge) this.#buildingBytes += bytes;
    this.#count(line, bytes, 1);
  }

  #count(line: Line, bytes: number, sign: 1 | -1): void {
    line.bytes += sign * bytes;
    line.load += sign * Math.min(bytes, Math.ceil(this.#lineBytes / 2));
    if (line.isLarge) this.largeBytes += sign * bytes;
    else this.smallBytes += sign * bytes;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.clock.soon(() => {
      this.#isScheduled = false;
      this.#giveTurns();
    });
  }

  /** The lines take turns, one read each. */
  #giveTurns(): void {
    const turns: (() => void)[] = [];
    this.#isFull = false;
    for (const line of this.#queue) {
      const place = line.waiting.values().next().value as Place;
      if (!this.#fitsLine(line, place.bytes)) continue;
      this.#isFull ||= !this.#fitsAll(line, place.bytes);
      if (this.#isFull && line.isLarge) continue;
      turns.push(place.onTurn as () => void);
      this.take(place, place.bytes);
      // The loop comes to this line again, after the others.
      if (this.#queue.delete(line)) this.#queue.add(line);
    }
    if (this.#queue.size > 0) {
      const { clock } = this.#options;
      const dueMs = clock.nowMs() + tickMs;
      this.#cancelTick ??= clock.after(tickMs, () => this.#tick(clock.nowMs() - dueMs));
    } else {
      this.#cancelTick?.();
      this.#cancelTick = undefined;
    }
    for (const turn of turns) turn();
  }

  /** Runs while reads wait. It takes back the room of stalled lines. */
  #tick(lateMs: number): void {
    this.#cancelTick = undefined;
    const nowMs = this.#options.clock.nowMs();
    // No client could take anything while this thread stood still.
    for (const line of new Set([...this.#watched].map(({ line }) => line as Line))) {
      line.movedMs = Math.min(nowMs, line.movedMs + lateMs);
    }
    const sinceMs = nowMs - stallMs;
    const stalled = Map.groupBy(
      [...this.#watched].filter(({ line }) => (line as Line).movedMs <= sinceMs),
      ({ line }) => line as Line,
    );
    // A client may read its streams one after another, and each stream limits itself.
    for (const places of stalled.values()) {
      for (const place of places) if (place.isPiece) place.done();
    }
    this.#giveTurns();
    for (const [line, places] of [...stalled].sort(([a], [b]) => b.bytes - a.bytes)) {
      if (!this.#isFull) return;
      const unread = places.filter((place) => place.state === "offered");
      if (unread.length > 0 && nowMs - line.movedMs >= line.patienceMs) this.#close(line, unread);
    }
  }

  #close(line: Line, unread: readonly Place[]): void {
    const fields = { "remote-addr": unread[0]?.call.peer.address, bytes: line.bytes };
    this.#options.logger.warn(
      "reads wait for a client that does not take its answers; closed its connection",
      fields,
    );
    for (const place of unread) {
      place.done();
      place.call.disconnect?.();
    }
    this.#giveTurns();
  }
}
