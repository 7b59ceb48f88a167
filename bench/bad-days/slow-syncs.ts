// Makes the syncs of any program slow, with slow-syncs.c.

import { execFileSync } from "node:child_process";
import { statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Program } from "../../rigs/members/member.ts";

export class SlowSyncs {
  /** The given program, changed so that its syncs obey `setDelay`. */
  readonly program: Program;
  readonly #delayFile: string;
  readonly #countFile: string;

  /** Keeps its files in `folder`. */
  constructor({ name, command }: Program, folder: string) {
    const launcher = join(folder, "slow-syncs");
    execFileSync("cc", ["-pthread", "-o", launcher, join(import.meta.dirname, "slow-syncs.c")]);
    this.#delayFile = join(folder, "delay");
    this.#countFile = join(folder, "count");
    for (const file of [this.#delayFile, this.#countFile]) writeFileSync(file, "");
    this.program = { name, command: [launcher, this.#delayFile, this.#countFile, ...command] };
  }

  /** Each sync that begins from now on takes so much longer. 0 ends the delays. */
  setDelay(delayMs: number): void {
    truncateSync(this.#delayFile, delayMs);
  }

  /** The number of syncs that were delayed so far. */
  get delayed(): number {
    return statSync(this.#countFile).size;
  }
}
