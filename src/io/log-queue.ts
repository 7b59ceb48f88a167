// Writes a log's lines through the thread pool, so that a disk or a pipe that hangs cannot stop the
// event loop (src/server/sick-members/DESIGN.md#never-blocking).

import { write, writeSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

/** Lines beyond this are dropped, and counted in a line of their own. */
const queuedBytesMax = 4 << 20;
const batchBytes = 64 << 10;
/** The pause before a pipe that is full and does not block is tried again. */
const retryMs = 10;
/** Before the process ends, a write in the pool gets this long. Its end cannot be awaited then. */
const settleMs = 50;
/** A write that has taken this long hangs, and the end of the process does not wait for that output. */
const hungMs = 1000;

const busy = new Set<LogQueue>();
let mustNotBlock = false;

/** From now on, lines go through the thread pool. */
export function logInBackground(): void {
  mustNotBlock = true;
  process.prependOnceListener("exit", flushLogs);
}

/** Gives the waiting lines a moment to be written, so that `flushLogs` usually has nothing to wait for. */
export async function settleLogs(): Promise<void> {
  const endMs = performance.now() + settleMs;
  while (busy.size > 0 && performance.now() < endMs) await pause(1);
}

/** Writes the waiting lines with blocking calls. Call it just before the process ends by a signal. */
export function flushLogs(): void {
  mustNotBlock = false;
  if (busy.size === 0) return;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, settleMs);
  for (const queue of busy) queue.flush();
}

/** One output. Its lines stay in order. */
export class LogQueue {
  readonly #fdFor: (bytes: number) => number;
  #lines: Buffer[] = [];
  #bytes = 0;
  #dropped = 0;
  #begunMs = 0;

  /** `fdFor` is called before each write, and never during one. */
  constructor(fdFor: (bytes: number) => number) {
    this.#fdFor = fdFor;
  }

  add(line: Buffer): void {
    const isBusy = busy.has(this);
    if (!isBusy && !mustNotBlock) writeOrDrop(this.#fdFor(line.length), line);
    else if (this.#bytes >= queuedBytesMax) this.#dropped++;
    else {
      this.#lines.push(line);
      this.#bytes += line.length;
      if (!isBusy) this.#next();
    }
  }

  flush(): void {
    const lines = this.#lines.splice(0);
    this.#bytes = 0;
    if (performance.now() - this.#begunMs > hungMs) return;
    busy.delete(this);
    for (const line of lines) writeOrDrop(this.#fdFor(line.length), line);
  }

  #next(): void {
    if (this.#lines.length === 0 && this.#dropped > 0) this.#noteDropped();
    let count = 0;
    let bytes = 0;
    while (count < this.#lines.length && bytes < batchBytes) {
      bytes += (this.#lines[count++] as Buffer).length;
    }
    if (count === 0) {
      busy.delete(this);
      return;
    }
    busy.add(this);
    this.#bytes -= bytes;
    this.#begunMs = performance.now();
    this.#write(this.#fdFor(bytes), Buffer.concat(this.#lines.splice(0, count), bytes));
  }

  #write(fd: number, bytes: Buffer): void {
    write(fd, bytes, (error, done) => {
      if (error?.code === "EAGAIN") setTimeout(() => this.#write(fd, bytes), retryMs).unref();
      else if (error === null && done < bytes.length) this.#write(fd, bytes.subarray(done));
      else this.#next();
    });
  }

  #noteDropped(): void {
    const msg = "dropped log lines because the output was too slow";
    const ts = new Date().toISOString();
    const line = Buffer.from(
      `${JSON.stringify({ level: "warn", ts, msg, lines: this.#dropped })}\n`,
    );
    this.#dropped = 0;
    this.#lines.push(line);
    this.#bytes += line.length;
  }
}

/** A broken or full pipe drops lines. */
function writeOrDrop(fd: number, bytes: Buffer): void {
  let done = 0;
  let retries = 0;
  while (done < bytes.length) {
    try {
      done += writeSync(fd, bytes, done);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN" || ++retries > 100) return;
    }
  }
}
