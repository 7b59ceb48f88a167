// Counts and prints test results.

/** Counts of one stage or of all. */
export interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

const started = performance.now();

/** Prints a line with the time since the start of the run. */
export function say(line: string): void {
  const seconds = (performance.now() - started) / 1000;
  console.log(`${seconds.toFixed(1).padStart(7)}s  ${line}`);
}

/** Adds up results and remembers the names of what failed or was skipped. */
export class Tally {
  readonly counts: Counts = { passed: 0, failed: 0, skipped: 0 };
  readonly failures: string[] = [];
  readonly skips: string[] = [];
  #takenOver = 0;

  /** Counts tests that the interrupted run has passed. */
  takeOver(name: string, tests: number): void {
    this.counts.passed += tests;
    this.#takenOver += tests;
    say(`taken over: ${tests} tests of ${name}`);
  }

  pass(): void {
    this.counts.passed++;
  }

  /** `detail` is shown at once, `name` again at the end. */
  fail(name: string, detail: string): void {
    this.counts.failed++;
    this.failures.push(name);
    console.log(`\nFAILED  ${name}\n${detail.replace(/^/gm, "    ")}\n`);
  }

  /** With CI=true, a skip counts as a failure. */
  skip(name: string, why: string): void {
    if (process.env["CI"] === "true") {
      this.fail(name, `skipped, which CI does not allow: ${why}`);
      return;
    }
    this.skips.push(`${name}: ${why}`);
    this.counts.skipped++;
  }

  /** Prints the skipped and failed tests, and then the totals. */
  report(): void {
    for (const name of this.skips) console.log(`skipped: ${name}`);
    for (const name of this.failures) console.log(`failed:  ${name}`);
    if (this.#takenOver > 0) console.log(`${this.#takenOver} passes are of the earlier run`);
    console.log(line(this.counts));
  }
}

/** `N passed, N failed, N skipped`. */
export function line({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed, ${skipped} skipped`;
}
