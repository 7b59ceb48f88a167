// `quoin undo`: puts keys back as they were. See src/commands/look-back/DESIGN.md#writing.

import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import {
  badArgs,
  boolFlag,
  CommandError,
  exitCode,
  type Flags,
  flag,
  goMessageOf,
} from "../../cli/index.ts";
import { fromLatin1 } from "../../lib/bytes/bytes.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import { isRelative } from "../../lib/text/moment.ts";
import { shellWord } from "../../lib/text/printable.ts";
import { readAnyText } from "../../lib/text/text.ts";
import { changeColumns, compared, showChange } from "../diff.ts";
import { statesWithoutUser, type UndoStates } from "../look-back/authors/by.ts";
import {
  type CommandRun,
  type LookBackCommand,
  selectionFlags,
  summaryFlag,
  valuesFlag,
} from "../look-back/command.ts";
import { parseSource, sourceForms } from "../look-back/past/source.ts";
import type { ClusterIds, KeyState, Source, StateOrigin } from "../look-back/past/types.ts";
import { atLatestOnExit } from "../look-back/scratch.ts";
import { originText } from "../print/records.ts";
import { bytesField, plural, shownKey } from "../print/text.ts";
import { actionFor, type UndoAction, type UndoRules, writeFor } from "./actions.ts";
import { livingLeases } from "./leases.ts";
import { type OtherWrites, otherWrites } from "./other-writes.ts";
import { UndoPlan } from "./plan.ts";
import { RevisionSet } from "./revisions.ts";
import { isTerminating } from "./terminating.ts";
import { TerminatingObjects } from "./terminating-objects.ts";
import { UndoWriter } from "./writer.ts";

export const undo: LookBackCommand = {
  use: "undo --prefix=PREFIX --to=A [--apply]",
  short: "Put keys back as they were. Without --apply, it only shows what it would do",
  examples: [
    ["Show which deleted keys would come back", "quoin undo --prefix config/ --to 2"],
    [
      "Put the keys back as they were two days ago",
      "quoin undo --prefix config/ --to 2d --storage ./backups --overwrite --apply",
    ],
  ],
  flags: [
    ...selectionFlags,
    flag("--to=STATE", sourceForms),
    boolFlag("apply", "write the changes"),
    boolFlag("overwrite", "also put back keys that have another value now"),
    boolFlag("delete", "also delete keys that were added since"),
    flag(
      "--changed-in=REVISIONS",
      "only keys whose last change was in these revisions, as 7,9-12 or @FILE; --to defaults to the revision before them",
    ),
    flag("--by=USER", "take back only this user's changes since --to, by the archive", {
      once: true,
    }),
    boolFlag(
      "other-cluster",
      "accept a state from another cluster, or from before a restore or a recovery",
    ),
    boolFlag(
      "skip-hash-check",
      "accept a file copied from etcd's data directory, which has no hash",
    ),
    flag("--cluster-id=HEX", "refuse unless the cluster has this hexadecimal ID"),
    flag("--data-id=HEX", "refuse if the cluster's data has another ID"),
    valuesFlag,
    summaryFlag,
  ],
  run: runUndo,
};

/** The exit code if keys were left alone. */
const incomplete = 3;
/** A longer list of revisions is written to a file. */
const listLengthMax = 2000;

type Counts = Record<UndoAction, number>;

async function runUndo(run: CommandRun): Promise<number> {
  const { flags, screen } = run;
  const revisions = changedIn(flags);
  const source = sourceOf(revisions, run);
  await checkIds(run);
  const by = flags.changed("by") ? flags.string("by") : undefined;
  const {
    wanted: then,
    now,
    only,
  } = await (by === undefined ? statesOf(source, revisions, run) : statesWithoutUser(source, run));
  const rules = { overwrites: flags.bool("overwrite"), deletes: flags.bool("delete") };
  const plan = new UndoPlan(run.scratch);
  const counts = await fillPlan(plan, then, now, { ...rules, ...(only && { only }) }, run);
  const summary = { to: then.origin, now: now.origin, by, actions: counts };
  const sentences = planSentences(counts, then, now, by);
  const again = sameStateSentences(source, then.origin, flags);
  if (flags.bool("apply") && plan.writes > 0) {
    const isWhole = await apply(plan, now.origin, { summary, sentences, again }, run);
    return isWhole && counts.mixed === 0 ? 0 : incomplete;
  }
  const { transactions } = plan;
  const next = plan.writes > 0 ? "Nothing was changed. Add --apply to write." : "Nothing to write.";
  screen.summary({ ...summary, applied: false, transactions }, [
    ...sentences,
    ...(transactions > 1 ? [notAtomic] : []),
    next,
    ...again,
  ]);
  return flags.bool("apply") && counts.mixed > 0 ? incomplete : 0;
}

