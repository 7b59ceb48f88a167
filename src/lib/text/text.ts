/**
 * Decodes text files: UTF-8 with or without a byte-order mark, or UTF-16 (as PowerShell
 * writes it). Lines may end in LF, CR LF or CR.
 */

/** Returns the text with LF line ends. Throws an Error with the line number for invalid bytes. */
export function readText(bytes: Uint8Array): string {
  return withLf(decode(bytes, true));
}

/** Like `readText`, but invalid bytes become U+FFFD. */
export const readAnyText = (bytes: Uint8Array): string => withLf(decode(bytes, false));

/**
 * Like `readAnyText`, for keys and certificates, which are ASCII. It also reads the lines in UTF-16
 * that `>>` of Windows PowerShell has appended to a file in UTF-8.
 */
export const readKeyText = (bytes: Uint8Array): string =>
  withLf(decode(bytes, false).replace(/\ufffd{2}(?=\0?[!-~]\0)|\0/g, ""));

const withLf = (text: string): string => text.replace(/\r\n?/g, "\n");

function decode(bytes: Uint8Array, fatal: boolean): string {
  const encoding = encodingOf(bytes);
  try {
    return new TextDecoder(encoding, { fatal }).decode(bytes);
  } catch {
    const at = `line ${firstBadLine(bytes, encoding)}`;
    throw new Error(`${at} is not ${encoding.toUpperCase()}; save the file as UTF-8`);
  }
}

/** Without a byte-order mark, UTF-16 shows by the zero byte of a first character of ASCII. */
export function encodingOf([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if ((first === 0xff && second === 0xfe) || (first && second === 0)) return "utf-16le";
  return (first === 0xfe && second === 0xff) || (first === 0 && second) ? "utf-16be" : "utf-8";
}

function firstBadLine(bytes: Uint8Array, encoding: string): number {
  const lines = new TextDecoder(encoding).decode(bytes).split(/\r\n?|\n/);
  return lines.findIndex((line) => line.includes("\ufffd")) + 1;
}
