// Checks that a restore to a time or a revision tells of every other cluster that really ran then.

import type { Life } from "../model/life.ts";
import type { Scene } from "../scene.ts";
import { timeText } from "../world.ts";
import type { Attempt } from "./attempt.ts";
import { isListed } from "./ledger.ts";
import { haveIds, isNamed, mayBeMisdated } from "./lines.ts";

/**
 * `given` are the lives that had the restored state, and `timeMs` is its true time. Returns a sentence
 * about a life of the same name that ran then with other data, and that the restore has passed over.
 */
export function passedRival(
  scene: Scene,
  attempt: Attempt,
  given: readonly Life[],
  timeMs: number,
): string | undefined {
  const { clocks, ledger } = scene;
  const { name, startMs, warning } = attempt;
  const isAlive = (life: Life): boolean =>
    life.startMs < timeMs - clocks.toleranceMs && timeMs + clocks.toleranceMs < life.endMs;
  // A source that has handed over serves no client until it is reopened.
  const isClosed = (life: Life): boolean =>
    ledger.handedOver.has(life) &&
    given.some((it) => it.descent.includes(life) && life.last.atMs < it.startMs);
  // A cluster of which the storage has nothing cannot be known.
  const isStored = (life: Life): boolean =>
    ledger.intactBackups(name, startMs).some((it) => it.life === life);
  const rivals = scene
    .livesOf(name)
    .filter((it) => !given.includes(it) && isAlive(it) && !isClosed(it) && isStored(it));
  const what = (rival: Life): string =>
    `${given.at(-1)} at ${timeText(timeMs)}, when ${rival} ran too`;
  const unnamed = rivals.find((it) => !isNamed(scene, it, warning));
  if (unnamed !== undefined) return `silently gave ${what(unnamed)}`;
  const proven = rivals.find((it) => hasStoredAround(scene, attempt, it, given, timeMs));
  return proven && `only warned, and gave ${what(proven)}`;
}

/** Whether the storage proves that the rival ran at this time, and beside the given lives. */
function hasStoredAround(
  scene: Scene,
  { name, target, startMs }: Attempt,
  rival: Life,
  given: readonly Life[],
  timeMs: number,
): boolean {
  const { clocks, ledger } = scene;
  // A revision has no exact time.
  if (target.kind !== "time" || ledger.isHarmed(name) || mayBeMisdated(scene, startMs))
    return false;
  if (!haveIds(scene, [rival, ...given])) return false;
  const backupsOf = (life: Life) => ledger.goodBackups(life, startMs).filter(isListed);
  const hasBefore = (life: Life): boolean =>
    backupsOf(life).some(({ storedMs }) => storedMs < timeMs - clocks.toleranceMs);
  const hasAfter = (life: Life): boolean =>
    backupsOf(life).some(({ by }) => by.startMs > timeMs + clocks.toleranceMs);
  return hasBefore(rival) && hasAfter(rival) && given.every((it) => hasBefore(it) && hasAfter(it));
}
