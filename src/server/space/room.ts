/** Divides the last part of each budget among those who write (DESIGN.md#dividing-the-room). */
import { assert } from "../../lib/assert.ts";
import { budgetNames, type Space, type SpaceAccount } from "./account.ts";

/** The part of a budget that is divided, and the part of the room that one taker may have. */
const part = 0.2;
const halfLifeMs = 30_000;
const takersMax = 16_384;

/** A tenant with its recent puts, or a user with its leases. Only a tenant's bytes fade. */
export interface Taker extends Space {
  readonly kind: "prefix" | "user";
  readonly name: string;
  isLogged: boolean;
  askedMs: number;
}

export class Room {
  readonly #account: Pick<SpaceAccount, "limits" | "usedBytes">;
  readonly #takers = new Map<string, Taker>();
  /** The sum of the requests that this member has admitted and not answered. */
  readonly #underWay: Space = { quota: 0, memory: 0 };
  #members = 1;
  #sweptMs = 0;

  constructor(account: Pick<SpaceAccount, "limits" | "usedBytes">) {
    this.#account = account;
  }

  /** Without a taker: whether the request stays clear of the part that is divided. */
  fits(cost: Space, taker?: Taker): boolean {
    const members = this.#members;
    return budgetNames.every((budget) => {
      const limit = this.#account.limits[budget];
      const free = limit - this.#account.usedBytes(budget);
      const room = free - (2 * members - 1) * this.#underWay[budget] - members * cost[budget];
      // A budget that is used up is left to its alarm.
      if (room >= part * limit || free <= 0) return true;
      if (taker === undefined) return false;
      if (members * taker[budget] <= part * (room - cost[budget])) return true;
      // `room` only guesses the other members' writes. The guess must not stop a quiet taker.
      const equalShare = (free - this.#underWay[budget]) / this.#takers.size;
      return members * (taker[budget] + cost[budget]) <= part * equalShare;
    });
  }

  countUnderWay(cost: Space, sign: 1 | -1): void {
    this.#underWay.quota += sign * cost.quota;
    this.#underWay.memory += sign * cost.memory;
    assert(this.#underWay.quota >= 0 && this.#underWay.memory >= 0, "a write was answered twice");
  }

  takerOf(kind: Taker["kind"], name: string): Taker {
    const takers = this.#takers;
    let taker = takers.get(kind + name);
    taker ??= { kind, name, quota: 0, memory: 0, isLogged: false, askedMs: 0 };
    taker.askedMs = this.#sweptMs;
    takers.set(kind + name, taker);
    if (takers.size > takersMax) takers.delete(takers.keys().next().value as string);
    return taker;
  }

  sweep(nowMs: number, members: number): void {
    const kept = 0.5 ** ((nowMs - this.#sweptMs) / halfLifeMs);
    this.#sweptMs = nowMs;
    this.#members = Math.max(1, members);
    for (const [key, taker] of this.#takers) {
      if (taker.kind === "prefix") addSpace(taker, taker, kept - 1);
      const isIdle = taker.quota < 1 && nowMs - taker.askedMs > halfLifeMs;
      if (isIdle) this.#takers.delete(key);
    }
  }
}

/** Stops at 0, because bytes that are taken back may have faded. */
export function addSpace(sum: Space | undefined, { quota, memory }: Space, factor: number): void {
  if (sum === undefined) return;
  sum.quota = Math.max(0, sum.quota + factor * quota);
  sum.memory = Math.max(0, sum.memory + factor * memory);
}
