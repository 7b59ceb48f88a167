/** Text that a terminal only displays, and that a shell takes as one word. */

import { bytesOfText } from "../bytes/byte-text.ts";
import { toLatin1 } from "../bytes/bytes.ts";
import { goQuote } from "./go-quote.ts";

/** Control and format characters (bidi among them), lone surrogates, and separators but the blank. */
export const invisible = /[^\p{L}\p{M}\p{N}\p{P}\p{S} \n]/gu;

/** Escapes all that is invisible, apart from line ends. */
export const printable = (text: string): string =>
  text.replace(invisible, (character) => goQuote(character).slice(1, -1));

/** One word of a shell's command line. */
export function shellWord(text: string): string {
  if (/^[\w/.,:@+-][\w/.,:=@+-]*$/.test(text)) return text;
  if (printable(text) === text && !text.includes("\n")) return `'${text.replaceAll("'", "'\\''")}'`;
  const octal = (byte: string): string => `\\${byte.charCodeAt(0).toString(8).padStart(3, "0")}`;
  return `$'${toLatin1(bytesOfText(text)).replace(/[^\w/.,:=-]/g, octal)}'`;
}
