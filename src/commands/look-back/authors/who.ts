// Finds the authors of the versions that `history --who` shows.

import { CommandError, exitCode } from "../../../cli/index.ts";
import { plural } from "../../print/text.ts";
import { UndoPlan } from "../../undo/plan.ts";
import { RevisionSet } from "../../undo/revisions.ts";
import type { CommandRun } from "../command.ts";
import type { Author, ClusterIds, KeyVersion, Pages } from "../past/types.ts";
import { VersionDigest } from "./digest.ts";

/** A digest of each is held, and their revisions must fit into one question to a Job. */
const versionsMax = 200_000;

const digestOf = (kv: KeyVersion): string => new VersionDigest().add(kv).end();

export interface AuthoredPages {
  readonly pages: Iterable<readonly KeyVersion[]>;
  /** Undefined unless the archive has the very same version. */
  authorOf(kv: KeyVersion): Author | undefined;
}

/** Reads all pages first, so that the replay covers only their revisions. */
export async function withAuthors(
  pages: Pages,
  ids: ClusterIds,
  { past, scratch, screen }: CommandRun,
): Promise<AuthoredPages> {
  const held = new UndoPlan(scratch);
  const authors = new Map<string, Author | undefined>();
  const unsorted = new Set<number>();
  for await (const page of pages) {
    for (const kv of page) {
      held.add(kv);
      authors.set(digestOf(kv), undefined);
      unsorted.add(kv.modRevision);
    }
    screen.count("Reading", authors.size, "versions");
    if (authors.size <= versionsMax) continue;
    const text = `--who takes at most ${versionsMax} versions. Use a longer prefix, or a later --from`;
    throw new CommandError(exitCode.error, text);
  }
  const revisions = new RevisionSet();
  for (const revision of Float64Array.from(unsorted).sort()) revisions.add(revision);
  for await (const part of authors.size > 0 ? past.authored(String(revisions), ids) : []) {
    if (part.kind !== "authored") continue;
    for (const [at, digest] of part.page.map(digestOf).entries()) {
      if (authors.has(digest)) authors.set(digest, part.authors[at]);
    }
  }
  const unknown = [...authors.values()].filter((author) => author === undefined).length;
  if (unknown > 0) {
    screen.note(
      `No user is known for ${plural(unknown, "change")}: not archived yet, in a gap, from before the archive's start or a restore, or the archive is another cluster's.`,
    );
  }
  return { pages: held.batches(), authorOf: (kv) => authors.get(digestOf(kv)) };
}
