// Remembers which files have passed on this tree, for --resume.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";
import { dirname, join } from "node:path";

/** A hash of the files that git has or would add, as they are on disk. */
export function treeOf(checkout: string): string {
  const list = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  const names = execFileSync("git", list, { cwd: checkout, encoding: "utf8" }).split("\0");
  const hash = createHash("sha256");
  for (const name of names.sort()) {
    const stat = fs.statSync(join(checkout, name), { throwIfNoEntry: false });
    if (!stat?.isFile()) continue;
    hash.update(`${name}\0${stat.mode}\0${stat.size}\0`);
    hash.update(fs.readFileSync(join(checkout, name)));
  }
  return hash.digest("hex");
}

/** The record has the tree in its first line, and then `TESTS<tab>NAME` for each pass. */
export class Passes {
  /** The number of tests by name, of the run that this one continues. */
  readonly earlier = new Map<string, number>();
  readonly #checkout: string;
  readonly #path: string;
  readonly #tree: string;

  /** Throws if `resumes` finds no run of this tree. */
  constructor(checkout: string, resumes: boolean) {
    this.#checkout = checkout;
    this.#path = join(checkout, ".out", "passes.tsv");
    this.#tree = treeOf(checkout);
    if (!resumes) {
      fs.mkdirSync(dirname(this.#path), { recursive: true });
      fs.writeFileSync(this.#path, `${this.#tree}\n`);
      return;
    }
    const record = fs.existsSync(this.#path) ? fs.readFileSync(this.#path, "utf8") : "";
    const [tree, ...lines] = record.split("\n").slice(0, -1);
    if (tree !== this.#tree) {
      const why = tree
        ? "files have changed since the last run; undo what git status shows, or"
        : "no run is recorded;";
      throw new Error(`cannot resume, because ${why} start anew without --resume`);
    }
    for (const [tests, name] of lines.map((line) => line.split("\t")))
      this.earlier.set(name!, Number(tests));
  }

  /** Call it only if no test failed or was skipped. A pass on edited files says nothing about the tree. */
  add(name: string, tests: number): void {
    if (treeOf(this.#checkout) === this.#tree) fs.appendFileSync(this.#path, `${tests}\t${name}\n`);
  }
}
