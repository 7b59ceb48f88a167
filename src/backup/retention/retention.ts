/**
 * Decides which backups a schedule keeps. Does no I/O.
 * Terms: src/backup/DESIGN.md#terms
 */

import { assert } from "../../lib/assert.ts";
import { newestFirst } from "../catalog/manifests.ts";
import type { RetentionRules } from "../options.ts";
import type { Manifest } from "../types.ts";

/** Which rule keeps an artifact. */
type Reason =
  | "no rules"
  | "newest"
  | "second newest"
  | "newest verified"
  | "last"
  | "age"
  | "day"
  | "week"
  | "month";

interface Retained {
  /** Newest first. */
  readonly kept: readonly { readonly manifest: Manifest; readonly why: readonly Reason[] }[];
  /** Oldest first, as they are to be deleted. */
  readonly dropped: readonly Manifest[];
}

const dayMs = 86_400_000;

/**
 * Splits one schedule's artifacts into kept and dropped, by their sequence and their start times.
 * Always keeps the newest, the newest verified, and the newest verified one taken with a quorum. No
 * later call with the same rules needs a dropped artifact, so it does not matter how often
 * retention runs.
 */
export function retain(
  manifests: readonly Manifest[],
  rules: RetentionRules,
  nowMs: number,
): Retained {
  for (const rule of Object.values(rules)) {
    assert(rule === undefined || rule >= 0, "retention rules are not negative");
  }
  const inOrder = manifests.toSorted(newestFirst);
  const reasons = new Map<Manifest, Reason[]>(inOrder.map((it) => [it, []]));
  const want = (reason: Reason, wanted: readonly (Manifest | undefined)[]) => {
    for (const manifest of wanted) if (manifest !== undefined) reasons.get(manifest)?.push(reason);
  };

  const hasRules = Object.values(rules).some((rule) => rule !== undefined && rule > 0);
  if (!hasRules) want("no rules", inOrder);
  want("newest", [inOrder[0]]);
  const verified = inOrder.filter((it) => it.verified !== undefined);
  const withQuorum = verified.find((it) => !it.possiblyStale);
  want("newest verified", verified[0] === withQuorum ? [withQuorum] : [verified[0], withQuorum]);
  want("last", inOrder.slice(0, rules.keepLast ?? 0));
  const { maxAgeMs = 0 } = rules;
  // A backup is not older than the one before it, whatever its Job's clock said.
  const isYoung = (manifest: Manifest, at: number): boolean =>
    nowMs - Math.max(timeOf(manifest), timeOf(inOrder[at + 1] ?? manifest)) <= maxAgeMs;
  if (maxAgeMs > 0) want("age", inOrder.filter(isYoung));
  want("day", firstOfEach(inOrder, dayOf, rules.keepDaily));
  want("week", firstOfEach(inOrder, weekOf, rules.keepWeekly));
  want("month", firstOfEach(inOrder, monthOf, rules.keepMonthly));
  // After a mistake, a user takes a backup by hand. The one before it is the last with the data.
  if (rules.keepDaily || rules.keepWeekly || rules.keepMonthly) want("second newest", [inOrder[1]]);

  const kept = inOrder.map((manifest) => ({ manifest, why: reasons.get(manifest) ?? [] }));
  return {
    kept: kept.filter(({ why }) => why.length > 0),
    dropped: kept
      .filter(({ why }) => why.length === 0)
      .map(({ manifest }) => manifest)
      .reverse(),
  };
}

const timeOf = (manifest: Manifest): number => Date.parse(manifest.startTime);
const dayOf = (ms: number): number => Math.floor(ms / dayMs);
/** ISO weeks begin on Mondays; day 0, 1 January 1970, was a Thursday. */
const weekOf = (ms: number): number => Math.floor((dayOf(ms) + 3) / 7);
function monthOf(ms: number): number {
  const date = new Date(ms);
  return date.getUTCFullYear() * 12 + date.getUTCMonth();
}

/**
 * Picks one artifact from each of the last `count` periods that have any: the first verified one,
 * or the first if none is verified. So a later run of the same period displaces nothing.
 */
function firstOfEach(
  inOrder: readonly Manifest[],
  periodOf: (ms: number) => number,
  count = 0,
): Manifest[] {
  const chosen = new Map<number, Manifest>();
  for (const manifest of inOrder) {
    const period = periodOf(timeOf(manifest));
    const present = chosen.get(period);
    // A wrong clock may have put another period between two backups of one, so all are visited.
    const isChosen =
      present === undefined
        ? chosen.size < count
        : present.verified === undefined || manifest.verified !== undefined;
    if (isChosen) chosen.set(period, manifest);
  }
  return [...chosen.values()];
}
