/**
 * The v2 commands read flags by the rules of Go's flag package, where v3 follows pflag: one dash
 * equals two, and short flags cannot be combined.
 */

import { CommandError, type Flags, HelpRequested } from "../../cli/index.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import { failure } from "./command.ts";

/**
 * Sets `flags` and returns the arguments. Throws CommandError or HelpRequested.
 *
 * A group's flags end at the first argument. A command's flags may also follow its arguments. There,
 * a word that names no flag is an argument, so that `set key -1` works.
 */
export function parseWords(
  words: readonly string[],
  flags: Flags,
  owner: "group" | "command",
): string[] {
  const args: string[] = [];
  const rest = [...words];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === "--") break;
    const [, name, inline] = /^--?([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    if (name === "help" || name === "h") throw new HelpRequested();
    const spec = flags.specs.find((it) => name === it.name || name === (it.short ?? it.name));
    if (spec === undefined) {
      if (name !== undefined && args.length === 0) {
        throw failure(`flag provided but not defined: -${name}`);
      }
      args.push(word);
      if (owner === "group") break;
      continue;
    }
    const value = inline ?? (spec.type === "bool" ? "true" : rest.shift());
    if (value === undefined) throw failure(`flag needs an argument: -${name}`);
    try {
      flags.set(spec.name, value);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      const what = spec.type === "bool" ? "boolean value" : "value";
      const where = spec.type === "bool" ? `-${name}` : `flag -${name}`;
      throw failure(`invalid ${what} ${goQuote(value)} for ${where}: parse error`);
    }
  }
  return [...args, ...rest];
}
