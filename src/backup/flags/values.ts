/** Reads the flags of `quoin backup`. Throws BackupError InvalidConfig, which names the flag. */

import { parseArgs } from "node:util";
import { messageOf } from "../../lib/caught.ts";
import { parseDuration } from "../../lib/duration.ts";
import { parseTime } from "../../lib/moment.ts";
import { quoted } from "../../lib/quoted.ts";
import { BackupError } from "../errors.ts";

const switches: ReadonlySet<string> = new Set([
  "mark-compacted",
  "skip-hash-check",
  "only-encrypted",
  "extra",
]);
/** They may be given several times. */
const repeatable: ReadonlySet<string> = new Set(["encrypt-to", "encrypt-to-file", "identity-file"]);

export const invalid = (message: string): BackupError => new BackupError("InvalidConfig", message);

/** `--flag=value`. An empty value counts as not given. */
export class FlagValues {
  readonly #values: Readonly<Record<string, string | boolean | (string | boolean)[] | undefined>>;

  constructor(args: readonly string[], names: readonly string[]) {
    if (args.some((arg) => /AGE-(SECRET-KEY|PLUGIN)-/.test(arg))) {
      throw invalid(
        "a flag holds a private key; put it into a file, and name that in --identity-file",
      );
    }
    // --s3-force-path-style takes a value or none; written alone it means true.
    const options = Object.fromEntries(
      names.map((name) => [
        name,
        {
          type: switches.has(name) ? "boolean" : "string",
          multiple: repeatable.has(name),
        } as const,
      ]),
    );
    // A switch may be written with a value, as generated command lines do.
    const plain = args.flatMap((arg) => {
      if (/^--(to-)?s3-force-path-style$/.test(arg)) return [`${arg}=true`];
      const match = /^--([a-z0-9-]+)=(true|false)$/.exec(arg);
      const isSwitch = switches.has(match?.[1] ?? "");
      if (match === null || !isSwitch) return [arg];
      return match[2] === "true" ? [`--${match[1]}`] : [];
    });
    try {
      this.#values = parseArgs({ args: plain, options }).values;
    } catch (error) {
      throw invalid(messageOf(error));
    }
  }

  /** By name; "true" for a switch. */
  get texts(): ReadonlyMap<string, string> {
    const given = Object.entries(this.#values).filter(([, value]) => value !== undefined);
    return new Map(given.map(([name, value]) => [name, String(value)]));
  }

  /** The other flags, as a command line. */
  argsWithout(names: readonly string[]): string[] {
    return Object.entries(this.#values)
      .filter(([name]) => !names.includes(name))
      .flatMap(([name, values]) => [values ?? []].flat().map((value) => `--${name}=${value}`));
  }

  get(name: string): string | undefined {
    const value = this.#values[name];
    return typeof value === "string" && value !== "" ? value : undefined;
  }

  /** The values of a repeatable flag. An empty one is refused, since it would turn encryption off. */
  all(name: string): string[] {
    const values = (this.#values[name] ?? []) as string[];
    if (values.some((value) => value.trim() === ""))
      throw invalid(`--${name} is empty; give it a value`);
    return values;
  }

  has(name: string): boolean {
    return this.#values[name] === true;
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
    const ms = parseDuration(value);
    if (ms !== undefined && ms >= 0) return ms;
    throw invalid(`set --${name} to a duration such as 720h; it is ${JSON.stringify(value)}`);
  }
}
