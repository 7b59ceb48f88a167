/**
 * Decodes text files by WHATWG's Encoding Standard: as UTF-8, or as UTF-16 after its byte-order mark,
 * which PowerShell writes. Lines may end in LF, CR LF or CR.
 */

import { getBOMEncoding, legacyHookDecode } from "@exodus/bytes/encoding-lite.js";

/** Returns the text with LF line ends. Invalid bytes become U+FFFD. */
export const readAnyText = (bytes: Uint8Array): string => withLf(legacyHookDecode(bytes));

/** Like `readAnyText`, but throws an Error with the line number for invalid bytes. */
export function readText(bytes: Uint8Array): string {
  const decoder = new TextDecoder(getBOMEncoding(bytes) ?? "utf-8", { fatal: true });
  try {
    return withLf(decoder.decode(bytes));
  } catch {
    const lines = readAnyText(bytes).split("\n");
    const at = `line ${lines.findIndex((line) => line.includes("\ufffd")) + 1}`;
    throw new Error(`${at} is not ${decoder.encoding.toUpperCase()}; save the file as UTF-8`);
  }
}

/**
 * Like `readAnyText`, for keys, certificates and credentials, which are ASCII. Without its zero bytes,
 * ASCII in UTF-16 needs no mark. `>>` of Windows PowerShell appends such lines to a file in UTF-8.
 */
export const readKeyText = (bytes: Uint8Array): string =>
  withLf(legacyHookDecode(bytes).replace(/\ufffd{2}(?=\0?[!-~]\0)|\0/g, ""));

const withLf = (text: string): string => text.replace(/\r\n?/g, "\n");
