/** The budget for what waits to be sent. Producers wait while it is full (src/rpc/DESIGN.md#room-for-answers). */
import type { Cancel, Clock, Logger } from "../../../ports/index.ts";
import { Line, type Place } from "./place.ts";
import { Stalls } from "./stalls.ts";

const KiB = 1024;
const MiB = 1024 * KiB;

/** An answer up to this size needs no place. It takes about as much memory as its call, and calls are limited. */
export const freeAnswerBytes: number = 2 * KiB;
/** What a connection may hold of the main part, unless that is more than an eighth of the limit. */
const lineBytesMax = 32 * MiB;
/** A connection may hold one in this many of the express part's free bytes. */
const expressShare = 16;
/** A read that has waited keeps its turn if its answer has grown by at most this factor. */
const growthMax = 9 / 8;
/** What a connection's socket keeps for its writes. Together they take at most half of the limit. */
const connectionBytes = 16 * KiB;
const tickMs = 250;
/** What a waiting read takes beside its request. */
const overheadBytes = KiB;
/** What each line's waiting reads may take even if the others have used up the limit. */
const ownWaitingBytes = 4 * KiB;

interface RoomOptions {
  readonly clock: Clock;
  readonly logger: Pick<Logger, "warn">;
  /** The limit on all unsent bytes. The main part is three quarters of it, and the express part an eighth. */
  readonly limitBytes: number;
  /** All bytes that count against that limit now, also those without a place. */
  readonly unsentBytes?: () => number;
  /** The limit on the requests of the reads that wait. */
  readonly waitingBytesMax: number;
}

type Part = "main" | "express";

export class Room {
  /** What a long read takes while the size of its answer is unknown. A connection builds two such answers at once. */
  readonly guessBytes: number;
  /** The bytes of the places that are held or offered. */
  readonly bytes: Record<Part, number> = { main: 0, express: 0 };
  readonly clock: Clock;
  readonly stalls: Stalls;
  waitingBytes = 0;
  /** How many connections the process has. */
  connections = 0;
  /** How many streams have unsent slices of an `Outlet`. */
  busyStreams = 0;
  /** The bytes of the places whose answers are still being built. */
  #buildingBytes = 0;
  readonly #options: RoomOptions;
  readonly #lineBytes: number;
  readonly #lines = new WeakMap<object, Line>();
  /** The lines with waiting places, in the order of their turns. */
  readonly #queue = new Set<Line>();
  /** A place waits for other connections. No later one may pass it in the main part. */
  #isFull = false;
  #isScheduled = false;
  #cancelTick: Cancel | undefined;

