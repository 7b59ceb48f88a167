/** Parses booleans, integers and durations as Go does, with Go's error texts. */

import { durationOrError } from "../../lib/text/duration.ts";

export type Parsed<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: string };

export const ok = <T>(value: T): Parsed<T> => ({ ok: true, value });
export const fail = (error: string): Parsed<never> => ({ ok: false, error });

const trueWords = ["1", "t", "T", "TRUE", "true", "True"];
const falseWords = ["0", "f", "F", "FALSE", "false", "False"];

/** strconv.ParseBool. */
export function parseBool(text: string): boolean | undefined {
  if (trueWords.includes(text)) return true;
  return falseWords.includes(text) ? false : undefined;
}

/** The two errors of Go's strconv: ErrSyntax and ErrRange. */
type IntegerProblem = "syntax" | "range";

/** strconv.ParseUint and ParseInt with base 0: the prefixes 0x, 0o, 0b and 0 set the base. */
export function parseInteger(
  text: string,
  signed: boolean,
  bits: 32 | 64,
): number | IntegerProblem {
  const sign = /^[+-]/.exec(text)?.[0] ?? "";
  if (sign !== "" && !signed) return "syntax";
  const digits = text.slice(sign.length);
  const magnitude = parseMagnitude(digits);
  if (magnitude === undefined) return "syntax";
  const value = sign === "-" ? -magnitude : magnitude;
  const fits = signed ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value);
  if (fits !== value) return "range";
  // Clamp to the safe range. A limit above 2^53 is effectively unlimited.
  const max = BigInt(Number.MAX_SAFE_INTEGER);
  return Number(value > max ? max : value < -max ? -max : value);
}

function parseMagnitude(digits: string): bigint | undefined {
  const plain = /^(0[xX]_?|0[oO]?_?|0[bB]_?)?[0-9a-fA-F](_?[0-9a-fA-F])*$/.test(digits)
    ? digits.replaceAll("_", "")
    : undefined;
  if (plain === undefined) return undefined;
  if (/^0[xX][0-9a-fA-F]+$/.test(plain) || /^0[bB][01]+$/.test(plain)) return BigInt(plain);
  if (/^0[oO][0-7]+$/.test(plain)) return BigInt(plain.toLowerCase());
  if (/^0[0-7]+$/.test(plain)) return BigInt(`0o${plain.slice(1)}`);
  return /^(0|[1-9][0-9]*)$/.test(plain) ? BigInt(plain) : undefined;
}

/** Longest time.Duration: 2^63 - 1 ns. */
const durationMsMax = 9223372036854.775;

/** In milliseconds. Like Go, it refuses a duration that overflows. */
export function checkedDuration(text: string): Parsed<number> {
  const ms = durationOrError(text);
  if (typeof ms === "string") return fail(ms);
  return Math.abs(ms) > durationMsMax
    ? fail(`time: invalid duration ${JSON.stringify(text)}`)
    : ok(ms);
}
