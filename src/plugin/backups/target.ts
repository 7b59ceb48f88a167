/** Reads `--to`, `--to-revision` and `--history` of `kubectl quoin restore`. */

import type { ArchiveTarget } from "../../backup/index.ts";
import { parseMoment, utcText } from "../../lib/moment.ts";
import { quoted } from "../../lib/quoted.ts";
import { hasTarget, type RestoreSource } from "../../operator/types/index.ts";
import type { Flags } from "../command-line.ts";
import { type CommandContext, Refusal } from "../context.ts";

export const targetFlags = ["to", "to-revision", "history"] as const;

/** Prints the time that `--to` was taken for. Throws TypeError. */
export function readTarget(flags: Flags, { clock, zone, stdout }: CommandContext): ArchiveTarget {
  const { to, "to-revision": revision, history } = flags;
  if (to !== undefined && revision !== undefined) {
    throw new TypeError("give --to or --to-revision, not both");
  }
  if (history !== undefined && !/^[-a-zA-Z0-9]{1,64}$/.test(history)) {
    throw new TypeError(`set --history to an ID that backup list shows; it is ${quoted(history)}`);
  }
  const within = history === undefined ? {} : { history };
  if (revision !== undefined) {
    if (/^[1-9]\d{0,14}$/.test(revision)) return { targetRevision: Number(revision), ...within };
    throw new TypeError(`set --to-revision to a whole number above 0; it is ${quoted(revision)}`);
  }
  if (to === undefined) return within;
  const moment = parseMoment(to, clock.wallMs(), zone?.() ?? "UTC");
  if ("problem" in moment) throw new TypeError(`--to ${moment.problem}`);
  stdout(`The target time is ${moment.text}\n`);
  return { targetTime: utcText(moment.ms), ...within };
}

/** `stored` is the result of a dry run. An older definition drops a target without an error. */
export function checkTargetKept(asked: RestoreSource, stored: RestoreSource | undefined): void {
  if (!hasTarget(asked) || hasTarget(stored)) return;
  throw new Refusal(
    "upgrade the operator and its definitions: the installed ones cannot restore to a target. Nothing was changed",
  );
}
