/** Bounds the memory of TLS handshakes that have begun and not ended (src/tls/DESIGN.md#unfinished-handshakes). */
import type { Clock } from "../ports/index.ts";

const MiB = 1 << 20;
/** What OpenSSL and Node keep for a handshake. Parsed certificates take many times their size. */
export const runningBytesOf = (bytesRead: number): number => (80 << 10) + 16 * bytesRead;
/** With this much in running handshakes, a new one waits. */
const runningBytesMax = 32 * MiB;
/** Running handshakes grow when their certificates arrive. Above this, the largest are dropped. */
export const grownBytesMax: number = 56 * MiB;
/** The same for the hellos of those that wait. */
export const waitingBytesMax: number = 16 * MiB;
/** A handshake takes about a millisecond. Hundreds in one turn would leave no time for the connected clients. */
export const beginsPerTurn = 8;
/**
 * Age is counted in ticks, because the loop reads its sockets between two of them.
 * So a client does not grow old while this thread is too busy to read its answer.
 */
const tickMs = 50;
/** Enough for two round trips over a satellite, or for a lost packet. */
const graceTicks = 40;
/** While most handshakes stall, the room must turn over as fast as a thread can begin them. */
export const floodGraceTicks = 3;
/** A flood is assumed when the stalled handshakes took this much more than those that succeeded. */
const floodBytes = 10 * MiB;

export interface Handshake {
  /** All that the client has sent. Node reports no progress of a handshake, so this is polled. */
  readonly bytesRead: () => number;
  begin(): void;
  /** Closes the connection. */
  drop(): void;
}

interface Seat {
  bytes: number;
  readonly sinceTick: number;
}

/** Handshakes in the order of their arrival, and their memory as last measured. */
class Room {
  readonly places = new Map<Handshake, Seat>();
  bytes = 0;
  readonly #bytesOf: (handshake: Handshake) => number;

  constructor(bytesOf: (handshake: Handshake) => number) {
    this.#bytesOf = bytesOf;
  }

  add(handshake: Handshake, sinceTick: number): void {
    const bytes = this.#bytesOf(handshake);
    this.places.set(handshake, { bytes, sinceTick });
    this.bytes += bytes;
  }

  remove(handshake: Handshake): void {
    this.bytes -= this.places.get(handshake)?.bytes ?? 0;
    this.places.delete(handshake);
  }

  measure(): void {
    for (const [handshake, place] of this.places) {
      const bytes = this.#bytesOf(handshake);
      this.bytes += bytes - place.bytes;
      place.bytes = bytes;
    }
  }

  drop(handshake: Handshake): void {
    this.remove(handshake);
    handshake.drop();
  }

  dropLargestAbove(bytesMax: number): void {
    if (this.bytes <= bytesMax) return;
    for (const [handshake] of [...this.places].sort(([, a], [, b]) => b.bytes - a.bytes)) {
      if (this.bytes > bytesMax) this.drop(handshake);
    }
  }
}

export class Handshakes {
  readonly #clock: Pick<Clock, "after" | "soon">;
  readonly #running = new Room((it) => runningBytesOf(it.bytesRead()));
  readonly #waiting = new Room((it) => it.bytesRead());
  #tick = 0;
  #isTicking = false;
  #begunInTurn = 0;
  /** The bytes of slow handshakes that failed, less those that succeeded, since the room was last empty. */
  #stalledBytes = 0;

  constructor(clock: Pick<Clock, "after" | "soon">) {
    this.#clock = clock;
  }

  /** Begins the handshake now or later, or drops it. */
  add(handshake: Handshake): void {
    this.#waiting.add(handshake, this.#tick);
    this.#admit();
    this.#keepTicking();
  }

  /** Call it when the handshake has ended, in whatever way. */
  remove(handshake: Handshake, outcome: "trusted" | "failed"): void {
    const seat = this.#running.places.get(handshake);
    if (seat !== undefined && outcome === "trusted") this.#countStalls(-seat.bytes);
    // A stranger who leaves just before the end of the grace has stalled too.
    else if (seat !== undefined && this.#ageOf(seat) > floodGraceTicks)
      this.#countStalls(seat.bytes);
    this.#waiting.remove(handshake);
    this.#running.remove(handshake);
    this.#admit();
    if (this.#running.places.size === 0) this.#stalledBytes = 0;
  }

  #ageOf({ sinceTick }: Seat): number {
    return this.#tick - sinceTick;
  }

  #countStalls(more: number): void {
    this.#stalledBytes = Math.max(0, Math.min(this.#stalledBytes + more, 2 * floodBytes));
  }

  #admit(): void {
    for (const handshake of this.#waiting.places.keys()) {
      if (this.#begunInTurn === beginsPerTurn || !this.#makeRoom()) return;
      if (this.#begunInTurn++ === 0) this.#clock.soon(() => this.#endTurn());
      this.#waiting.remove(handshake);
      this.#running.add(handshake, this.#tick);
      handshake.begin();
    }
  }

  #endTurn(): void {
    this.#begunInTurn = 0;
    this.#admit();
    this.#keepTicking();
  }

  /** Drops the oldest handshakes, if they have had their time. */
  #makeRoom(): boolean {
    for (const [handshake, seat] of this.#running.places) {
      if (this.#running.bytes < runningBytesMax) return true;
      const grace = this.#stalledBytes < floodBytes ? graceTicks : floodGraceTicks;
      if (this.#ageOf(seat) <= grace) return false;
      this.#countStalls(seat.bytes);
      this.#running.drop(handshake);
    }
    return true;
  }

  #keepTicking(): void {
    if (this.#isTicking || this.#running.places.size === 0) return;
    this.#isTicking = true;
    this.#clock.after(tickMs, () => {
      this.#isTicking = false;
      this.#tick++;
      this.#running.measure();
      this.#running.dropLargestAbove(grownBytesMax);
      this.#waiting.measure();
      this.#waiting.dropLargestAbove(waitingBytesMax);
      this.#admit();
      this.#keepTicking();
    });
  }
}
