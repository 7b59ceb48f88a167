/** Removes the armor of an age file. The library does that only for a file that is in memory as a whole. */

import { encodingOf } from "../../lib/text/text.ts";

/** The first line, after its white space is removed. */
const header = "-----BEGINAGEENCRYPTEDFILE-----";

/**
 * Yields the bytes between the first line and the last, and reads the chunks to their end. It checks
 * nothing, because age authenticates the result. The first chunk must have the whole first line.
 */
export async function* withoutArmor(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  /** The characters that did not fill a group of four. Undefined after the last line has begun. */
  let rest: string | undefined = "";
  for await (const chunk of chunks) {
    if (rest === undefined) continue;
    const skipped = decoder === undefined ? header.length : 0;
    decoder ??= new TextDecoder(encodingOf(chunk));
    const text: string =
      rest + decoder.decode(chunk, { stream: true }).replace(/\s+/g, "").slice(skipped);
    const footer = text.indexOf("-");
    const end = footer < 0 ? text.length - (text.length % 4) : footer;
    rest = footer < 0 ? text.slice(end) : undefined;
    if (end > 0) yield Buffer.from(text.slice(0, end), "base64");
  }
}
