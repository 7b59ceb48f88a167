// `quoin du`: keys, live bytes and history bytes by prefix.

import { badArgs, type FlagSpec, type Flags, flag, stringFlag } from "../../cli/index.ts";
import { toBytes } from "../../client/index.ts";
import { fromLatin1, toLatin1 } from "../../lib/bytes/bytes.ts";
import { binarySize } from "../../lib/text/sizes.ts";
import { type CommandRun, type LookBackCommand, selectionFlags } from "../look-back/command.ts";
import { parseSource } from "../look-back/past/source.ts";
import type { AnswerPart, Source, StateOrigin } from "../look-back/past/types.ts";
import { originText } from "../print/records.ts";
import { bytesField, plural, shownKey } from "../print/text.ts";
import { type PrefixUsage, UsageByPrefix } from "./usage.ts";

const countFlag = (name: string, usage: string, value: number): FlagSpec => ({
  name,
  type: "uint64",
  default: String(value),
  usage,
});

export const du: LookBackCommand = {
  use: "du [--prefix=PREFIX]",
  short: "Show keys, live bytes and history bytes by prefix",
  examples: [
    ["Show the largest prefixes", "quoin du"],
    [
      "Look one level into a prefix of the newest backup",
      "quoin du --prefix config/ --depth 1 --from backup:newest --storage ./backups",
    ],
  ],
  flags: [
    ...selectionFlags,
    flag("--from=STATE", "backup:KEY, backup:newest, a snapshot file or now", { default: "now" }),
    countFlag("depth", "levels of prefixes below --prefix", 2),
    stringFlag("separator", "the text between two levels", "/"),
    countFlag("top", "show this many of the largest prefixes; 0 shows all", 20),
  ],
  takesAllKeys: true,
  run: showUsage,
};

async function showUsage(run: CommandRun): Promise<number> {
  const { flags, screen, selection } = run;
  const source = parseSource("from", flags.string("from"), () => undefined);
  const usage = usageOf(flags, toBytes(selection.text).length);
  let origin: StateOrigin | undefined;
  let read = 0;
  for await (const part of partsOf(source, run)) {
    if (part.kind === "origin") origin = part.origin;
    if (part.kind !== "keys" && part.kind !== "versions") continue;
    for (const kv of part.page) part.kind === "keys" ? usage.addKey(kv) : usage.addVersion(kv);
    read += part.page.length;
    if (origin !== undefined) screen.count("Reading", read, "versions");
  }
  const all = usage.sorted();
  const shown = all.filter((it) => it.prefix !== undefined);
  shown.length = Math.min(shown.length, Number(flags.uint64("top")) || Infinity);
  screen.table([
    ["KEYS", 9],
    ["LIVE", 10],
    ["HISTORY", 10],
    ["PREFIX", 0],
  ]);
  const isShown = new Set(shown);
  const others = all.filter((it) => !isShown.has(it));
  for (const group of others.length > 0 ? [...shown, sum(others)] : shown) showGroup(group, run);
  const total = figuresOf(sum(all));
  screen.summary({ from: origin, ...total }, [
    `At ${originText(origin as StateOrigin)}: ${plural(total.keys, "key")}, ` +
      `${binarySize(total.liveBytes)} live, ${binarySize(total.historyBytes)} of history.`,
  ]);
  return 0;
}

function usageOf(flags: Flags, start: number): UsageByPrefix {
  const separator = toLatin1(toBytes(flags.string("separator")));
  if (separator === "") throw badArgs("--separator is empty: set it to a text such as /");
  return new UsageByPrefix(start, Number(flags.uint64("depth")), separator);
}

async function* partsOf(source: Source, { past }: CommandRun): AsyncGenerator<AnswerPart> {
  if (source.kind === "backup" || source.kind === "file") return yield* past.read(source, true);
  if (source.kind !== "now") throw badArgs("du reads a backup, a snapshot file or now");
  const { origin, pages } = await past.state(source);
  yield { kind: "origin", origin };
  for await (const page of past.keptVersions(origin.revision)) yield { kind: "versions", page };
  for await (const page of pages) yield { kind: "keys", page };
}

function sum(groups: readonly PrefixUsage[]): PrefixUsage {
  const of = (field: "keys" | "liveBytes" | "bytes"): number =>
    groups.reduce((total, group) => total + group[field], 0);
  return { prefix: undefined, keys: of("keys"), liveBytes: of("liveBytes"), bytes: of("bytes") };
}

const figuresOf = ({ keys, liveBytes, bytes }: PrefixUsage) => ({
  keys,
  liveBytes,
  historyBytes: bytes - liveBytes,
});

function showGroup(group: PrefixUsage, { screen }: CommandRun): void {
  const prefix = group.prefix === undefined ? undefined : fromLatin1(group.prefix);
  const { keys, liveBytes, historyBytes } = figuresOf(group);
  if (screen.isJson) {
    const name = prefix ? bytesField("prefix", prefix) : { others: true };
    screen.record({ ...name, keys, liveBytes, historyBytes });
    return;
  }
  const name = prefix ? shownKey(prefix) : "(all others)";
  screen.row([keys, binarySize(liveBytes), binarySize(historyBytes), name]);
}
