// Decides what an undo does with each key that differs.

import { CommandError, exitCode } from "../../ctl/program/index.ts";
import { emptyBytes, toLatin1 } from "../../lib/bytes.ts";
import type { KeyDifference } from "../changes.ts";
import { isDeletion, type KeyVersion, type Pages } from "../past/types.ts";
import type { Write } from "./plan.ts";
import type { RevisionSet } from "./revisions.ts";

/** "keep": its option is not set. "lease": left out because of a lease. "other": outside --changed-in. */
export type UndoAction = "restore" | "overwrite" | "delete" | "keep" | "lease" | "other";

export interface UndoRules {
  readonly overwrites: boolean;
  readonly deletes: boolean;
  /** Limits the undo to keys whose last change was in these revisions. */
  readonly only?: {
    readonly revisions: RevisionSet;
    /** The keys, as latin1, that other revisions have deleted since the wanted state. */
    readonly deletedByOthers: ReadonlySet<string>;
  };
}

/** `from` is the wanted version, and `to` the current one. `living` has the leases of `from` that live. */
export function actionFor(
  { key, from, to }: KeyDifference,
  { overwrites, deletes, only }: UndoRules,
  living: ReadonlySet<bigint>,
): UndoAction {
  if (only !== undefined) {
    const isOurs = to
      ? only.revisions.has(to.modRevision)
      : !only.deletedByOthers.has(toLatin1(key));
    if (!isOurs) return "other";
  }
  if (to !== undefined && !(from === undefined ? deletes : overwrites)) return "keep";
  if (from !== undefined && !living.has(from.lease)) return "lease";
  // Somebody has taken this lock, or begun this session, since the wanted state.
  const isHeld = to !== undefined && to.lease !== 0n && to.lease !== from?.lease;
  if (isHeld && only === undefined) return "lease";
  return to === undefined ? "restore" : from === undefined ? "delete" : "overwrite";
}

export function writeFor({ key, from, to }: KeyDifference): Write {
  const deletion = { key, value: emptyBytes, version: 0, createRevision: 0, lease: 0n };
  return { ...(from ?? deletion), modRevision: to?.modRevision ?? 0 } as Write;
}

/** The names are held in memory. This many of a usual length take about 60 MiB. */
const deletedBytesMax = 64 << 20;
const bytesOfEntry = 64;

/** A missing key has no revision, so only the history tells who deleted it last. */
export async function deletedOutside(
  revisions: RevisionSet,
  versions: Pages,
): Promise<Set<string>> {
  const deleted = new Set<string>();
  let bytes = 0;
  const take = (kv: KeyVersion): void => {
    const key = toLatin1(kv.key);
    if (deleted.delete(key)) bytes -= key.length + bytesOfEntry;
    if (!isDeletion(kv) || revisions.has(kv.modRevision)) return;
    deleted.add(key);
    bytes += key.length + bytesOfEntry;
  };
  for await (const page of versions) {
    page.forEach(take);
    if (bytes <= deletedBytesMax) continue;
    const text = `revisions outside --changed-in have deleted over ${deleted.size} keys. Use a longer prefix`;
    throw new CommandError(exitCode.error, text);
  }
  return deleted;
}