async function statesOf(
  source: Source,
  revisions: RevisionSet | undefined,
  run: CommandRun,
): Promise<UndoStates> {
  const { flags, past, screen } = run;
  const [then, now] = await past.states(source, { kind: "now" });
  checkHash(then.origin, flags);
  await checkOrigin(source, then.origin, run);
  if (revisions !== undefined && revisions.last > now.origin.revision) {
    screen.note(
      `--changed-in names revision ${revisions.last}, but the cluster has only reached ${now.origin.revision}.`,
    );
  }
  const only = revisions && {
    revisions,
    ...(await writesBeside(revisions, source, then, now, run)),
  };
  return { wanted: then, now, only };
}

const notAtomic =
  "The undo is not atomic: it takes several transactions, and clients can see a part of it.";

function changedIn(flags: Flags): RevisionSet | undefined {
  if (!flags.changed("changed-in")) return undefined;
  const given = flags.string("changed-in");
  let text = given;
  try {
    if (given.startsWith("@")) text = readAnyText(readFileSync(given.slice(1)));
  } catch (error) {
    throw badArgs(`--changed-in: ${goMessageOf(error)}`);
  }
  const revisions = RevisionSet.parse(text);
  if (revisions !== undefined && revisions.first > 1) return revisions;
  const found =
    given === text
      ? `it is ${goQuote(text)}`
      : `${given} begins with ${goQuote(text.slice(0, 60))}`;
  throw badArgs(`set --changed-in to ascending revisions above 1, such as 7,9-12; ${found}`);
}

function sourceOf(revisions: RevisionSet | undefined, { flags, screen }: CommandRun): Source {
  if (revisions === undefined && flags.changed("by") && !flags.changed("to"))
    throw badArgs("--by needs --to: set it to a revision or a time from before the user's changes");
  if (revisions === undefined || flags.changed("to")) {
    return parseSource("to", flags.string("to"), (text) => screen.note(text));
  }
  return { kind: "revision", revision: revisions.first - 1 };
}

async function checkIds({ flags, cluster, selection }: CommandRun): Promise<void> {
  if (!flags.changed("cluster-id") && !flags.changed("data-id")) return;
  const { clusterId, dataId } = await cluster().ids(selection);
  const digitsOf = (id: string): string => id.toLowerCase().replace(/^0+(?=.)/, "");
  for (const [name, own] of Object.entries({ "cluster-id": clusterId, "data-id": dataId })) {
    const wanted = flags.string(name);
    if (!flags.changed(name) || own === undefined || digitsOf(wanted) === digitsOf(own)) continue;
    throw new CommandError(
      exitCode.error,
      `--${name} is ${wanted}, and this cluster has ${own}. It is another cluster, or was restored since. Nothing was changed`,
    );
  }
}

function checkHash({ name, isUnchecked }: StateOrigin, flags: Flags): void {
  if (!isUnchecked || !flags.bool("apply") || flags.bool("skip-hash-check")) return;
  throw new CommandError(
    exitCode.error,
    `${name} cannot be checked. Nothing was changed. Use another snapshot, or add --skip-hash-check for a copy from etcd's data directory`,
  );
}

async function checkOrigin(source: Source, origin: StateOrigin, run: CommandRun): Promise<void> {
  const { flags, past, screen } = run;
  const doubt = await past.foreignness(origin);
  if (doubt === undefined) {
    // The cluster's own history is asked first, and may have another state under the same number.
    if (source.kind !== "revision" || !flags.bool("other-cluster")) return;
    throw badArgs(
      `${source.revision} is a revision of this cluster: remove --other-cluster, or name the other cluster's state by a time or a backup`,
    );
  }
  if (flags.changed("changed-in")) {
    const text = `${doubt} --changed-in needs this cluster's own history`;
    throw new CommandError(exitCode.error, text);
  }
  if (flags.bool("other-cluster")) return;
  const text = `${doubt} To write its keys into this cluster, add --other-cluster`;
  if (flags.bool("apply")) throw new CommandError(exitCode.error, text);
  screen.note(`${text}.`);
}

