// Decides what an undo does with each key that differs.

import { emptyBytes, toLatin1 } from "../../lib/bytes/bytes.ts";
import type { KeyDifference } from "../look-back/changes.ts";
import type { OtherWrites } from "./other-writes.ts";
import type { Write } from "./plan.ts";
import type { RevisionSet } from "./revisions.ts";

/**
 * "keep": its option is not set. "lease": left out because of a lease. "other": outside --changed-in.
 * "mixed": changed both inside it and in one of its gaps.
 */
export type UndoAction = "restore" | "overwrite" | "delete" | "keep" | "lease" | "other" | "mixed";

export interface UndoRules {
  readonly overwrites: boolean;
  readonly deletes: boolean;
  /** Limits the undo to keys whose last change was in these revisions. */
  readonly only?: OtherWrites & { readonly revisions: RevisionSet };
}

/** `living` has those leases of the wanted versions that still exist. */
export function actionFor(
  { key, from: wanted, to: current }: KeyDifference,
  { overwrites, deletes, only }: UndoRules,
  living: ReadonlySet<bigint>,
): UndoAction {
  if (only !== undefined) {
    const isOurs = current
      ? only.revisions.has(current.modRevision)
      : !only.deleted.has(toLatin1(key));
    if (!isOurs) return "other";
    if (only.mixed.has(toLatin1(key))) return "mixed";
  }
  const mayChange = wanted === undefined ? deletes : overwrites;
  if (current !== undefined && !mayChange) return "keep";
  if (wanted !== undefined && !living.has(wanted.lease)) return "lease";
  // Somebody has taken this lock, or begun this session, since the wanted state.
  const isHeld = current !== undefined && current.lease !== 0n && current.lease !== wanted?.lease;
  if (isHeld && only === undefined) return "lease";
  return current === undefined ? "restore" : wanted === undefined ? "delete" : "overwrite";
}

export function writeFor({ key, from: wanted, to: current }: KeyDifference): Write {
  const deletion = { key, value: emptyBytes, version: 0, createRevision: 0, lease: 0n };
  return { ...(wanted ?? deletion), modRevision: current?.modRevision ?? 0 } as Write;
}
