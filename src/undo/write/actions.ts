// Decides what an undo does with each key that differs.

import { emptyBytes, toLatin1 } from "../../lib/bytes.ts";
import type { KeyDifference } from "../changes.ts";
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

/** `from` is the wanted version, and `to` the current one. `living` has the leases of `from` that live. */
export function actionFor(
  { key, from, to }: KeyDifference,
  { overwrites, deletes, only }: UndoRules,
  living: ReadonlySet<bigint>,
): UndoAction {
  if (only !== undefined) {
    const isOurs = to ? only.revisions.has(to.modRevision) : !only.deleted.has(toLatin1(key));
    if (!isOurs) return "other";
    if (only.mixed.has(toLatin1(key))) return "mixed";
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
