// Chooses the requests of the load. Each prefix has one way to delete its keys, which lets the
// checker find the cause of a delete that got no response:
//
//   k/    single deletes, and transactions that also put
//   g/N/  deletes of the group's prefix
//   b/    deletes of the whole prefix, which has more than a thousand keys
//   l/    the end of a lease

import type { Dice } from "./dice.ts";
import type { KvRequest, Span, Step } from "./history.ts";
import type { Values } from "./requests.ts";

/** What the clients have learned from earlier responses. */
export interface Knowledge {
  /** The revision at which the history begins. */
  readonly start: number;
  /** The highest revision in any response. */
  revision: number;
  /** The last mod revision that was read for each key. */
  readonly mods: Map<string, number>;
  /** The bytes of large values that may be written before the next compaction. */
  largeBytesLeft: number;
}

const singleKeys = Array.from({ length: 12 }, (_, i) => `k/${i}`);
const groups = ["g/0/", "g/1/", "g/2/"];
const bulkKeys = 1200;
const bulkKeysPerTxn = 100;

export const prefix = (key: string): Span => ({ key, isPrefix: true });
const single = (key: string): Span => ({ key, isPrefix: false });
export const range = (span: Span, limit = 0): Step => ({ kind: "range", ...span, limit });

export class Workload {
  readonly #dice: Dice;
  readonly #values: Values;
  readonly #known: Knowledge;

  constructor(dice: Dice, values: Values, known: Knowledge) {
    this.#dice = dice;
    this.#values = values;
    this.#known = known;
  }

  /** A request, and its name for the report. */
  next(): [string, KvRequest] {
    const dice = this.#dice;
    const [a, b, c] = dice.shuffle(singleKeys) as [string, string, string];
    const group = dice.pick(groups);
    const read = range(this.#span(), dice.pick([0, 0, 3]));
    const roll = dice.between(0, 99);
    if (roll < 22) return ["puts", { steps: [this.#put(a)] }];
    if (roll < 34) return ["puts", { steps: [this.#put(`${group}${dice.between(0, 7)}`)] }];
    if (roll < 37) return ["puts of large values", { steps: [this.#largePut()] }];
    if (roll < 43) return ["deletes", { steps: [{ kind: "delete", ...single(a) }] }];
    if (roll < 45) return ["deletes", { steps: [{ kind: "delete", ...prefix(group) }] }];
    if (roll < 55) {
      const guard = { key: a, mod: this.#known.mods.get(a) ?? 0, otherwise: [range(single(a))] };
      return ["transactions", { guard, steps: [this.#put(a), this.#put(b)] }];
    }
    if (roll < 62) {
      const remove: Step = { kind: "delete", ...single(b) };
      return ["transactions", { steps: [this.#put(a), remove, this.#put(c), read] }];
    }
    if (roll < 65) return ["transactions", { steps: [read, range(prefix(group))] }];
    if (roll < 85) return ["ranges", { steps: [read] }];
    if (roll < 92) return ["serializable ranges", { steps: [read], isSerializable: true }];
    const revision = Math.max(this.#known.start, this.#known.revision - dice.between(0, 150));
    return ["ranges at old revisions", { steps: [read], revision }];
  }

  /** Fills a prefix and deletes it. A member applies such a delete in several turns. */
  *bulk(): Generator<KvRequest> {
    for (let first = 0; first < bulkKeys; first += bulkKeysPerTxn) {
      yield {
        steps: Array.from({ length: bulkKeysPerTxn }, (_, i) => this.#put(`b/${first + i}`)),
      };
    }
    yield { steps: [{ kind: "delete", ...prefix("b/") }] };
  }

  leasedPut(lease: string): KvRequest {
    const key = `l/${this.#dice.between(0, 29)}`;
    return { steps: [{ kind: "put", key, value: this.#values.create(8), lease }] };
  }

  /** A span to watch. */
  watchSpan(): Span {
    return this.#dice.chance(40) ? prefix("") : this.#span();
  }

  #span(): Span {
    const dice = this.#dice;
    if (dice.chance(3)) return single(`large/${dice.between(0, 3)}`);
    if (dice.chance(60)) return single(dice.pick(singleKeys));
    return prefix(dice.pick(["k/", "l/", ...groups]));
  }

  #put(key: string, paddingBytes = this.#dice.between(0, 200)): Step {
    return { kind: "put", key, value: this.#values.create(paddingBytes), lease: "" };
  }

  #largePut(): Step {
    const wanted = this.#dice.pick([4, 16, 70, 70, 130, 700]) << 10;
    const bytes = Math.min(wanted, this.#known.largeBytesLeft);
    this.#known.largeBytesLeft -= bytes;
    return this.#put(`large/${this.#dice.between(0, 3)}`, bytes);
  }
}
