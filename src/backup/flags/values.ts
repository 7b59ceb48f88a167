/** Reads the flags of `quoin backup`. Throws BackupError InvalidConfig, which names the flag. */

import type { Flags } from "../../cli/index.ts";
import { parsePeriod } from "../../lib/text/duration.ts";
import { parseTime } from "../../lib/text/moment.ts";
import { quoted } from "../../lib/text/quoted.ts";
import { slipInNumber } from "../../lib/text/typing-slips.ts";
import { BackupError } from "../errors.ts";
import type { JobText } from "../wording.ts";

export const invalid = (text: JobText): BackupError => new BackupError("InvalidConfig", text);

/** Call it before anything that may quote an argument. */
export function refusePrivateKeys(argv: readonly string[]): void {
  if (!argv.some((arg) => /AGE-(SECRET-KEY|PLUGIN)-/.test(arg))) return;
  throw invalid("a flag holds a private key; put it into a file, and name that in --identity-file");
}

/** An unset variable in a file with the line ends of Windows is a carriage return. */
const isBlank = (value: unknown): boolean => typeof value === "string" && value.trim() === "";

/** `--flag=value`. An empty value reads as not given, and `checkEmpty` decides whether the command may run. */
export class FlagValues {
  readonly #values: Flags["given"];

  constructor(values: Flags["given"]) {
    this.#values = values;
  }

  /** With these values in place of the given ones. Undefined values change nothing. */
  with(values: Readonly<Record<string, string | undefined>>): FlagValues {
    const set = Object.entries(values).flatMap(([name, it]) =>
      it === undefined ? [] : [[name, it] as const],
    );
    return new FlagValues(new Map([...this.#values, ...set]));
  }

  /** By name; "true" for a switch. */
  get texts(): ReadonlyMap<string, string> {
    return new Map([...this.#values].map(([name, value]) => [name, String(value)]));
  }

  /** The other flags, as a command line. */
  argsWithout(names: readonly string[]): string[] {
    return [...this.#values]
      .filter(([name]) => !names.includes(name))
      .flatMap(([name, values]) => [values].flat().map((value) => `--${name}=${value}`));
  }

  get(name: string): string | undefined {
    const value = this.#values.get(name);
    return typeof value === "string" && !isBlank(value) ? value : undefined;
  }

  /** The names of the flags that have an empty value. */
  get empty(): string[] {
    return [...this.#values].flatMap(([name, it]) => ([it].flat().some(isBlank) ? name : []));
  }

  /** The values of a repeatable flag. */
  all(name: string): string[] {
    return (this.#values.get(name) ?? []) as string[];
  }

  has(name: string): boolean {
    return this.#values.get(name) === true;
  }

  /** Whether a default may stand in. An empty value, as from an unset variable in a script, is refused later. */
  lacks(name: string): boolean {
    return !this.#values.has(name);
  }

  required(name: string): string {
    const value = this.get(name);
    if (value === undefined) throw invalid(`set --${name}`);
    return value;
  }

  list(name: string): string[] {
    return (this.get(name) ?? "").split(",").filter((part) => part !== "");
  }

  oneOf<T extends string>(name: string, allowed: readonly T[]): T | undefined {
    const value = this.get(name);
    const found = allowed.find((a) => a === value);
    if (value !== undefined && found === undefined) {
      throw invalid(`set --${name} to one of ${allowed.join(", ")}; it is "${value}"`);
    }
    return found;
  }

  count(name: string): number | undefined {
    const value = this.get(name);
    if (value === undefined) return undefined;
    const count = Number(value);
    if (/^\d+$/.test(value) && Number.isSafeInteger(count)) return count;
    throw invalid(`set --${name} to a whole number; it is ${JSON.stringify(value)}`);
  }

  /** A time in UTC. It must have a zone, because each member is restored on a machine of its own. */
  time(name: string): string | undefined {
    const value = this.get(name);
    if (value === undefined) return undefined;
    const problem = `has no time zone: add a zone to --${name}, such as Z for UTC or +01:00`;
    const advice = `set --${name} to a time such as 2026-12-26T14:05:00Z`;
    const time = parseTime(value, { problem }, advice);
    if (typeof time === "string") throw invalid(`${quoted(value)} ${time}`);
    return new Date(time.ms).toISOString();
  }

  durationMs(name: string): number | undefined {
    const value = this.get(name);
    if (value === undefined) return undefined;
    const ms = parsePeriod(value);
    // The operator gives no URL, and passes on the fractions that a resource has.
    const slip = this.lacks("storage") ? undefined : slipInNumber(value);
    if (slip !== undefined) throw invalid(`--${name} ${quoted(value)} ${slip}`);
    if (ms !== undefined && ms >= 0) return ms;
    throw invalid(
      `set --${name} to a duration such as 12h, 30d or 2w; it is ${JSON.stringify(value)}`,
    );
  }
}
