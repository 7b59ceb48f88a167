/** Remembers who still connects without TLS to a port that serves both. */
import type { Socket } from "node:net";
import { remoteIp } from "../lib/network/remote-address.ts";
import type { Clock } from "../ports/index.ts";

/** A client that connects for each request is still listed between its requests. */
const rememberMs = 300_000;
const addressesMax = 256;

export class PlainClients {
  readonly #clock: Pick<Clock, "nowMs">;
  /** By IP address: its open connections, and when the last one closed. */
  readonly #seen = new Map<string, { open: number; closedMs: number }>();
  #connections = 0;

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  /** The plaintext connections that are open now. */
  get connections(): number {
    return this.#connections;
  }

  add(socket: Pick<Socket, "remoteAddress"> & { once(e: "close", f: () => void): unknown }): void {
    const address = remoteIp(socket) ?? "@";
    const entry = this.#seen.get(address) ?? { open: 0, closedMs: 0 };
    entry.open++;
    this.#connections++;
    if (this.#seen.size >= addressesMax) this.#forgetOld();
    if (this.#seen.size < addressesMax) this.#seen.set(address, entry);
    socket.once("close", () => {
      entry.open--;
      entry.closedMs = this.#clock.nowMs();
      this.#connections--;
    });
  }

  /** Up to 256 addresses that are connected, or were in the last five minutes. Sorted. */
  addresses(): string[] {
    this.#forgetOld();
    return [...this.#seen.keys()].sort();
  }

  #forgetOld(): void {
    const nowMs = this.#clock.nowMs();
    for (const [address, { open, closedMs }] of this.#seen) {
      if (open === 0 && nowMs - closedMs >= rememberMs) this.#seen.delete(address);
    }
  }
}
