// Runs seeds and stories from an ordinary thread.

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import type { BackupMutant } from "../../sim/backups/mutants.ts";
import type { BackupOutcome } from "../../sim/backups/search.ts";

export type Outcome = Pick<BackupOutcome, "seed" | "failure" | "hash" | "counts" | "trace">;

export class Model implements AsyncDisposable {
  readonly #worker: Worker;

  constructor(mutant?: BackupMutant) {
    this.#worker = new Worker(new URL("./worker.ts", import.meta.url), { workerData: mutant });
  }

  /** `seed` is a number or the name of a story. One at a time. Rejects if the thread fails. */
  async run(seed: string): Promise<Outcome> {
    this.#worker.postMessage(seed);
    const [outcome] = await once(this.#worker, "message");
    return outcome;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.terminate();
  }
}

export const report = ({ seed, failure, trace }: Outcome, lines = 40): string =>
  [
    ...trace.slice(-lines),
    "",
    failure ? `seed ${seed} breaks a rule: ${failure}` : `seed ${seed} keeps the rules`,
    `replay: node_modules/.bin/node test/operator/manifest/cli.ts --seed ${seed}`,
  ].join("\n");
