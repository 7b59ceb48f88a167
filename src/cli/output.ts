// Writes to stdout and stderr synchronously.

import { bytesOfText } from "../lib/bytes/byte-text.ts";

// An import would also load the lazy parts of node:fs, such as promises and readline.
const { writeSync } = process.getBuiltinModule("node:fs");

/** A program's stdout and stderr. Text is encoded by `bytesOfText`. */
export interface Output {
  text(text: string): void;
  bytes(bytes: Uint8Array): void;
  error(text: string): void;
  /** Whether stderr is a terminal, where a line can be overwritten. */
  readonly errorIsTerminal: boolean;
}

/** The process's own stdout and stderr. */
export const processOutput: Output = {
  text: (text) => writeAll(1, bytesOfText(text)),
  bytes: (bytes) => writeAll(1, bytes),
  error: (text) => writeAll(2, bytesOfText(text)),
  get errorIsTerminal() {
    return process.getBuiltinModule("node:tty").isatty(2);
  },
};

/** Writes everything before it returns, also to a pipe whose reader is slow. */
function writeAll(fd: number, bytes: Uint8Array): void {
  let at = 0;
  while (at < bytes.length) {
    try {
      at += writeSync(fd, bytes, at);
    } catch (error) {
      const code = (error as NodeJS.ErrnoException).code;
      // Stop if the reader has closed the pipe (`| head`). Wait if the pipe is full.
      if (code === "EPIPE") return;
      if (code !== "EAGAIN") throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    }
  }
}
