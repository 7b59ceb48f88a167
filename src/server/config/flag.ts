/** The form of a row in flag-table.ts, and the types that follow from the rows. */
import type { MemberUrl } from "../../core/membership/index.ts";

/** The value that each type of flag is parsed into. The parsers are in flag-values.ts. */
export interface FlagTypes {
  string: string;
  bool: boolean;
  uint: number;
  int: number;
  uint32: number;
  /** Written as in Go, such as 1m30s. The value is in milliseconds. */
  duration: number;
  /** Comma-separated URLs, sorted and without duplicates. */
  urls: readonly MemberUrl[];
  /** Like `urls`, but the flag's `words` are accepted too and leave the value unchanged. */
  origins: readonly MemberUrl[];
  /** Comma-separated words, sorted and without duplicates. */
  set: readonly string[];
  /** Comma-separated words. */
  list: readonly string[];
  /** One of the flag's `words`. */
  choice: string;
  /** Several of the flag's `words`, comma-separated. */
  choices: readonly string[];
  gates: ReadonlyMap<string, boolean>;
  /** Accepted with or without a value, and ignored. */
  obsolete: string;
}

export type FlagType = keyof FlagTypes;

/** Text as on the command line, or the items of a list in a file, which may contain commas. */
export type FlagInput = string | readonly string[];

export const textOf = (input: FlagInput): string =>
  typeof input === "string" ? input : input.join(",");

export interface ServerFlag<Option = unknown> {
  readonly name: string;
  readonly type: FlagType;
  /** The default, as it would be typed on the command line. */
  readonly initial: string;
  /** Shown by --help and in docs/flags.md. For a flag without effect, it gives the reason. */
  readonly help: string;
  readonly words?: readonly string[];
  /** Converts the parsed value into the option. Without it, the option is the parsed value. */
  to?(value: FlagTypes[FlagType]): Option;
}

/** Builds a row. The type of its option is inferred from `type` and `to`. */
export function flag<Type extends FlagType, const Option = FlagTypes[Type]>(
  name: string,
  type: Type,
  initial: string,
  rest: { help: string; words?: readonly string[]; to?: (value: FlagTypes[Type]) => Option },
): ServerFlag<NoInfer<Option>> {
  return { name, type, initial, ...rest };
}

/** The same keys as a group of rows, each with the value of its flag. */
export type OptionsOf<Rows> = {
  readonly [Key in keyof Rows]: Rows[Key] extends ServerFlag<infer Option>
    ? Option
    : OptionsOf<Rows[Key]>;
};

/** Turns "" and 0 into undefined. */
export const optional = <T>(value: T): T | undefined => value || undefined;

export const zeroMeans =
  (fallback: number) =>
  (value: number): number =>
    value || fallback;

/** etcd reads an empty text as an empty list. */
export const listOrNone = (list: readonly string[]): readonly string[] =>
  list.length === 1 && list[0] === "" ? [] : list;
