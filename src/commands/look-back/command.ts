// What a command declares, and what it gets when it runs.

import {
  badArgs,
  boolFlag,
  type Example,
  type FlagSpec,
  type Flags,
  stringFlag,
} from "../../cli/index.ts";
import type { Client } from "../../client/index.ts";
import type { Screen } from "../print/screen.ts";
import type { LiveCluster } from "./past/cluster.ts";
import type { Past } from "./past/past.ts";
import type { Selection } from "./past/types.ts";
import type { Scratch } from "./scratch.ts";

export interface CommandRun {
  readonly flags: Flags;
  readonly args: readonly string[];
  readonly selection: Selection;
  readonly past: Past;
  /** Both connect on first use. */
  readonly client: () => Client;
  readonly cluster: () => LiveCluster;
  readonly screen: Screen;
  readonly scratch: Scratch;
  readonly signal: AbortSignal;
  /** The words that start another undo with the same cluster and storage. */
  readonly undoWords: readonly string[];
}

export interface LookBackCommand {
  /** The line after "Usage:". */
  readonly use: string;
  readonly short: string;
  readonly examples: readonly Example[];
  readonly flags: readonly FlagSpec[];
  /** Without a key or a prefix, it works on all keys. */
  readonly takesAllKeys?: boolean;
  /** Its argument is a file, and only --prefix selects keys. */
  readonly takesFile?: boolean;
  /** It only lists, so it ends when its reader has gone. */
  readonly isListing?: boolean;
  /** Resolves to the exit code. */
  run(run: CommandRun): Promise<number>;
}

export const prefixFlag: FlagSpec = {
  ...stringFlag("prefix", "the keys that begin with this text"),
  once: true,
};
export const selectionFlags: readonly FlagSpec[] = [prefixFlag, boolFlag("all", "all keys")];

export const valuesFlag = boolFlag("values", "show values, which may hold secrets");
export const summaryFlag = boolFlag("summary", "show only the totals");

/** An empty prefix is refused, because it often comes from a variable that is not set. */
export function selectionOf(
  command: LookBackCommand,
  args: readonly string[],
  flags: Flags,
): Selection {
  if (command.takesFile) {
    if (flags.string("prefix") === "")
      throw badArgs("set --prefix to the text that the keys begin with");
    return { text: flags.string("prefix"), isPrefix: true };
  }
  const hasPrefix = flags.changed("prefix");
  const hasAll = flags.bool("all");
  const given = args.length + Number(hasPrefix) + Number(hasAll);
  if (given > 1)
    throw badArgs("name one key, or set --prefix=PREFIX or --all, but only one of them");
  if (hasAll || (given === 0 && command.takesAllKeys)) return { text: "", isPrefix: true };
  const text = hasPrefix ? flags.string("prefix") : args[0];
  if (text === undefined) throw badArgs("name a key, or set --prefix=PREFIX or --all");
  if (text === "")
    throw badArgs(`the ${hasPrefix ? "prefix" : "key"} is empty. For all keys, set --all`);
  return { text, isPrefix: hasPrefix };
}
