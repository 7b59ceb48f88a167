// Reads lines, values and passwords from stdin.

import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { badArgs, CommandError, exitCode, type Output } from "../cli/index.ts";
import { textOfBytes } from "../lib/bytes/byte-text.ts";

const { readSync } = process.getBuiltinModule("node:fs");

/** Bytes read from stdin and not yet consumed. */
let pending: Buffer = Buffer.alloc(0);

/** Blocks for the next bytes of stdin. Returns an empty buffer at the end. */
function readChunk(): Buffer {
  const chunk = Buffer.allocUnsafe(64 * 1024);
  for (;;) {
    try {
      return chunk.subarray(0, readSync(0, chunk));
    } catch (error) {
      const code = (error as NodeJS.ErrnoException).code;
      // A disconnected terminal or a closed stdin counts as the end of input.
      if (code === "EOF" || code === "EIO" || code === "EBADF") return Buffer.alloc(0);
      if (code !== "EAGAIN") throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    }
  }
}

/**
 * The next line of stdin without its newline, or undefined at the end. The last line needs no
 * newline.
 */
export function readLine(): string | undefined {
  const line = readThrough("\n");
  if (line === "") return undefined;
  return line.endsWith("\n") ? line.slice(0, -1) : line;
}

/** Whether stdin is a terminal. */
export const isTerminal = (): boolean => process.getBuiltinModule("node:tty").isatty(0);

/** The lines of stdin as they come, without blocking. */
export async function* lines(): AsyncGenerator<string, undefined> {
  let decode: Decode | undefined;
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of process.stdin) {
    decode ??= decoderFor(chunk);
    rest = Buffer.concat([rest, decode(chunk)]);
    for (let end = rest.indexOf("\n"); end >= 0; end = rest.indexOf("\n")) {
      yield textOfBytes(rest.subarray(0, end));
      rest = rest.subarray(end + 1);
    }
  }
  if (rest.length > 0) yield textOfBytes(rest);
  return undefined;
}

/** All that is left of stdin. */
export function readAll(): Buffer {
  const parts = [pending];
  pending = Buffer.alloc(0);
  for (let part = readChunk(); part.length > 0; part = readChunk()) parts.push(part);
  return Buffer.concat(parts);
}

/** Converts the next chunk of text to UTF-8. */
type Decode = (chunk: Buffer) => Buffer;
let decodeText: Decode | undefined;

/** Chooses the decoder by the byte-order mark, and drops the mark. Windows tools write UTF-16. */
function decoderFor(first: Buffer): Decode {
  const name = getBOMEncoding(first);
  if (name === "utf-16le" || name === "utf-16be") {
    const decoder = new TextDecoder(name);
    return (chunk) => Buffer.from(decoder.decode(chunk, { stream: true }));
  }
  let skip = name === "utf-8" ? 3 : 0;
  return (chunk) => {
    const text = chunk.subarray(skip);
    skip = 0;
    return text;
  };
}

/** The next bytes of stdin as UTF-8. Returns an empty buffer at the end. */
function readText(): Buffer {
  const chunk = readChunk();
  if (chunk.length === 0) return chunk;
  decodeText ??= decoderFor(chunk);
  // Half a UTF-16 character decodes to nothing, which must not look like the end of input.
  const text = decodeText(chunk);
  return text.length === 0 ? readText() : text;
}

/** Reads up to and including the first character that is in `ends`, or to the end of stdin. */
function readThrough(ends: string): string {
  for (;;) {
    const at = pending.findIndex((byte) => ends.includes(String.fromCharCode(byte)));
    if (at >= 0) {
      const line = textOfBytes(pending.subarray(0, at + 1));
      pending = pending.subarray(at + 1);
      return line;
    }
    const more = readText();
    if (more.length === 0) {
      const rest = textOfBytes(pending);
      pending = Buffer.alloc(0);
      return rest;
    }
    pending = Buffer.concat([pending, more]);
  }
}

/** Prints the prompt on stdout and reads one line without echo. Throws CommandError on Ctrl-C. */
export function askSecret(prompt: string, out: Output): string {
  const { isatty, ReadStream } = process.getBuiltinModule("node:tty");
  const terminal = isatty(0) ? new ReadStream(0) : undefined;
  // Turn off echo before the prompt, so that an immediate reply is hidden too.
  terminal?.setRawMode(true);
  try {
    out.text(prompt);
    const line = terminal === undefined ? readThrough("\n") : readTyped();
    return line.trim();
  } finally {
    terminal?.setRawMode(false);
    terminal?.destroy();
    out.text("\n");
  }
}

/** Enter, ^C, ^D, ^U and both kinds of backspace. */
const keys = "\r\n\x03\x04\x15\x7f\b";

/** Reads a line from a terminal in raw mode. Handles backspace and Ctrl-U. */
function readTyped(): string {
  let line = "";
  for (;;) {
    const typed = readThrough(keys);
    const key = keys.includes(typed.slice(-1)) ? typed.slice(-1) : "";
    line += typed.slice(0, typed.length - key.length);
    if (key === "\x7f" || key === "\b") line = line.slice(0, -1);
    else if (key === "\x15") line = "";
    else if (key === "\x03") throw new CommandError(exitCode.error, "interrupted");
    else return line;
  }
}

/**
 * Asks twice for the new password of the user `name`. Throws CommandError if it is empty or the
 * entries differ.
 */
export function askNewPassword(name: string, out: Output): string {
  const password = askSecret(`Password of ${name}: `, out);
  if (password === "") throw badArgs("empty password");
  const again = askSecret(`Type password of ${name} again for confirmation: `, out);
  if (again !== password) throw badArgs("given passwords are different");
  return password;
}

/** The first word of stdin's first line, as Go's Scanf("%s") takes it. */
export const readWord = (): string => readThrough("\n").trim().split(/\s/, 1)[0] ?? "";