  constructor(options: RoomOptions) {
    this.#options = options;
    this.clock = options.clock;
    this.stalls = new Stalls(options.clock);
    this.#lineBytes = Math.min(lineBytesMax, Math.ceil(options.limitBytes / 8));
    this.guessBytes = Math.max(MiB, Math.ceil(this.#lineBytes / 2));
  }

  /**
   * Takes room for an answer of `bytes`, or changes what the place holds to that. Returns false if the
   * answer must wait. The place is then free.
   */
  tryTake(place: Place, bytes: number): boolean {
    const line = this.#lineOf(place);
    const hasTurn = place.state === "held";
    const kept = hasTurn && bytes <= growthMax * place.bytes ? place.part : undefined;
    this.free(place);
    const isNext = hasTurn || (line.waiting.size === 0 && !this.#isFull);
    const part = kept ?? this.#partFor(place, bytes, isNext);
    if (part !== undefined) this.#hold(place, bytes, part);
    // Waiting would not help an answer above the limit. Its call refuses it.
    return part !== undefined || bytes > this.#options.limitBytes;
  }

  /** Counts an answer that cannot wait, or that has been built. */
  take(place: Place, bytes: number): void {
    this.tryTake(place, bytes);
    if (place.state === "free") this.#hold(place, bytes, "main");
  }

  /** Whether a read with such a request may wait, or must be refused. */
  mayWait(place: Place, requestBytes: number): boolean {
    const cost = requestBytes + overheadBytes;
    const isOver = this.waitingBytes + cost > this.#options.waitingBytesMax;
    return !isOver || this.#lineOf(place).waitingBytes + cost <= ownWaitingBytes;
  }

  /** Calls `onTurn` in a later turn of the loop, when the place holds `bytes`. It must be free. */
  wait(place: Place, bytes: number, requestBytes: number, onTurn: () => void): void {
    const line = this.#lineOf(place);
    place.state = "waiting";
    place.bytes = bytes;
    place.waitingBytes = requestBytes + overheadBytes;
    place.onTurn = onTurn;
    line.waiting.add(place);
    line.waitingBytes += place.waitingBytes;
    this.waitingBytes += place.waitingBytes;
    this.#queue.add(line);
    this.#schedule();
  }

  /** See `SendReceipt.sent`. */
  moved(place: Place, bytes: number): void {
    if (place.state === "held") {
      place.state = "offered";
      this.#buildingBytes -= place.bytes;
      this.stalls.add(place);
    }
    if (place.state === "offered") this.stalls.moved(place, bytes);
  }

  /** See `Place.done`. */
  free(place: Place): void {
    const { state, bytes } = place;
    if (state === "free") return;
    const line = this.#lineOf(place);
    place.state = "free";
    place.onTurn = undefined;
    if (this.#queue.size > 0) this.#schedule();
    if (state === "waiting") {
      line.waiting.delete(place);
      line.waitingBytes -= place.waitingBytes;
      this.waitingBytes -= place.waitingBytes;
      if (line.waiting.size === 0) this.#queue.delete(line);
      return;
    }
    if (state === "held") this.#buildingBytes -= bytes;
    else this.stalls.delete(place);
    this.bytes[place.part] -= bytes;
    if (place.part === "main") line.mainBytes -= bytes;
    place.unload();
  }

  #lineOf(place: Place): Line {
    place.line ??= this.#lines.getOrInsertComputed(place.call.peer, () => new Line());
    return place.line;
  }

  /** Where an answer fits now. Only the one that `isNext` may use the main part. */
  #partFor(place: Place, bytes: number, isNext: boolean): Part | undefined {
    const line = this.#lineOf(place);
    const { limitBytes, unsentBytes } = this.#options;
    const { main, express } = this.bytes;
    if (expressShare * (line.load.express + bytes) <= limitBytes / 8 - express) return "express";
    if (!isNext || line.load.main >= this.#lineBytes) return undefined;
    // A client may leave its streams unread until it has this answer.
    const hasOnlyOwnStreams = main === line.mainBytes && line.load.main === 0 && !place.isPiece;
    if (hasOnlyOwnStreams && main + express + bytes <= limitBytes) return "main";
    const usedBytes = Math.max(main, (unsentBytes?.() ?? 0) + this.#buildingBytes - express);
    const keptBytes = Math.min(limitBytes / 2, this.connections * connectionBytes);
    return main === 0 || keptBytes + usedBytes + bytes <= (limitBytes * 3) / 4 ? "main" : undefined;
  }

  #hold(place: Place, bytes: number, part: Part): void {
    place.state = "held";
    place.bytes = bytes;
    place.part = part;
    // No answer counts for more than half of a line, so one long list does not hold up its connection.
    place.load = Math.min(bytes, Math.ceil(this.#lineBytes / 2));
    const line = this.#lineOf(place);
    line.load[part] += place.load;
    if (part === "main") line.mainBytes += bytes;
    this.bytes[part] += bytes;
    this.#buildingBytes += bytes;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.clock.soon(() => {
      this.#isScheduled = false;
      this.#giveTurns();
    });
  }

  /** The lines take turns, one place each. */
  #giveTurns(): void {
    const turns: (() => void)[] = [];
    this.#isFull = false;
    for (const line of this.#queue) {
      const place = line.waiting.values().next().value as Place;
      const part = this.#partFor(place, place.bytes, !this.#isFull);
      // A line waits for its own answers first, so a client is not closed for those.
      if (part === undefined) this.#isFull ||= line.load.main === 0;
      else {
        turns.push(place.onTurn as () => void);
        this.free(place);
        this.#hold(place, place.bytes, part);
        // The loop comes to this line again, after the others.
        if (this.#queue.delete(line)) this.#queue.add(line);
      }
    }
    if (this.#queue.size > 0) this.#cancelTick ??= this.clock.after(tickMs, () => this.#tick());
    else {
      this.#cancelTick?.();
      this.#cancelTick = undefined;
    }
    for (const turn of turns) turn();
  }

  /** Runs while places wait. It takes back the room of clients that have stopped reading. */
  #tick(): void {
    this.#cancelTick = undefined;
    // A client may read its streams one after another, so an unread one must not hold up the others.
    for (const place of this.stalls.restingPieces()) place.unload();
    this.#giveTurns();
    for (const { places, bytes } of this.#isFull ? this.stalls.stalledLines() : []) {
      if (!this.#isFull) return;
      this.#options.logger.warn(
        "reads wait for a client that does not take its answers; closed its connection",
        { "remote-addr": places[0]?.call.peer.address, bytes },
      );
      for (const place of places) {
        place.done();
        place.call.disconnect?.();
      }
      this.#giveTurns();
    }
  }
}
