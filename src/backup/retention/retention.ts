/** Decides which backups a schedule keeps. Does no I/O. */

import { assert } from "../../lib/assert.ts";
import type { RetentionRules } from "../options.ts";
import type { Manifest } from "../types.ts";

/** Which rule keeps an artefact. */
type Reason = "no rules" | "newest" | "newest verified" | "last" | "age" | "day" | "week" | "month";

interface Retained {
  /** Newest first. */
  readonly kept: readonly { readonly manifest: Manifest; readonly why: readonly Reason[] }[];
  /** Oldest first, as they are to be deleted. */
  readonly dropped: readonly Manifest[];
}

const dayMs = 86_400_000;

/**
 * Splits one schedule's artefacts into kept and dropped, by the start time of their snapshots.
 * Always keeps the newest, the newest verified, and the newest verified one taken with a quorum. No
 * later call with the same rules needs a dropped artefact, so it does not matter how often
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
  const newestFirst = [...manifests].sort(
    (a, b) => timeOf(b) - timeOf(a) || (a.key < b.key ? 1 : -1),
  );
  const reasons = new Map<Manifest, Reason[]>(newestFirst.map((it) => [it, []]));
  const want = (reason: Reason, wanted: readonly (Manifest | undefined)[]) => {
    for (const it of wanted) if (it !== undefined) reasons.get(it)?.push(reason);
  };

  const hasRules = Object.values(rules).some((rule) => rule !== undefined && rule > 0);
  if (!hasRules) want("no rules", newestFirst);
  want("newest", [newestFirst[0]]);
  const verified = newestFirst.filter((it) => it.verified !== undefined);
  const whole = verified.find((it) => !it.possiblyStale);
  want("newest verified", verified[0] === whole ? [whole] : [verified[0], whole]);
  want("last", newestFirst.slice(0, rules.keepLast ?? 0));
  const { maxAgeMs = 0 } = rules;
  if (maxAgeMs > 0) {
    want(
      "age",
      newestFirst.filter((it) => nowMs - timeOf(it) <= maxAgeMs),
    );
  }
  want("day", newestOfEach(newestFirst, dayOf, rules.keepDaily));
  want("week", newestOfEach(newestFirst, weekOf, rules.keepWeekly));
  want("month", newestOfEach(newestFirst, monthOf, rules.keepMonthly));

  const kept = newestFirst.map((manifest) => ({ manifest, why: reasons.get(manifest) ?? [] }));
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
 * Picks one artefact from each of the last `count` periods that have any: the newest verified one,
 * or the newest if none is verified.
 */
function newestOfEach(
  newestFirst: readonly Manifest[],
  periodOf: (ms: number) => number,
  count = 0,
): Manifest[] {
  const chosen = new Map<number, Manifest>();
  for (const manifest of newestFirst) {
    const period = periodOf(timeOf(manifest));
    const present = chosen.get(period);
    if (present === undefined) {
      if (chosen.size === count) break;
      chosen.set(period, manifest);
    } else if (present.verified === undefined && manifest.verified !== undefined) {
      chosen.set(period, manifest);
    }
  }
  return [...chosen.values()];
}
