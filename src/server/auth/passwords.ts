/**
 * Hashes and verifies passwords with bcrypt on other threads, leaving a core for the event loop.
 */

import { availableParallelism } from "node:os";
import { hash, verify } from "@node-rs/bcrypt";
import { passwordBytesMax } from "../../lib/password-limit.ts";
import { EtcdError } from "../../proto/index.ts";

/** What golang.org/x/crypto/bcrypt allows. */
const costMin = 4;
const costMax = 31;
const defaultCost = 10;
/** With this many requests waiting, further ones get RequestTooManyRequests. */
const waitingMax = 1000;

export class Passwords {
  readonly cost: number;
  readonly #atOnce: number;
  #running = 0;
  readonly #waiting: (() => void)[] = [];

  /** A cost that is out of range is replaced by the default, as in etcd. */
  constructor(options: { readonly cost?: number; readonly atOnce?: number } = {}) {
    const cost = options.cost ?? defaultCost;
    this.cost = cost < costMin || cost > costMax ? defaultCost : cost;
    this.#atOnce = options.atOnce ?? Math.max(1, availableParallelism() - 1);
  }

  /** Passwords over 72 bytes are rejected, because bcrypt would ignore the rest. */
  isTooLong(password: string): boolean {
    return Buffer.byteLength(password) > passwordBytesMax;
  }

  /** Errors: RequestTooManyRequests, and Canceled if `wanted` is false when the work would start. */
  async hash(password: string, wanted: () => boolean = () => true): Promise<string> {
    const hashed = await this.#inTurn(() => {
      if (!wanted()) throw new EtcdError("Canceled");
      return hash(password, this.cost);
    });
    return hashed.replace(/^\$2[by]\$/, "$2a$"); // Go's prefix; equivalent up to 72 bytes.
  }

  /**
   * False for a wrong password or a malformed hash. `wanted` is called just before the work starts,
   * and can skip it by returning false.
   */
  async verify(password: string, hashed: Uint8Array, wanted: () => boolean): Promise<boolean> {
    return await this.#inTurn(
      async () => wanted() && (await verify(password, Buffer.from(hashed)).catch(() => false)),
    );
  }

  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    if (this.#running >= this.#atOnce) {
      if (this.#waiting.length >= waitingMax) throw new EtcdError("RequestTooManyRequests");
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    } else this.#running++;
    try {
      return await work();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }
}
