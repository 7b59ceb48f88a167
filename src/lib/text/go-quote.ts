// Quotes bytes as a Go string literal, like %q.

import { bytesOfText, utf8Length } from "../bytes/byte-text.ts";

const named: Readonly<Record<number, string>> = {
  7: "\\a",
  8: "\\b",
  9: "\\t",
  10: "\\n",
  11: "\\v",
  12: "\\f",
  13: "\\r",
  34: '\\"',
  92: "\\\\",
};

/** What Go calls printable: visible characters and the plain blank. */
const isPrintable = (rune: string): boolean => {
  // Created on first use. The Unicode classes are slow to compile, and most commands do not need
  // them.
  printable ??= /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u;
  return printable.test(rune);
};
let printable: RegExp | undefined;

const hex = (n: number, digits: number): string => n.toString(16).padStart(digits, "0");

/** Valid printable UTF-8 is kept. Everything else is escaped. */
export function goQuote(value: string | Uint8Array): string {
  const bytes = typeof value === "string" ? bytesOfText(value) : Buffer.from(value);
  let text = '"';
  for (let at = 0; at < bytes.length;) {
    const length = utf8Length(bytes, at);
    if (length === 0) {
      text += `\\x${hex(bytes[at] as number, 2)}`;
      at++;
      continue;
    }
    text += quoteRune(bytes.toString("utf8", at, at + length));
    at += length;
  }
  return `${text}"`;
}

function quoteRune(rune: string): string {
  const code = rune.codePointAt(0) as number;
  const name = named[code];
  if (name !== undefined) return name;
  if (isPrintable(rune)) return rune;
  if (code < 32 || code === 127) return `\\x${hex(code, 2)}`;
  return code > 0xffff ? `\\U${hex(code, 8)}` : `\\u${hex(code, 4)}`;
}
