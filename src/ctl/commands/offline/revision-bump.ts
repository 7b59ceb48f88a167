// The flags of `snapshot restore` and `force-new` that make watchers start over after data loss.

import { badArgs, type FlagSpec, type Flags } from "../../../cli/index.ts";

/** Leaves enough revisions below 2^53 for centuries of writes. */
const revisionBumpMax = 2 ** 50;

export const revisionBumpFlags: readonly FlagSpec[] = [
  {
    name: "bump-revision",
    type: "uint64",
    default: "0",
    usage: "amount to add to the latest revision",
  },
  {
    name: "mark-compacted",
    type: "bool",
    default: "false",
    usage: "mark all history as compacted (required with --bump-revision)",
  },
];

/** Returns the bump, or 0 for none. The two flags must be given together. Throws CommandError. */
export function revisionBumpOf(flags: Flags): number {
  const bump = Number(flags.uint64("bump-revision"));
  if (bump > revisionBumpMax) {
    throw badArgs(`--bump-revision=${bump} is more than ${revisionBumpMax}`);
  }
  if (bump > 0 !== flags.bool("mark-compacted")) {
    throw badArgs("--mark-compacted required if --revision-bump > 0");
  }
  return bump;
}
