// `quoin history`: the versions and deletions of keys.

import { badArgs, boolFlag, flag } from "../cli/index.ts";
import { goQuote } from "../lib/text/go-quote.ts";
import { utcText } from "../lib/text/moment.ts";
import { withAuthors } from "./look-back/authors/who.ts";
import {
  type CommandRun,
  type LookBackCommand,
  selectionFlags,
  valuesFlag,
} from "./look-back/command.ts";
import { parseSource } from "./look-back/past/source.ts";
import {
  type Author,
  type ClusterIds,
  isDeletion,
  type KeyVersion,
  type Pages,
  type Source,
} from "./look-back/past/types.ts";
import { versionRecord } from "./print/records.ts";
import { bytesField, plural, shownKey } from "./print/text.ts";
import { valueLines } from "./print/values.ts";

export const history: LookBackCommand = {
  use: "history KEY | --prefix=PREFIX",
  short: "Show the versions and deletions of keys",
  isListing: true,
  examples: [
    ["Show every version of a key, with its values", "quoin history config/timeout --values"],
    [
      "Include what the cluster has compacted, from the archive",
      "quoin history --prefix config/ --from 2d --storage ./backups",
    ],
  ],
  flags: [
    ...selectionFlags,
    flag(
      "--from=STATE",
      "begin at this revision or time, or show what this backup:KEY or snapshot file has (default: all that the cluster keeps)",
    ),
    boolFlag("who", "show the user who made each change, by a replay of the archive"),
    valuesFlag,
  ],
  run: showHistory,
};

async function showHistory(run: CommandRun): Promise<number> {
  const { flags, past, screen } = run;
  const from = flags.changed("from")
    ? parseSource("from", flags.string("from"), (text) => screen.note(text))
    : undefined;
  if (flags.bool("who")) past.requireArchiveFor("--who");
  const { pages, ids, remark } = await versionsFrom(from, run);
  if (flags.bool("who") && ids === undefined) {
    throw badArgs(
      "--who needs this cluster's history: set --from to one of its revisions or times",
    );
  }
  const who = flags.bool("who") && ids ? await withAuthors(pages, ids, run) : undefined;
  const hasTimes = past.knowsTimes && ids !== undefined;
  screen.table([
    ["REVISION", 10],
    ...(hasTimes ? [["TIME", 20] as const] : []),
    ...(who ? [["USER", 16] as const] : []),
    ["EVENT", 6],
    ["BYTES", 7],
    ["KEY", 0],
  ]);
  const counts = { versions: 0, deletions: 0 };
  for await (const page of who?.pages ?? pages) {
    const times = hasTimes ? await past.timesOf(page, ids) : undefined;
    for (const kv of page) {
      counts[isDeletion(kv) ? "deletions" : "versions"]++;
      showVersion(kv, times && (times.get(kv.modRevision) ?? 0), who?.authorOf(kv), run);
    }
    screen.count("Reading", counts.versions + counts.deletions, "versions");
  }
  const total = `${plural(counts.versions, "version")} and ${plural(counts.deletions, "deletion")}.`;
  screen.summary(counts, [total, ...(remark === undefined ? [] : [remark])]);
  return 0;
}

/** `ids` are set if the revisions are those of the running cluster. */
async function versionsFrom(
  from: Source | undefined,
  { past, cluster, selection, screen }: CommandRun,
): Promise<{ pages: Pages; ids?: ClusterIds; remark?: string }> {
  if (from?.kind === "backup" || from?.kind === "file") {
    const parts = past.read(from, false);
    async function* pages(): Pages {
      for await (const part of parts) if (part.kind === "versions") yield part.page;
    }
    return { pages: pages() };
  }
  const { revision } = await cluster().head(selection);
  const ids = await cluster().ids(selection);
  if (from === undefined) {
    const oldest = await cluster().oldestRevision(selection);
    const remark = `The history before revision ${oldest} is compacted. --from can read it from an archive.`;
    return { pages: past.keptVersions(revision), ids, ...(oldest > 1 && { remark }) };
  }
  const { origin, pages: first } = await past.state(from);
  const doubt = await past.foreignness(origin);
  if (doubt !== undefined) screen.note(`${doubt} Only its state is shown.`);
  if (doubt !== undefined || from.kind === "now") return { pages: first };
  const later = past.versionsAfter(from, origin, revision);
  async function* pages(): Pages {
    yield* first;
    yield* later;
  }
  return { pages: pages(), ids };
}

/** `timeMs` is 0 if it is not known, and undefined if there is no column for it. */
function showVersion(
  kv: KeyVersion,
  timeMs: number | undefined,
  author: Author | undefined,
  run: CommandRun,
): void {
  const { screen, flags } = run;
  const isPut = !isDeletion(kv);
  const hasValue = isPut && flags.bool("values");
  const event = isPut ? "put" : "delete";
  if (screen.isJson) {
    screen.record({
      ...bytesField("key", kv.key),
      event,
      ...(timeMs ? { time: utcText(timeMs) } : {}),
      ...(author && { user: author.user, leaseEnded: author.endsLease }),
      ...(isPut ? versionRecord(kv, hasValue) : { revision: kv.modRevision }),
    });
    return;
  }
  const time = timeMs === undefined ? [] : [timeMs === 0 ? "-" : utcText(timeMs)];
  const user = flags.bool("who") ? [authorText(author)] : [];
  const cells = [
    kv.modRevision,
    ...time,
    ...user,
    event,
    isPut ? kv.value.length : "-",
    shownKey(kv.key),
  ];
  screen.row(cells, hasValue ? valueLines(kv.value) : []);
}

/** An unusual name is quoted, so that it cannot pass for one of the other texts. */
function authorText(author: Author | undefined): string {
  if (author === undefined) return "-";
  const { user, endsLease } = author;
  const name = /^(\w[\w.:@/-]*)?$/.test(user) ? user : goQuote(user);
  return endsLease ? `${name}(lease)` : name || "(anonymous)";
}
