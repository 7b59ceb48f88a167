// Finds the state that `undo --by` leads to. See DESIGN.md#authors.

import { badArgs, CommandError, exitCode } from "../../../cli/index.ts";
import type { UndoRules } from "../../undo/actions.ts";
import { otherWrites } from "../../undo/other-writes.ts";
import { RevisionSet } from "../../undo/revisions.ts";
import type { CommandRun } from "../command.ts";
import type { KeyState, Source } from "../past/types.ts";
import { VersionDigest } from "./digest.ts";

export interface UndoStates {
  readonly wanted: KeyState;
  readonly now: KeyState;
  readonly only: UndoRules["only"];
}

export async function statesWithoutUser(source: Source, run: CommandRun): Promise<UndoStates> {
  const { flags, past, cluster, selection } = run;
  const user = flags.string("by");
  if (user === "") throw badArgs("--by is empty. Name a user, as history --who shows it");
  for (const other of ["changed-in", "other-cluster"]) {
    if (flags.changed(other)) throw badArgs(`set --by or --${other}, but not both`);
  }
  if (source.kind !== "revision" && source.kind !== "time") {
    throw badArgs("--by needs the history, so --to must be a revision or a time");
  }
  past.requireArchiveFor("--by");
  const ids = await cluster().ids(selection);
  const after = await past.ownRevision(source);
  const oldest = await cluster().oldestRevision(selection);
  const { origin, pages } = await past.state({ kind: "now" });
  const { revision: through } = origin;
  if (after > through)
    throw badArgs(`--to is revision ${after}, but the cluster has only reached ${through}`);
  const keptAfter = Math.max(after, oldest);
  const digest = new VersionDigest();
  await digest.addAll(cluster().versions(selection, keptAfter + 1, through));
  await digest.addAll(pages);
  const wanted = await past.without({
    user,
    ...ids,
    after,
    through,
    keptAfter,
    digest: digest.end(),
  });
  // The replay took a while, and nobody knows who has written meanwhile.
  const now = await past.state({ kind: "now" });
  if (now.origin.clusterId !== ids.clusterId || now.origin.revision < through) {
    const text = "the cluster was restored meanwhile. Nothing was changed. Run the command again";
    throw new CommandError(exitCode.error, text);
  }
  const later = past.versionsAfter(
    { kind: "revision", revision: through },
    origin,
    now.origin.revision,
  );
  const revisions = new RevisionSet();
  revisions.add(after + 1, through);
  return { wanted, now, only: { revisions, ...(await otherWrites(revisions, later)) } };
}
