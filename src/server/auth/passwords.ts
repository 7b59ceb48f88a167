/**
 * Hashes and verifies passwords with bcrypt on other threads, leaving a core for the event loop.
 */

import { availableParallelism } from "node:os";
import { hash, verify } from "@node-rs/bcrypt";
import { passwordBytesMax } from "../../lib/secrets/password-limit.ts";
import { threadsFor } from "../../pool/index.ts";
import { EtcdError } from "../../proto/index.ts";

/** What golang.org/x/crypto/bcrypt allows. */
const costMin = 4;
const costMax = 31;
const defaultCost = 10;
/** With more requests waiting, the newest of the user and host with the most gets RequestTooManyRequests. */
const waitingMax = 1000;
/**
 * With more than this many to choose from, the newest goes first. In their order, each would get its turn just
 * before its deadline, and no login would succeed.
 */
const inOrderMax = 4;

/** Users take turns. A host does not get two of a user's turns in a row while another waits. */
export interface Login {
  readonly user: string;
  readonly host: string;
}

const unknown: Login = { user: "", host: "" };

interface WaitingWork {
  readonly wanted: () => boolean;
  readonly login: Login;
  /** With false, the work is skipped. */
  readonly resume: (hasTurn: boolean) => void;
  readonly refuse: (error: EtcdError) => void;
}

const bcryptThreads = (): number =>
  Math.max(1, Math.min(availableParallelism() - 1, threadsFor("bcrypt")));

export class Passwords {
  readonly cost: number;
  readonly #atOnce: number;
  #running = 0;
  #waiting: WaitingWork[] = [];
  /** The users that wait, in the order of their turns, each with the host that had its last one. */
  readonly #users = new Map<string, string | undefined>();

  /** A cost that is out of range is replaced by the default, as in etcd. */
  constructor(options: { readonly cost?: number; readonly atOnce?: number } = {}) {
    const cost = options.cost ?? defaultCost;
    this.cost = cost < costMin || cost > costMax ? defaultCost : cost;
    this.#atOnce = options.atOnce ?? bcryptThreads();
  }

  /** Passwords over 72 bytes are rejected, because bcrypt would ignore the rest. */
  isTooLong(password: string): boolean {
    return Buffer.byteLength(password) > passwordBytesMax;
  }

  /** Errors: RequestTooManyRequests, and Canceled if `wanted` is false when the work would start. */
  async hash(password: string, wanted: () => boolean = () => true): Promise<string> {
    // 2a is the version that Go writes.
    const work = () => hash(password, { cost: this.cost, version: "2a" });
    const hashed = await this.#inTurn(wanted, work);
    if (hashed === undefined) throw new EtcdError("Canceled");
    return hashed;
  }

  /**
   * False for a wrong password or a malformed hash. The work is skipped once `wanted`
   * returns false.
   */
  async verify(
    password: string,
    hashed: Uint8Array,
    wanted: () => boolean,
    login = unknown,
  ): Promise<boolean> {
    const work = () => verify(password, hashed);
    return (await this.#inTurn(wanted, work, login)) === true;
  }

  /** Undefined if the work is no longer wanted. */
  async #inTurn<T>(
    wanted: () => boolean,
    work: () => Promise<T>,
    login = unknown,
  ): Promise<T | undefined> {
    if (this.#running < this.#atOnce) this.#running++;
    else {
      const hasTurn = await new Promise((resume, refuse) =>
        this.#wait({ wanted, login, resume, refuse }),
      );
      if (!hasTurn) return undefined;
    }
    try {
      return wanted() ? await work() : undefined;
    } finally {
      this.#passTurn();
    }
  }

  #wait(work: WaitingWork): void {
    this.#users.set(work.login.user, this.#users.get(work.login.user));
    if (this.#waiting.push(work) <= waitingMax) return;
    const groups = [
      ...Map.groupBy(this.#waiting, ({ login }) => `${login.host} ${login.user}`).values(),
    ];
    const most = Math.max(...groups.map(({ length }) => length));
    const refused = groups.findLast((group) => group.length === most)?.at(-1) as WaitingWork;
    this.#waiting.splice(this.#waiting.lastIndexOf(refused), 1);
    refused.refuse(new EtcdError("RequestTooManyRequests"));
  }

  #passTurn(): void {
    const groups = Map.groupBy(this.#waiting, ({ wanted }) => wanted());
    for (const { resume } of groups.get(false) ?? []) resume(false);
    this.#waiting = groups.get(true) ?? [];
    const next = this.#next();
    if (next === undefined) this.#running--;
    else {
      this.#waiting.splice(this.#waiting.indexOf(next), 1);
      next.resume(true);
    }
  }

  #next(): WaitingWork | undefined {
    for (const [user, lastHost] of this.#users) {
      this.#users.delete(user);
      const own = this.#waiting.filter(({ login }) => login.user === user);
      const elsewhere = own.filter(({ login }) => login.host !== lastHost);
      const chosen = elsewhere.length > 0 ? elsewhere : own;
      const next = chosen.length > inOrderMax ? chosen.at(-1) : chosen[0];
      if (next === undefined) continue;
      if (own.length > 1) this.#users.set(user, next.login.host);
      return next;
    }
    return undefined;
  }
}
