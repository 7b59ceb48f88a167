// Turns keys, values and messages into text that a terminal only displays.

import { isUtf8 } from "node:buffer";
import { asBuffer, toLatin1 } from "../../lib/bytes/bytes.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import { invisible } from "../../lib/text/printable.ts";

/** A plain key as it is. Any other is quoted, so that two keys never look the same. */
export function shownKey(key: Uint8Array): string {
  const text = toLatin1(key);
  return /^[!#-[\]-~]+$/.test(text) ? text : goQuote(key);
}

/** Undefined for binary data. */
export const textOf = (bytes: Uint8Array): string | undefined =>
  isUtf8(bytes) && !bytes.includes(0) ? asBuffer(bytes).toString() : undefined;

/** `{name: text}`, or `{nameBase64: ...}` for binary data. */
export function bytesField(name: string, bytes: Uint8Array): Record<string, string> {
  const text = textOf(bytes);
  if (text !== undefined) return { [name]: text };
  return { [`${name}Base64`]: asBuffer(bytes).toString("base64") };
}

/** JSON.stringify alone would leave DEL, the C1 controls and bidi characters raw. */
export const jsonLine = (record: object): string =>
  JSON.stringify(record).replace(invisible, (character) =>
    character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`),
  );

export const plural = (count: number, thing: string): string =>
  `${count} ${thing}${count === 1 ? "" : "s"}`;
