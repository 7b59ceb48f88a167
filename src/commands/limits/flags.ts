// Reads the limits of a cap or a quota from flags. A flag that is not given yields 0.

import { type Flags, UsageError } from "../../cli/index.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import { slipInNumber } from "../../lib/text/typing-slips.ts";

/** `slipOf` refuses a text that `parse` could misread. */
export function limitOf(
  flags: Flags,
  name: string,
  wanted: string,
  parse: (text: string) => number,
  slipOf: (text: string) => string | undefined = () => undefined,
): number {
  if (!flags.changed(name)) return 0;
  const text = flags.string(name);
  const slip = slipOf(text);
  const value = parse(text);
  if (slip === undefined && value >= 1 && Number.isSafeInteger(value)) return value;
  throw new UsageError(
    `set --${name} to ${wanted}; it is ${goQuote(text)}${slip ? `, which ${slip}` : ""}`,
  );
}

export const countLimit = (flags: Flags, name: string): number =>
  limitOf(flags, name, "a whole number above 0", (text) => Number(/^\d+$/.exec(text)?.[0]));

export const bytesLimit = (flags: Flags, name: string): number =>
  limitOf(flags, name, "a size above 0, such as 500kB or 10MiB", bytesOf, slipInSize);

function slipInSize(text: string): string | undefined {
  if (/\d ?m$/.test(text)) return "means thousandths in Kubernetes (write MB or MiB)";
  return /\d ?[KMGT]i?b$/.test(text) ? "may mean bits (write B for bytes)" : slipInNumber(text);
}

/** Takes `10MiB`, Kubernetes' `10Mi` and `10MB`, also in small letters. NaN for any other text. */
function bytesOf(text: string): number {
  const [, number, unit = " ", binary] = /^(\d+(?:\.\d+)?) ?(?:([KMGT])(i)?)?B?$/i.exec(text) ?? [];
  return Math.floor(Number(number) * (binary ? 1024 : 1000) ** " KMGT".indexOf(unit.toUpperCase()));
}
