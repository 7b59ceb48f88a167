// `quoin diff`: the keys that differ between two states.

import { flag } from "../cli/index.ts";
import { equalBytes } from "../lib/bytes/bytes.ts";
import { isV2Key } from "../lib/keys/reserved-keys.ts";
import { changesBetween, type KeyDifference, kindOfChange } from "./look-back/changes.ts";
import {
  type CommandRun,
  type LookBackCommand,
  selectionFlags,
  summaryFlag,
  valuesFlag,
} from "./look-back/command.ts";
import { reservedReason } from "./look-back/past/reserved.ts";
import { parseSource, sourceForms } from "./look-back/past/source.ts";
import type { KeyState, KeyVersion } from "./look-back/past/types.ts";
import { originText, versionRecord } from "./print/records.ts";
import type { Column, Screen } from "./print/screen.ts";
import { bytesField, plural, shownKey } from "./print/text.ts";
import { diffLines } from "./print/values.ts";

export const diff: LookBackCommand = {
  use: "diff --prefix=PREFIX --from=A [--to=B]",
  short: "Show the keys that were added, changed and deleted between two states",
  isListing: true,
  examples: [
    ["Show what has changed since revision 2", "quoin diff --prefix config/ --from 2"],
    [
      "Count the differences to the newest backup",
      "quoin diff --all --from backup:newest --storage ./backups --summary",
    ],
  ],
  flags: [
    ...selectionFlags,
    flag("--from=STATE", sourceForms),
    flag("--to=STATE", "as --from", { default: "now" }),
    valuesFlag,
    summaryFlag,
  ],
  run: showDiff,
};

async function showDiff(run: CommandRun): Promise<number> {
  const { flags, past, screen } = run;
  const sourceOf = (flag: string) =>
    parseSource(flag, flags.string(flag), (text) => screen.note(text));
  const sources = [sourceOf("from"), sourceOf("to")] as const;
  const [from, to] = await past.states(...sources);
  if (sources.some(({ kind }) => kind !== "file" && kind !== "backup")) {
    for (const { origin } of [from, to]) {
      const doubt = await past.foreignness(origin);
      if (doubt !== undefined) screen.note(doubt);
    }
  }
  screen.table(changeColumns("FROM", "TO"));
  const counts = { added: 0, changed: 0, deleted: 0 };
  for await (const changes of compared(from, to, screen)) {
    for (const change of changes) {
      counts[kindOfChange(change)]++;
      showChange(change, undefined, run);
    }
  }
  screen.summary({ from: from.origin, to: to.origin, ...counts }, [
    `From ${originText(from.origin)} to ${originText(to.origin)}: ` +
      `${counts.added} added, ${counts.changed} changed, ${counts.deleted} deleted.`,
  ]);
  return 0;
}

/** The changes, with a progress bar. */
export async function* compared(
  from: KeyState,
  to: KeyState,
  screen: Screen,
): AsyncIterable<KeyDifference[]> {
  const isCounted = from.count !== undefined && to.count !== undefined;
  const total = isCounted ? from.count + to.count : undefined;
  let hasKeys = false;
  const pages = changesBetween(from.pages, to.pages, (a, b) => {
    hasKeys = true;
    screen.count("Comparing", a + b, "keys", total);
  });
  let reserved = 0;
  for await (const page of pages) {
    // etcd shows v2's keys, and a stored state does not. They would count as added.
    const changes = page.filter(({ key }) => !isV2Key(key));
    reserved += page.length - changes.length;
    yield changes;
  }
  if (reserved > 0) screen.note(`Left out: ${plural(reserved, "key")}. ${reservedReason}`);
  if (hasKeys) return;
  screen.note(
    "Neither state has such a key. A deleted key needs a state from before its deletion, and a prefix needs --prefix.",
  );
}

/** The two titles stand over the revisions at which each side's version was written. */
export const changeColumns = (from: string, to: string): Column[] => [
  ["CHANGE", 7],
  [from, 10],
  [to, 10],
  ["KEY", 0],
];

/** With an `action` of an undo, the line diff leads back from `to` to `from`. */
export function showChange(
  change: KeyDifference,
  action: string | undefined,
  run: CommandRun,
): void {
  const { flags, screen } = run;
  if (flags.bool("summary")) return;
  const { key, from, to } = change;
  const hasValues = flags.bool("values");
  if (screen.isJson) {
    screen.record({
      ...bytesField("key", key),
      change: kindOfChange(change),
      action,
      from: from && versionRecord(from, hasValues),
      to: to && versionRecord(to, hasValues),
    });
    return;
  }
  const revisions = [from?.modRevision ?? "-", to?.modRevision ?? "-"];
  const cells = [...(action ? [action] : []), kindOfChange(change), ...revisions, shownKey(key)];
  screen.row(cells, !hasValues ? [] : action ? linesBetween(to, from) : linesBetween(from, to));
}

const linesBetween = (a: KeyVersion | undefined, b: KeyVersion | undefined): string[] =>
  a && b && equalBytes(a.value, b.value)
    ? ["    only the lease differs"]
    : diffLines(a?.value, b?.value);
