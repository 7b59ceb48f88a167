/** A call's turn to build a large answer (src/rpc/DESIGN.md#room-for-answers). */
import { type BaseCall, freeAnswerBytes, Place, type SendReceipt } from "../../rpc/index.ts";
import type { AnswerTurn } from "../../server/index.ts";

/** A read of several turns takes a place once it has found this much. */
const longReadBytes = 1024 * 1024;

export abstract class Turn implements AnswerTurn {
  readonly #call: BaseCall;
  readonly #isStream: boolean;
  /** Most answers are too small to need one. */
  #place: Place | undefined = undefined;

  constructor(call: BaseCall, isStream: boolean) {
    this.#call = call;
    this.#isStream = isStream;
  }

  mayGoOn(bytes: number): boolean {
    const { room } = this.#call;
    if (bytes < longReadBytes || room === undefined) return true;
    const isHeld = this.#place?.state === "held" && this.#place.bytes >= longReadBytes;
    return isHeld || this.admits(room.guessBytes);
  }

  admits(bytes: number): boolean {
    if (bytes <= freeAnswerBytes) return true;
    const { room, ended } = this.#call;
    if (room === undefined || ended) return true;
    this.#place ??= new Place(room, this.#call, this.#isStream);
    if (room.tryTake(this.#place, bytes)) return true;
    const requestBytes = this.keep();
    if (!room.mayWait(this.#place, requestBytes)) this.refuse();
    else room.wait(this.#place, bytes, requestBytes, () => this.again());
    return false;
  }

  /** Counts an answer that is about to be sent. Pass the receipt along with it. */
  receipt(bytes: number): SendReceipt | undefined {
    const { room } = this.#call;
    if (bytes <= freeAnswerBytes || room === undefined) {
      this.end();
      return undefined;
    }
    const place = this.#place ?? new Place(room, this.#call, this.#isStream);
    this.#place = undefined;
    room.take(place, bytes);
    return place;
  }

  /** Call it when the call ends without an answer. */
  end(): void {
    this.#place?.done();
  }

  /** The read begins to wait. Returns the bytes of the request that it keeps. */
  protected abstract keep(): number;
  /** It is the read's turn, and it must run from its beginning. */
  protected abstract again(): void;
  /** Too many reads wait. */
  protected abstract refuse(): void;
}
