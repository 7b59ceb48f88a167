// Reads the limits of a cap or a quota from flags. A flag that is not given yields 0.

import { type Flags, UsageError } from "../cli/index.ts";
import { goQuote } from "../lib/go-quote.ts";

export function limitOf(
  flags: Flags,
  name: string,
  wanted: string,
  parse: (text: string) => number,
): number {
  if (!flags.changed(name)) return 0;
  const value = parse(flags.string(name));
  if (value >= 1 && Number.isSafeInteger(value)) return value;
  throw new UsageError(`set --${name} to ${wanted}; it is ${goQuote(flags.string(name))}`);
}

export const countLimit = (flags: Flags, name: string): number =>
  limitOf(flags, name, "a whole number above 0", (text) => Number(/^\d+$/.exec(text)?.[0]));

export const bytesLimit = (flags: Flags, name: string): number =>
  limitOf(flags, name, "a size above 0, such as 500kB or 10MiB", bytesOf);

/** Takes `10MiB`, Kubernetes' `10Mi` and `10MB`. NaN for any other text. */
function bytesOf(text: string): number {
  const [, number, unit = " ", binary] = /^(\d+(?:\.\d+)?) ?(?:([kKMGT])(i)?)?B?$/.exec(text) ?? [];
  return Math.floor(Number(number) * (binary ? 1024 : 1000) ** " KMGT".indexOf(unit.toUpperCase()));
}
