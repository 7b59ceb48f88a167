// Writes to stdout and stderr synchronously, and decides what a failed write means.

import { bytesOfText } from "../lib/bytes/byte-text.ts";
import { CommandError, exitCode, goMessageOf } from "./exit.ts";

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

/** Gets the error of a failed write. If it returns, the rest of that write is dropped. */
type OnFailure = (error: NodeJS.ErrnoException) => void;

const isReaderGone = ({ code }: NodeJS.ErrnoException): boolean => code === "EPIPE";

const ignore: OnFailure = () => undefined;

const lostResult = (error: Error): CommandError =>
  new CommandError(exitCode.error, goMessageOf(Object.assign(error, { path: "/dev/stdout" })));

/**
 * The process's own stdout and stderr. A result that cannot be written throws CommandError. A reader
 * may leave early (`| head`): the command then finishes its work, and keeps its exit code.
 */
export const processOutput: Output = outputOf((error) => {
  if (!isReaderGone(error)) throw lostResult(error);
}, ignore);

/** For a command that has no work left once its reader has gone, such as a long listing. It throws, so that the command cleans up. */
export const listingOutput: Output = outputOf((error) => {
  if (!isReaderGone(error)) throw lostResult(error);
  throw new CommandError(exitCode.brokenPipe, "", { printsMessage: false });
}, ignore);

const endAtBrokenPipe: OnFailure = (error) => {
  if (isReaderGone(error)) process.exit(exitCode.brokenPipe);
};

/**
 * For a command that runs until it is stopped. As in Go, a closed pipe ends the process at once. A lost
 * terminal or a full disk does not, because a lease or a lock may depend on the command.
 */
export const streamOutput: Output = outputOf(endAtBrokenPipe, endAtBrokenPipe);

function outputOf(onStdoutFailure: OnFailure, onStderrFailure: OnFailure): Output {
  return {
    text: (text) => writeAll(1, bytesOfText(text), onStdoutFailure),
    bytes: (bytes) => writeAll(1, bytes, onStdoutFailure),
    error: (text) => writeAll(2, bytesOfText(text), onStderrFailure),
    get errorIsTerminal() {
      return process.getBuiltinModule("node:tty").isatty(2);
    },
  };
}

/** Writes everything before it returns, also to a pipe whose reader is slow. */
function writeAll(fd: number, bytes: Uint8Array, onFailure: OnFailure): void {
  let at = 0;
  while (at < bytes.length) {
    try {
      at += writeSync(fd, bytes, at);
    } catch (caught) {
      const error = caught as NodeJS.ErrnoException;
      if (error.code !== "EAGAIN") {
        onFailure(error);
        return;
      }
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    }
  }
}
