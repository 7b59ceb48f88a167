// Answers the questions about authors by a replay. See DESIGN.md#authors.

import type { LoggedSpan } from "../../../backup/reading/index.ts";
import { CommandError, exitCode } from "../../../cli/index.ts";
import { assert } from "../../../lib/assert.ts";
import { emptyBytes } from "../../../lib/bytes/bytes.ts";
import { goQuote } from "../../../lib/text/go-quote.ts";
import { plural, shownKey } from "../../print/text.ts";
import { RevisionSet } from "../../undo/revisions.ts";
import { VersionDigest } from "../authors/digest.ts";
import { changesBetween } from "../changes.ts";
import type { AnswerPart, Author, KeyVersion, Pages, Question } from "../past/types.ts";
import type { Scratch } from "../scratch.ts";
import type { ReplayedArchive } from "./archive.ts";
import { StoredRange } from "./selection.ts";
import { KeySorter } from "./sorter.ts";

/** The running cluster's part of the archive. */
export interface OwnArchive {
  /** Waits a little for this revision. */
  spans(revision: number): Promise<LoggedSpan[]>;
  open(history: string, revision: number): AsyncGenerator<AnswerPart, ReplayedArchive>;
  /** Takes each page that is read but not yielded. Throws if the work must end. */
  onPage(page: readonly KeyVersion[]): void;
}

type Without = Extract<Question, { kind: "without" }>;

const namedUsersMax = 10;

export async function* readAuthors(
  question: Extract<Question, { kind: "authors" }>,
  own: OwnArchive,
): AsyncGenerator<AnswerPart> {
  const revisions = RevisionSet.parse(question.revisions);
  assert(revisions !== undefined, "the question lists revisions");
  let read = 0;
  for (const { history, after, through } of await own.spans(revisions.last)) {
    const { first, last } = revisions.within(Math.max(read, after) + 1, through);
    if (last === 0) continue;
    await using archive = yield* own.open(history, first - 1);
    yield* archive.follow(new StoredRange(question.selection), last, true);
    read = last;
  }
}

/** Each key gets its last version that the user did not make. */
export async function* readWithout(
  question: Without,
  own: OwnArchive,
  scratch: Scratch,
): AsyncGenerator<AnswerPart> {
  const { user, after, through, keptAfter } = question;
  const range = new StoredRange(question.selection);
  const { history } = coveringSpan(await own.spans(through), question);
  await using archive = yield* own.open(history, after);
  await using wanted = await KeySorter.open(scratch.newPath());
  await using touched = await KeySorter.open(scratch.newPath());
  async function* seen(pages: Pages): Pages {
    for await (const page of pages) {
      own.onPage(page);
      yield page;
    }
  }
  for await (const page of seen(archive.keys(range))) await wanted.add(page);
  const digest = new VersionDigest();
  const evidence = new Evidence(user);
  for await (const part of archive.follow(range, through, true)) {
    if (part.kind !== "authored") {
      yield part;
      continue;
    }
    const { page, authors } = part;
    own.onPage(page);
    for (const [at, kv] of page.entries()) {
      if (kv.modRevision > keptAfter) digest.add(kv);
      evidence.add(kv.modRevision, authors[at] as Author);
    }
    await wanted.add(page.filter((_, at) => authors[at]?.user !== user));
    await touched.add(page.filter((_, at) => authors[at]?.user === user).map(asMark));
  }
  await digest.addAll(seen(archive.keys(range)));
  if (digest.end() !== question.digest) {
    throw refusal(
      `history ${history} of the archive differs from this cluster, as after a restore`,
      "Name the cluster's own archive by --cluster and --history, or the revisions by --changed-in",
    );
  }
  evidence.check(after);
  yield* overwritten(seen(touched.keys(range)), seen(wanted.keys(range)), user);
  yield { kind: "origin", origin: archive.origin };
  for await (const page of wanted.keys(range)) yield { kind: "keys", page };
}

/** Only the key and the revision count. A sorter would drop a deletion. */
const asMark = (kv: KeyVersion): KeyVersion =>
  ({ ...kv, value: emptyBytes, version: 1 }) as KeyVersion;

/** Warns of values that may build on the user's change. */
async function* overwritten(
  touched: Pages,
  wanted: Pages,
  user: string,
): AsyncGenerator<AnswerPart> {
  let count = 0;
  let example = "";
  const isUsersLast = (a: KeyVersion, b: KeyVersion): boolean => a.modRevision > b.modRevision;
  for await (const changes of changesBetween(touched, wanted, () => undefined, isUsersLast)) {
    for (const { key, from, to } of changes)
      if (from && to && count++ === 0) example = shownKey(key);
  }
  const text = `Kept: ${plural(count, "key")} that others wrote after ${goQuote(user)}, such as ${example}. history --who shows them.`;
  if (count > 0) yield { kind: "warning", text };
}

const refusal = (problem: string, advice: string): CommandError =>
  new CommandError(exitCode.error, `${problem}. Nothing was changed. ${advice}`);

const laterStart = (revision: number): string =>
  `Set --to to ${revision} or later, or name the revisions by --changed-in`;

function coveringSpan(spans: readonly LoggedSpan[], question: Without): LoggedSpan {
  const { after, through, clusterId } = question;
  if (spans.length === 0) {
    throw refusal(
      `the archive has no log with a base of cluster ${clusterId} since its last restore, so no users are known`,
      "Check the storage, --cluster and --history, or name the revisions by --changed-in",
    );
  }
  const span = spans.find((it) => it.after <= through && through <= it.through);
  if (span === undefined) {
    throw refusal(
      `the cluster is at revision ${through}, and the archive ends at ${spans.at(-1)?.through}`,
      "Run this again when the archiver has caught up, or name the revisions by --changed-in",
    );
  }
  if (span.after <= after) return span;
  throw refusal(
    `no users are known up to revision ${span.after}, where the archive begins, or goes on after a gap or a restore`,
    laterStart(span.after),
  );
}

/** Decides whether the authors tell one user's changes from all others. */
class Evidence {
  readonly #user: string;
  readonly #others = new Set<string>();
  /** These are revisions, or 0 if there is none. */
  #firstChange = 0;
  #lastAnonymous = 0;
  #reusedAfter = 0;

  constructor(user: string) {
    this.#user = user;
  }

  add(revision: number, { user, endsLease, reusedAfter = 0 }: Author): void {
    if (user === this.#user) {
      this.#firstChange ||= revision;
      this.#reusedAfter = reusedAfter;
    } else if (user === "") {
      if (!endsLease) this.#lastAnonymous = revision;
    } else if (this.#others.size < namedUsersMax) this.#others.add(user);
  }

  check(after: number): void {
    const name = goQuote(this.#user);
    if (this.#lastAnonymous > 0) {
      const problem = `revision ${this.#lastAnonymous} was made without authentication, so it may be of ${name} or not`;
      throw refusal(problem, laterStart(this.#lastAnonymous));
    }
    if (this.#firstChange === 0) {
      const others = [...this.#others].map((it) => goQuote(it)).join(", ");
      throw refusal(
        `${name} has changed none of these keys after revision ${after}`,
        `Set an earlier --to${others && `, or another user, such as ${others}`}`,
      );
    }
    if (this.#reusedAfter >= this.#firstChange) {
      const problem = `two users named ${name} have changed these keys: the first was deleted at revision ${this.#reusedAfter}`;
      throw refusal(problem, laterStart(this.#reusedAfter));
    }
  }
}
