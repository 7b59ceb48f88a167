// Tracks running tests, so that a hanging run shows where it hangs.

import { relative } from "node:path";
import { root } from "../../rigs/checkout.ts";

/** Progress lines name the tests that have run longer than this. */
const longMs = 60_000;

interface Named {
  file?: string | undefined;
  /** The file that the test's process runs. It differs from `file` if it imports the test. */
  entryFile?: string | undefined;
  name: string;
}

/** Remembers the most recently started test of each process, by the file that it runs. */
export class UnderWay {
  readonly #latest = new Map<string, { name: string; since: number }>();

  began({ file = "", entryFile = file, name }: Named): void {
    this.#latest.set(entryFile, { name, since: performance.now() });
  }

  ended({ file = "", entryFile = file, name }: Named): void {
    if (this.#latest.get(entryFile)?.name === name) this.#latest.delete(entryFile);
  }

  /** The tests that have been running for long, each after a semicolon; empty when none. */
  longRunning(): string {
    let text = "";
    for (const [file, { name, since }] of this.#latest) {
      const ms = performance.now() - since;
      if (ms >= longMs)
        text += `; ${relative(root, file)}: ${name} for ${(ms / 1000).toFixed(0)} s`;
    }
    return text;
  }

  /** The files whose test has been running for longer than `ms`; each is named once. */
  takeOverdue(ms: number): string[] {
    const files = [...this.#latest]
      .filter(([, { since }]) => performance.now() - since > ms)
      .map(([file]) => file);
    for (const file of files) this.#latest.delete(file);
    return files;
  }
}