/** In a later run, `10m` and `backup:newest` can mean a state from after the mistake. */
function sameStateSentences(source: Source, { backupKey }: StateOrigin, flags: Flags): string[] {
  const given = flags.string("to").trim();
  let fixed: string | undefined;
  if (source.kind === "time" && isRelative(given)) fixed = source.time;
  if (source.kind === "backup" && source.key === "newest" && backupKey)
    fixed = `backup:${backupKey}`;
  if (fixed === undefined) return [];
  return [
    `${given} will mean another state later. In place of it, write ${shellWord(`--to=${fixed}`)}`,
  ];
}

function writesBeside(
  revisions: RevisionSet,
  source: Source,
  then: KeyState,
  now: KeyState,
  { past }: CommandRun,
): Promise<OtherWrites> {
  if (source.kind !== "revision" && source.kind !== "time") {
    throw badArgs("--changed-in needs the history, so --to must be a revision or a time");
  }
  return otherWrites(revisions, past.versionsAfter(source, then.origin, now.origin.revision));
}

/** Shows each change with its action. */
async function fillPlan(
  plan: UndoPlan,
  then: KeyState,
  now: KeyState,
  rules: UndoRules,
  run: CommandRun,
): Promise<Counts> {
  const { client, screen, signal } = run;
  const counts: Counts = {
    restore: 0,
    overwrite: 0,
    delete: 0,
    keep: 0,
    lease: 0,
    other: 0,
    mixed: 0,
  };
  const terminating = new TerminatingObjects(then.origin, run);
  screen.table([["ACTION", 9], ...changeColumns("THEN", "NOW")]);
  for await (const changes of compared(then, now, screen)) {
    const leases = changes.flatMap(({ from }) => from?.lease || []);
    const living = await livingLeases(client(), leases, signal);
    for (const change of changes) {
      const action = actionFor(change, rules, living);
      counts[action]++;
      showChange(change, action, run);
      if (action === "restore" || action === "overwrite" || action === "delete") {
        plan.add(writeFor(change));
        if (change.from && isTerminating(change.from.value)) await terminating.add(change.from);
      }
    }
  }
  terminating.warn();
  // A key that is missing then and now is no change, and can be among these too.
  const mixed = rules.only?.mixed ?? new Map<string, number>();
  for (const [key, revision] of mixed) {
    showLeft(fromLatin1(key), `also changed in revision ${revision}`, run);
  }
  return { ...counts, mixed: mixed.size };
}

function showLeft(key: Uint8Array, reason: string, { screen }: CommandRun): void {
  if (screen.isJson) screen.record({ ...bytesField("key", key), leftAlone: reason });
  else screen.note(`Left alone, ${reason}: ${shownKey(key)}`);
}

function planSentences(
  counts: Counts,
  then: KeyState,
  now: KeyState,
  by: string | undefined,
): string[] {
  const whose = by === undefined ? "" : `, only the changes of ${goQuote(by)}`;
  const left = (count: number, why: string): string[] =>
    count === 0 ? [] : [`Left out: ${plural(count, "key")} ${why}.`];
  return [
    `Back from revision ${now.origin.revision} to ${originText(then.origin)}${whose}: ` +
      `${counts.restore} to restore, ${counts.overwrite} to overwrite, ${counts.delete} to delete.`,
    ...left(counts.keep, "that only --overwrite or --delete would change"),
    ...left(counts.lease, "with a lease that has ended, or with a newer lease"),
    ...left(
      counts.other,
      by === undefined ? "last changed outside --changed-in" : "changed since this command began",
    ),
    ...left(
      counts.mixed,
      "also changed in a gap of --changed-in, named above. Set --to to that revision to keep its change, or add it to --changed-in to take it back too",
    ),
  ];
}

interface Planned {
  readonly summary: object;
  readonly sentences: readonly string[];
  /** What a second run must know. */
  readonly again: readonly string[];
}

