// Seeded choices.

import { seededRandom } from "../../rigs/random.ts";
import type { Random } from "../../src/ports/index.ts";

export class Dice {
  readonly #random: Random;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  /** A generator whose draws do not affect this one. Each concurrent task gets its own. */
  fork(): Dice {
    return new Dice(this.#random.below(2 ** 48));
  }

  /** An integer in [low, high]. */
  between(low: number, high: number): number {
    return low + this.#random.below(high - low + 1);
  }

  chance(percent: number): boolean {
    return this.#random.below(100) < percent;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)] as T;
  }

  shuffle<T>(items: readonly T[]): T[] {
    const left = [...items];
    return items.flatMap(() => left.splice(this.#random.below(left.length), 1));
  }

  /** Yields every item once in random order, and then starts again. */
  *deck<T>(items: readonly T[]): Generator<T, never> {
    for (;;) yield* this.shuffle(items);
  }
}
