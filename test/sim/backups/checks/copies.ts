// Checks that a copy neither deletes nor replaces its original, and that the wait for the original ends.

import type { Life } from "../model/life.ts";
import type { Program } from "../program.ts";
import type { Scene } from "../scene.ts";
import { dayMs } from "../swarm.ts";
import type { Attempt } from "./attempt.ts";
import { isListed, type StoredBackup } from "./ledger.ts";
import { firstStoreMs, haveIds, isNamed, shownLives } from "./lines.ts";

const weekMs = 7 * dayMs;

export const siteOfProgram = ({ command }: Program): string | undefined =>
  command.env?.["BACKUP_SITE"];

export const refusesCopy = ({ report }: Pick<Attempt, "report">): boolean =>
  report.reason === "AmbiguousSource" && report.message.startsWith("A restored copy has stored");

const lastStoreMs = ({ ledger }: Scene, life: Life): number =>
  ledger.outputOf(life).at(-1)?.storedMs ?? 0;

const mayBeElsewhere = (a: Life, b: Life): boolean =>
  a.address !== b.address || a.sites.union(b.sites).size > 1;

const isSurelyElsewhere = (a: Life, b: Life): boolean =>
  a.address !== b.address || (a.sites.size > 0 && a.sites.isDisjointFrom(b.sites));

/** The longest that a program may wait for this life: a week, or two of its longest pauses. */
export function longestWaitMs({ ledger }: Scene, life: Life): number {
  const own = ledger.backups.filter((it) => it.life.firstOfId === life.firstOfId && it.manifest);
  const pauses = own.map((it, at) => it.storedMs - (own[at - 1] ?? it).storedMs);
  // Pauses are recorded in whole hours.
  return Math.max(weekMs, 2 * Math.max(0, ...pauses) + 3_600_000);
}

/** Whether the refusal names a life, and a later one elsewhere that has not yet stored through the wait. */
export function mayWaitForOriginal(scene: Scene, attempt: Attempt): boolean {
  const { name, startMs, report, program } = attempt;
  const { ledger, clocks } = scene;
  const lives = scene.livesOf(name);
  const named = lives.filter((it) => isNamed(scene, it, report.message));
  const site = siteOfProgram(program);
  const isOver = (original: Life, copy: Life): boolean => {
    const sinceMs = Math.max(lastStoreMs(scene, original), firstStoreMs(scene, copy));
    const last = ledger.goodBackups(copy, startMs).at(-1);
    const endMs = sinceMs + longestWaitMs(scene, original);
    return clocks.faults.length === 0 && (last?.by.startMs ?? 0) > endMs;
  };
  // The first objects of a rolled-back data directory may be in its parent's line.
  const isOfReader = ({ sites, birth }: Life): boolean =>
    site !== undefined && birth !== "rollback" && sites.size === 1 && sites.has(site);
  return named.some((original) =>
    named.some(
      (copy) =>
        firstStoreMs(scene, original) < lastStoreMs(scene, copy) &&
        original !== copy &&
        mayBeElsewhere(original, copy) &&
        !isOfReader(copy) &&
        !isOver(original, copy),
    ),
  );
}

/** The parent of a restored copy that a restore has taken, although the parent has stored within a week. */
export function passedOriginal(scene: Scene, attempt: Attempt, given: Life): Life | undefined {
  const { name, startMs, program } = attempt;
  const { ledger, clocks, world, swarm } = scene;
  const { parent } = given;
  const lives = scene.livesOf(name);
  if (given.birth !== "restore" || parent?.owner.name !== name || swarm.isPair) return undefined;
  if (!haveIds(scene, lives) || ledger.isHarmed(name) || clocks.faults.length > 0) return undefined;
  const isExempt =
    given.sites.has(siteOfProgram(program) ?? "") ||
    given.descent.some(({ isPromoted }) => isPromoted) ||
    shownLives(scene, name, startMs).some((it) => it !== given && !isSurelyElsewhere(it, given));
  const last = ledger.goodBackups(parent, startMs).findLast((it) => isListed(it) && !it.goneMs);
  const isRecent = last !== undefined && world.nowMs < last.by.startMs + weekMs;
  return !isExempt && isRecent && firstStoreMs(scene, parent) < given.startMs ? parent : undefined;
}

/** Whether the programs of `deleters` had to spare this backup of another life, because they may be a copy's. */
export function isSparedFrom(
  scene: Scene,
  backup: StoredBackup,
  deleters: readonly Life[],
): boolean {
  const { world, clocks, ledger } = scene;
  const { life, name } = backup;
  const lives = scene.livesOf(name);
  const isInWeek = (sinceMs: number): boolean =>
    world.nowMs < sinceMs + weekMs - clocks.toleranceMs;
  if (clocks.faults.length > 0 || !isListed(backup)) return false;
  if (deleters.some(({ sites }) => !sites.isDisjointFrom(life.sites))) return false;
  if (deleters.every((it) => it.isCopy && it.parent === life)) {
    const last = ledger.goodBackups(life, world.nowMs).at(-1) ?? backup;
    // Only the last two earlier places are spared.
    const places = lives.filter((it) => it.firstOfId === life.firstOfId && it.isCopy).length;
    return places + life.sites.size <= 2 && isInWeek(last.by.startMs);
  }
  // A data directory whose rollback was not detected shares a line with its parent.
  if (lives.some((it) => it.birth === "rollback" && [it, it.parent].includes(life))) return false;
  const doubtful = lives.find((it) => it.id > life.id && !it.sharesSiteWith(life));
  return isInWeek(doubtful?.startMs ?? 0) || (life.sites.size === 0 && isInWeek(life.endMs));
}
