// Writes log lines to stderr, stdout or files, and rotates the files.

import {
  closeSync,
  createReadStream,
  createWriteStream,
  fstatSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
} from "node:fs";
import { basename, dirname, extname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { LogQueue } from "./log-queue.ts";

/** --log-rotation-config-json, with lumberjack's meanings. 0 turns a limit off. */
interface LogRotation {
  readonly maxBytes: number;
  readonly maxAgeMs: number;
  readonly maxBackups: number;
  /** Names of old files carry local time instead of UTC. */
  readonly localTime: boolean;
  readonly compress: boolean;
}

/**
 * Returns a function that writes a line to every output of --log-outputs: "default", "stderr",
 * "stdout" or a file to append to. Writes are synchronous until `logInBackground` is called.
 * Lines are dropped on a full disk. Throws the system's error if a file cannot be opened.
 */
export function openLogOutputs(
  outputs: readonly string[],
  rotation: LogRotation | undefined,
): (line: string) => void {
  const queues = outputs.map((output) => {
    if (output === "default" || output === "stderr") return new LogQueue(() => 2);
    if (output === "stdout") return new LogQueue(() => 1);
    const file = new LogFile(output, rotation);
    return new LogQueue((bytes) => file.fdFor(bytes));
  });
  return (line) => {
    const bytes = Buffer.from(line);
    for (const queue of queues) queue.add(bytes);
  };
}

/** The timestamp in the name of a rotated file. */
const timePattern = /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}/;

class LogFile {
  readonly #path: string;
  readonly #rotation: LogRotation | undefined;
  #fd: number;
  #bytes: number;

  constructor(path: string, rotation: LogRotation | undefined) {
    this.#path = path;
    this.#rotation = rotation;
    this.#fd = openSync(path, "a", 0o600);
    this.#bytes = fstatSync(this.#fd).size;
  }

  /** The descriptor to which the next `bytes` are to be written. */
  fdFor(bytes: number): number {
    const most = this.#rotation?.maxBytes ?? 0;
    if (most > 0 && this.#bytes > 0 && this.#bytes + bytes > most) this.#rotate();
    this.#bytes += bytes;
    return this.#fd;
  }

  /** If rotation fails, logging continues in the same file. */
  #rotate(): void {
    try {
      const old = this.#oldName(Date.now());
      renameSync(this.#path, old);
      const fd = openSync(this.#path, "a", 0o600);
      closeSync(this.#fd);
      this.#fd = fd;
      this.#bytes = 0;
      this.#prune();
      if (this.#rotation?.compress === true) void compress(old);
    } catch {
      this.#bytes = 0;
    }
  }

  /** The name of a rotated file, as in lumberjack: `name-2026-11-22T18-00-00.000.ext`. */
  #oldName(nowMs: number): string {
    const { dir, stem, ext } = this.#names();
    const offsetMs = this.#rotation?.localTime ? new Date(nowMs).getTimezoneOffset() * 60_000 : 0;
    const time = new Date(nowMs - offsetMs).toISOString().slice(0, -1).replaceAll(":", "-");
    return join(dir, `${stem}-${time}${ext}`);
  }

  #names(): { dir: string; stem: string; ext: string } {
    const ext = extname(this.#path);
    return { dir: dirname(this.#path), stem: basename(this.#path, ext), ext };
  }

  #prune(): void {
    const { maxBackups = 0, maxAgeMs = 0 } = this.#rotation ?? {};
    if (maxBackups === 0 && maxAgeMs === 0) return;
    const { dir, stem } = this.#names();
    const old = readdirSync(dir)
      .filter(
        (name) => name.startsWith(`${stem}-`) && timePattern.test(name.slice(stem.length + 1)),
      )
      .sort()
      .reverse();
    const oldest = maxAgeMs === 0 ? "" : basename(this.#oldName(Date.now() - maxAgeMs));
    old.forEach((name, i) => {
      if ((maxBackups > 0 && i >= maxBackups) || name < oldest) rmSync(join(dir, name));
    });
  }
}

/** Runs in the background. On failure the uncompressed file stays. */
async function compress(path: string): Promise<void> {
  try {
    await pipeline(createReadStream(path), createGzip(), createWriteStream(`${path}.gz`));
    rmSync(path);
  } catch {
    rmSync(`${path}.gz`, { force: true });
  }
}
