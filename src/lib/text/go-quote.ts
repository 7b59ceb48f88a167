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

/** No byte takes more room than as `\xff`. */
const growthMax = 4;

/** The quoted form of each byte that is no part of a longer rune. Each has `growthMax` bytes of room. */
function quoteEachByte(): { readonly forms: Buffer; readonly lengths: Uint8Array } {
  const forms = Buffer.alloc(256 * growthMax);
  const lengths = new Uint8Array(256).map((_, byte) => {
    const isPlain = byte >= 32 && byte < 127;
    const form = named[byte] ?? (isPlain ? String.fromCharCode(byte) : `\\x${hex(byte, 2)}`);
    return forms.write(form, byte * growthMax);
  });
  return { forms, lengths };
}
let singleBytes: ReturnType<typeof quoteEachByte> | undefined;

/** Valid printable UTF-8 is kept. Everything else is escaped. */
export function goQuote(value: string | Uint8Array): string {
  const bytes = typeof value === "string" ? bytesOfText(value) : Buffer.from(value);
  singleBytes ??= quoteEachByte();
  const { forms, lengths } = singleBytes;
  // Values can have megabytes, so this makes no string for each byte.
  const quoted = Buffer.allocUnsafe(growthMax * bytes.length);
  let end = 0;
  for (let at = 0; at < bytes.length;) {
    const length = utf8Length(bytes, at);
    if (length > 1) {
      end += quoted.write(quoteRune(bytes.toString("utf8", at, at + length)), end);
      at += length;
      continue;
    }
    const byte = bytes[at++]!;
    for (let i = 0; i < growthMax; i++) quoted[end + i] = forms[byte * growthMax + i]!;
    end += lengths[byte]!;
  }
  return `"${quoted.toString("utf8", 0, end)}"`;
}

/** For a rune beyond ASCII. */
function quoteRune(rune: string): string {
  if (isPrintable(rune)) return rune;
  const code = rune.codePointAt(0) as number;
  return code > 0xffff ? `\\U${hex(code, 8)}` : `\\u${hex(code, 4)}`;
}
