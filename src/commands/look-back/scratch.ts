// A private folder for temporary files, which hold users' values.

import { lstatSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { CommandError, exitCode, goMessageOf } from "../../cli/index.ts";
import { isDiskFull } from "../../lib/caught.ts";

/** Has the host's name, because containers may share the folder but not their process IDs. */
const folderStart = `quoin-undo-${hostname()}-`;

/** Runs `action` when it is disposed, or when the process exits before that. */
export function atLatestOnExit(action: () => void): Disposable {
  process.prependOnceListener("exit", action);
  return {
    [Symbol.dispose]() {
      process.off("exit", action);
      action();
    },
  };
}

/** The folder is made on first use. What SIGKILL leaves is removed by the next run that needs a folder. */
export class Scratch implements Disposable {
  readonly parent: string;
  readonly #removal = new DisposableStack();
  #folder: string | undefined;
  #names = 0;

  constructor(parent: string) {
    this.parent = parent;
  }

  /** A path that does not exist yet. Throws CommandError. */
  newPath(): string {
    this.#folder ??= this.#create();
    return join(this.#folder, String(this.#names++));
  }

  /** The error to show, if this one says that the folder is full. */
  ifFull(error: unknown): CommandError | undefined {
    if (!isDiskFull(error)) return undefined;
    const text = `${this.parent} is full. Nothing was changed. Set --scratch-dir to a larger folder`;
    return new CommandError(exitCode.error, text);
  }

  #create(): string {
    try {
      removeLeftovers(this.parent);
      const folder = mkdtempSync(join(this.parent, `${folderStart}${process.pid}-`));
      this.#removal.use(atLatestOnExit(() => remove(folder)));
      return folder;
    } catch (error) {
      const text = `set --scratch-dir to a writable folder: ${goMessageOf(error)}`;
      throw new CommandError(exitCode.error, text);
    }
  }

  [Symbol.dispose](): void {
    this.#removal.dispose();
  }
}

/** It retries, because RocksDB's threads may still add a file when the process exits. */
const remove = (folder: string): void =>
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });

function removeLeftovers(parent: string): void {
  for (const name of readdirSync(parent)) {
    const pid =
      name.startsWith(folderStart) && /^(\d+)-\w{6}$/.exec(name.slice(folderStart.length));
    if (!pid || isAlive(Number(pid[1]))) continue;
    const path = join(parent, name);
    if (lstatSync(path, { throwIfNoEntry: false })?.uid === process.getuid?.()) remove(path);
  }
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}
