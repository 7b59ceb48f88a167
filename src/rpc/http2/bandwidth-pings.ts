/**
 * Answers grpc-go's pings for its estimate of the bandwidth (internal/transport/bdp_estimator.go).
 * It sends one after any data, unless the last is unanswered. So at light load, each response and each
 * event would cost another read and another write. The ping has no timeout.
 */
import { equalBytes } from "../../lib/bytes.ts";

export const bandwidthPing: Uint8Array = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7);
/** The client's window has at least 64 KiB. It grows only if two thirds of it come between two answers. */
const bytesBetweenAnswers = 32 << 10;

/** `sentBytes` is the total of a connection's DATA frames. */
export class BandwidthPings {
  #isHeld = false;
  #answeredAtBytes = 0;

  /** Returns false if the caller must answer this ping now. */
  hold(payload: Uint8Array, sentBytes: number): boolean {
    if (this.#isHeld || !equalBytes(payload, bandwidthPing)) return false;
    this.#isHeld = true;
    return !this.release(sentBytes);
  }

  /** Returns true if the caller must answer the held ping now. */
  release(sentBytes: number): boolean {
    if (!this.#isHeld || sentBytes - this.#answeredAtBytes < bytesBetweenAnswers) return false;
    this.#isHeld = false;
    this.#answeredAtBytes = sentBytes;
    return true;
  }
}