/** Resolves to whether no key was left alone. */
async function apply(
  plan: UndoPlan,
  before: StateOrigin,
  planned: Planned,
  run: CommandRun,
): Promise<boolean> {
  const { screen, selection, signal } = run;
  const { revision } = before;
  const ids = await run.cluster().ids(selection);
  // If the output fails, it must do so before the first write.
  screen.flush();
  let hasWarned = false;
  const warn = (): void => {
    if (!hasWarned) screen.note(notAtomic);
    hasWarned = true;
  };
  if (plan.transactions > 1) warn();
  const writer = new UndoWriter({
    client: run.client(),
    cluster: run.cluster(),
    selection,
    revision,
    signal,
    onSplit: warn,
    onLeft: (key, reason) => showLeft(key, reason, run),
  });
  let isComplete = false;
  using _ = atLatestOnExit(() => {
    const { counts, isUncertain, revisions } = writer;
    const undoCommand =
      counts.written > 0 ? commandToUndo(revision, ids, revisions, run) : undefined;
    const heading = `To undo this undo, while the cluster or an archive has revision ${revision}:`;
    const outcome = { applied: true, complete: isComplete, uncertain: isUncertain, ...counts };
    screen.summary({ ...planned.summary, ...outcome, undoCommand }, [
      ...planned.sentences,
      ...outcomeSentences(writer, isComplete),
      ...(isComplete ? [] : planned.again),
      ...(undoCommand === undefined ? [] : [heading, `  ${undoCommand}`]),
    ]);
  });
  let done = 0;
  for (const batch of plan.batches()) {
    await writer.write(batch);
    done += batch.length;
    screen.count("Writing", done, "keys", plan.writes);
  }
  isComplete = true;
  return writer.counts.leftAlone === 0;
}

function outcomeSentences(writer: UndoWriter, isComplete: boolean): string[] {
  const { counts, isUncertain, hasTooLarge } = writer;
  const { written, transactions, alreadyDone, leaseEnded, leftAlone } = counts;
  const sentences: [boolean, string][] = [
    [true, `Wrote ${plural(written, "key")} in ${plural(transactions, "transaction")}.`],
    [alreadyDone > 0, `Already put back: ${plural(alreadyDone, "key")}.`],
    [leaseEnded > 0, `Left out: ${plural(leaseEnded, "key")} whose lease ended meanwhile.`],
    [leftAlone > 0, `Left alone: ${plural(leftAlone, "key")}, named above.`],
    [
      hasTooLarge,
      "A key that is too large leaves no room for the comparison that protects other clients' writes. " +
        "Raise the server's --max-request-bytes and run this again, or take the value from diff --values in JSON and put it yourself.",
    ],
    [
      isUncertain,
      "A transaction got no reply, and may have been applied. It is not counted, and no printed command undoes it.",
    ],
    [
      !isComplete,
      "The undo is not complete. When the cause is gone, run the same command again to go on.",
    ],
  ];
  return sentences.flatMap(([applies, text]) => (applies ? [text] : []));
}

/**
 * It names the undo's own revisions, so that it leaves the writes of others as they are. It names the
 * cluster's IDs, because another shell may have other ETCDCTL_ENDPOINTS or another kubectl context.
 */
function commandToUndo(
  before: number,
  { clusterId, dataId }: ClusterIds,
  revisions: RevisionSet,
  run: CommandRun,
): string {
  const { text, isPrefix } = run.selection;
  const selection = !isPrefix ? ["--", text] : [text === "" ? "--all" : `--prefix=${text}`];
  const list = listOf(revisions, run.scratch.parent);
  const flags = [
    ...[`--to=${before}`, `--changed-in=${list}`, `--cluster-id=${clusterId}`],
    ...(dataId === undefined ? [] : [`--data-id=${dataId}`]),
    ...["--overwrite", "--delete", "--apply"],
  ];
  return [...run.undoWords, ...flags, ...selection].map(shellWord).join(" ");
}

function listOf(revisions: RevisionSet, folder: string): string {
  const list = String(revisions);
  if (list.length <= listLengthMax) return list;
  const path = join(resolve(folder), `quoin-undo-${revisions.first}-${process.pid}.revisions`);
  try {
    writeFileSync(path, `${list}\n`, { flag: "wx", mode: 0o600 });
    return `@${path}`;
  } catch {
    return list;
  }
}
