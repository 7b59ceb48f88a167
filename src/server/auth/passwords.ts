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
/**
 * With more than this many waiting, the newest goes first. In their order, each would get its turn just
 * before its deadline, and no login would succeed.
 */
const inOrderMax = 4;

interface WaitingWork {
  readonly wanted: () => boolean;
  /** With false, the work is skipped. */
  readonly resume: (hasTurn: boolean) => void;
}

export class Passwords {
  readonly cost: number;
  readonly #atOnce: number;
  #running = 0;
  #waiting: WaitingWork[] = [];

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
    const hashed = await this.#inTurn(wanted, () => hash(password, this.cost));
    if (hashed === undefined) throw new EtcdError("Canceled");
    return hashed.replace(/^\$2[by]\$/, "$2a$"); // Go's prefix; equivalent up to 72 bytes.
  }

  /**
   * False for a wrong password or a malformed hash. The work is skipped once `wanted`
   * returns false.
   */
  async verify(password: string, hashed: Uint8Array, wanted: () => boolean): Promise<boolean> {
    const work = () => verify(password, Buffer.from(hashed)).catch(() => false);
    return (await this.#inTurn(wanted, work)) === true;
  }

  /** Undefined if the work is no longer wanted. */
  async #inTurn<T>(wanted: () => boolean, work: () => Promise<T>): Promise<T | undefined> {
    if (this.#running < this.#atOnce) this.#running++;
    else {
      if (this.#waiting.length >= waitingMax) throw new EtcdError("RequestTooManyRequests");
      const hasTurn = await new Promise((resume) => this.#waiting.push({ wanted, resume }));
      if (!hasTurn) return undefined;
    }
    try {
      return wanted() ? await work() : undefined;
    } finally {
      this.#passTurn();
    }
  }

  #passTurn(): void {
    const groups = Map.groupBy(this.#waiting, ({ wanted }) => wanted());
    for (const { resume } of groups.get(false) ?? []) resume(false);
    this.#waiting = groups.get(true) ?? [];
    const next = this.#waiting.length > inOrderMax ? this.#waiting.pop() : this.#waiting.shift();
    if (next === undefined) this.#running--;
    else next.resume(true);
  }
}
