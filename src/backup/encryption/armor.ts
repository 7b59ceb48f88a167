/** Removes the armor of an age file. The library does that only for a file that is in memory as a whole. */

/** The first line, after its white space is removed. */
const header = "-----BEGINAGEENCRYPTEDFILE-----";

/** Armor is ASCII. So this also removes a byte-order mark, and the zero bytes of UTF-16. */
const visibleIn = (chunk: Uint8Array): string =>
  Buffer.from(chunk)
    .toString("latin1")
    .replace(/[^!-~]+/g, "");

/**
 * Yields the bytes between the first line and the last, and reads the chunks to their end. It checks
 * nothing, because age authenticates the result. The first chunk must have the whole first line.
 */
export async function* withoutArmor(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let skipped = header.length;
  /** The characters that did not fill a group of four. Undefined after the last line has begun. */
  let rest: string | undefined = "";
  for await (const chunk of chunks) {
    if (rest === undefined) continue;
    const text: string = rest + visibleIn(chunk).slice(skipped);
    skipped = 0;
    const footer = text.indexOf("-");
    const end = footer < 0 ? text.length - (text.length % 4) : footer;
    rest = footer < 0 ? text.slice(end) : undefined;
    if (end > 0) yield Buffer.from(text.slice(0, end), "base64");
  }
}
