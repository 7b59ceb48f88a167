/**
 * Limits the size of a TLS socket's writes. Node encrypts a write into one buffer, and keeps the
 * largest such buffers until the socket closes (NodeBIO in src/crypto/crypto_bio.cc).
 */
import type { Clock } from "../../ports/index.ts";

/** With its frame headers and encrypted, a write of this size fits Node's smallest buffer of 16 KiB. */
const writeBytesMin = 15_000;
/** What the buffers of all connections share, before a connection has shown that it needs more. */
const sharedBytes = 16 * 1024 * 1024;
/** A connection may write one in this many of the bytes of its busiest second at once. */
const writesOfSecond = 64;

export class TlsWrites {
  readonly #clock: Clock;
  readonly #connections: () => number;
  #earnedBytes = writeBytesMin;
  #recentBytes = 0;
  #sinceMs = 0;

  constructor(clock: Clock, connections: () => number) {
    this.#clock = clock;
    this.#connections = connections;
  }

  get bytesMax(): number {
    return Math.floor(Math.max(this.#earnedBytes, sharedBytes / this.#connections()));
  }

  /** Counts a write that was about as large as it could be. */
  wrote(bytes: number): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#sinceMs >= 1000) {
      this.#sinceMs = nowMs;
      this.#recentBytes = 0;
    }
    this.#recentBytes += bytes;
    this.#earnedBytes = Math.max(this.#earnedBytes, this.#recentBytes / writesOfSecond);
  }
}
