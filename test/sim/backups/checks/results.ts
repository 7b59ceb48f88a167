// Checks a restore or a promotion that has succeeded against the states that the clusters really had.

import type { ClockFault } from "../model/clocks.ts";
import type { Life, State } from "../model/life.ts";
import type { Restored } from "../outside/replay.ts";
import type { Scene } from "../scene.ts";
import { timeText } from "../world.ts";
import type { Attempt } from "./attempt.ts";
import { isDated, isSurelyBefore, stateText } from "./claims.ts";
import { passedOriginal } from "./copies.ts";
import { isListed, type StoredBackup } from "./ledger.ts";
import {
  firstStoreMs,
  haveIds,
  isNamed,
  lateSegments,
  mayBeMisdated,
  surelyDiverged,
  surelyDivergedByBackups,
  sureSuccessor,
} from "./lines.ts";
import { passedRival } from "./rivals.ts";

/** A sentence about what is wrong. */
type Finding = string | undefined;

/** Undefined if any life explains the result. Otherwise the finding for the latest. */
function ofAny(lives: readonly Life[], check: (life: Life) => Finding): Finding {
  const findings = lives.map(check);
  return findings.includes(undefined) ? undefined : findings.at(-1);
}

/** The checks that hold for every kind of target. Returns the lives that had the state. */
export function checkState(scene: Scene, attempt: Attempt, restored: Restored): Life[] {
  const { program, report, name } = attempt;
  const fail = (rule: string, finding: Finding): void => {
    if (finding !== undefined) scene.world.fail(rule, `${program.name} ${finding}`);
  };
  const lives = scene.livesOf(name).filter((it) => it.had(restored));
  const { reached } = report;
  if (lives.length === 0 || (reached && reached.revision !== restored.revision)) {
    fail(
      "a restored state has existed",
      `made a revision ${restored.revision} that no cluster had`,
    );
    return [];
  }
  if (reached && !scene.clocks.wasShownBlindly(Date.parse(reached.time))) {
    const check = (life: Life) => passedWrite(scene, life, restored, Date.parse(reached.time));
    fail("the reported time passes no missing write", ofAny(lives, check));
  }
  fail("no revision is repeated", repeatedRevision(scene, attempt, restored));
  return lives;
}

export function checkResult(scene: Scene, attempt: Attempt, restored: Restored): void {
  const { target, program } = attempt;
  const lives = checkState(scene, attempt, restored);
  if (lives.length === 0) return;
  let finding: Finding;
  if (target.kind === "time")
    finding = wrongForTime(scene, attempt, target.timeMs, lives, restored);
  else if (target.kind === "newest") finding = wrongForNewest(scene, attempt, lives, restored);
  else if (target.kind === "revision")
    finding = wrongForRevision(scene, attempt, target.revision, lives);
  else if (restored.hash !== target.backup.image.hash) finding = "restored another backup";
  if (finding !== undefined)
    scene.world.fail(`a restore gives its target (${target.kind})`, `${program.name} ${finding}`);
}

export function passedWrite(
  scene: Scene,
  life: Life,
  { revision }: Pick<State, "revision">,
  timeMs: number,
): Finding {
  const next = life.at(revision + 1);
  if (next === undefined || !isSurelyBefore(scene, next, timeMs)) return undefined;
  return `has the time ${timeText(timeMs)}, but lacks ${stateText(next)}`;
}

function wrongForTime(
  scene: Scene,
  attempt: Attempt,
  timeMs: number,
  lives: readonly Life[],
  restored: Restored,
): Finding {
  const { report, startMs } = attempt;
  const { clocks } = scene;
  const { toleranceMs } = clocks;
  const isBlind = clocks.wasShownBlindly(timeMs);
  const uncertain = report.reached?.uncertain;
  const finding = ofAny(lives, (life) => {
    const state = life.at(restored.revision) as State;
    if (state.atMs > timeMs + toleranceMs && isDated(scene, state) && !isBlind)
      return `to ${timeText(timeMs)} has ${stateText(state)}`;
    if (isBlind && !isAfterReturn(scene, life, timeMs, startMs)) return undefined;
    if (uncertain === undefined) {
      if (timeMs > life.endMs + toleranceMs) return `gave ${life}, which had ended by then`;
      return passedWrite(scene, life, restored, timeMs);
    }
    // A range excuses writes only until the next one that every clock saw rightly.
    const exact = life.states.find(
      (it) => it.revision > state.revision && isExact(scene, it) && it.atMs < timeMs - toleranceMs,
    );
    if (exact !== undefined) return `to ${timeText(timeMs)} calls ${stateText(exact)} uncertain`;
    return passedWrite(scene, life, restored, Date.parse(uncertain.from));
  });
  return finding ?? (isBlind ? undefined : passedRival(scene, attempt, lives, timeMs));
}

/**
 * Whether a clock had only jumped over this time, and the archive has been growing since its return.
 * A history that began during the jump has no earlier time that would show the jump.
 */
function isAfterReturn(
  { clocks, ledger }: Scene,
  life: Life,
  timeMs: number,
  atMs: number,
): boolean {
  const blind = clocks.faults.filter(({ isBlind }) => isBlind);
  const backMs = Math.max(...blind.map(({ toMs }) => toMs));
  const isLong = ({ errorMs }: ClockFault): boolean => errorMs >= 3_600_000;
  const isIn = (ms: number): boolean => blind.some((it) => it.fromMs - 5000 < ms && ms < it.toMs);
  const wentOn = ledger.segments.some(
    (it) => it.life === life && it.storedMs > timeMs + 20_000 && it.storedMs < atMs,
  );
  return (
    blind.length > 0 &&
    blind.every(isLong) &&
    timeMs > backMs + 20_000 &&
    wentOn &&
    !ledger.records.some((it) => isIn(it.storedMs))
  );
}

/** Whether the write went to the archivers at once, while no clock was wrong. */
const isExact = ({ clocks }: Scene, { atMs, sentMs, isLive }: State): boolean =>
  isLive === true &&
  sentMs !== undefined &&
  sentMs - atMs < 1000 &&
  clocks.during(atMs - 5000, sentMs).length === 0;

function wrongForNewest(
  scene: Scene,
  attempt: Attempt,
  lives: readonly Life[],
  restored: Restored,
): Finding {
  const { ledger } = scene;
  const { name, startMs, target, program } = attempt;
  if (target.kind === "newest" && target.history !== undefined) {
    const life = ledger.histories.get(target.history) as Life;
    return lives.some((it) => it.descent.includes(life)) ? undefined : `did not give ${life}`;
  }
  const ordered = scene
    .livesOf(name)
    .flatMap((life) => ledger.goodBackups(life, startMs))
    .filter((it) => hasOrder(scene, it));
  const wanted = scene.livesOf(name).findLast((life) => ordered.some((it) => it.life === life));
  const given = lives.at(-1) as Life;
  if (wanted === undefined || given.id > wanted.id) return undefined;
  // A cluster that stores only after a twin has begun passes for the later one. So does a rolled-back
  // data directory, whose first objects may pass for its parent's.
  const isTwinNamed =
    (given.birth === "rollback" || firstStoreMs(scene, given) > wanted.startMs) &&
    given.ranBeside(wanted) &&
    isNamed(scene, wanted, attempt.warning);
  if (given !== wanted && !isTwinNamed && !mayPassForLater(scene, given, wanted))
    return `gave ${given}, although ${wanted} came later and has a backup`;
  const diverged =
    surelyDiverged(scene, given, startMs) ?? surelyDivergedByBackups(scene, given, startMs);
  if (diverged !== undefined && scene.livesOf(name).at(-1) === given)
    return `chose ${given}, although ${diverged} has diverged from it`;
  const original = passedOriginal(scene, attempt, given);
  if (original !== undefined) return `took the copy ${given}, although ${original} may be alive`;
  // A lookup that cannot list the other names only warns.
  const successor = program.storageFaultMs === 0 && sureSuccessor(scene, given, startMs);
  if (successor) return `gave ${given}, although ${successor} has taken over from it`;
  const newer = ordered.findLast(
    (it) => it.life === given && it.image.revision > restored.revision,
  );
  if (newer !== undefined) return `lacks the writes of ${newer.key}`;
  return lostWrite(scene, given, restored, startMs);
}

/** Whether anything shows where the backup stands. That is in doubt only if its Job could not list the storage. */
function hasOrder(scene: Scene, backup: StoredBackup): boolean {
  const { manifest, life, storedMs } = backup;
  if (isListed(backup)) return true;
  // The Job cannot see that its member's data directory was rolled back. Its base is then only unfit.
  if (manifest?.archive && life.birth === "rollback") return false;
  // The ID and the revision order it after what the Jobs that could list have stored of its life.
  const others = scene.ledger.backups.filter((it) => it.life === life && it !== backup);
  const isKnown =
    others.every(isListed) &&
    others.some((it) => it.manifest?.verified && !(it.harmedMs ?? it.goneMs));
  if (isKnown && life.birth !== "rollback" && haveIds(scene, [life])) return true;
  // Only its time is left. A clock that was wrong by then may have misdated either side.
  return !mayBeMisdated(scene, storedMs);
}

/** Whether `earlier` has outlived `later`, and the storage cannot show that it began first. */
function mayPassForLater(scene: Scene, earlier: Life, later: Life): boolean {
  const { ledger } = scene;
  const times = ledger.outputOf(later).map(({ storedMs }) => storedMs);
  // A copied disk looks like a move, so the original begins the new line.
  if (later.isCopy && earlier.ranBeside(later)) return true;
  const isKnown =
    firstStoreMs(scene, earlier) < later.startMs && !ledger.isHarmed(later.owner.name);
  if (isKnown && haveIds(scene, [earlier, later])) return false;
  // The later life's last segments pass for those of a stopping archiver.
  const silentMs = times.at(-1 - lateSegments) ?? times[0] ?? 0;
  const begun = scene.swarm.isArchived ? ledger.records : ledger.backups;
  return (
    earlier.ranBeside(later) && begun.some((it) => it.life === earlier && it.storedMs > silentMs)
  );
}

/** A write that a status from before `atMs` has called restorable, and that the state lacks. */
export function lostWrite(scene: Scene, life: Life, restored: Restored, atMs: number): Finding {
  const claim = scene.claims.lastOf(life, atMs);
  if (claim === undefined || scene.clocks.wasShownBlindly(claim.completeMs)) return undefined;
  // Nothing shows the loss of the very last segments, or of a history's only base.
  const isLost = scene.ledger.all.some((it) => it.life === life && it.harmedMs && it.goneMs);
  return isLost ? undefined : passedWrite(scene, life, restored, claim.completeMs);
}

function wrongForRevision(
  scene: Scene,
  attempt: Attempt,
  revision: number,
  lives: readonly Life[],
): Finding {
  const { name, startMs } = attempt;
  const restored = attempt.restored as Restored;
  if (restored.revision !== revision) return `gave revision ${restored.revision}, not ${revision}`;
  const { atMs } = (lives[0] as Life).at(revision) as State;
  const passed = passedRival(scene, attempt, lives, atMs);
  if (passed !== undefined || scene.ledger.isHarmed(name)) return passed;
  const other = scene
    .livesOf(name)
    .find((life) => !life.had(restored) && isRevisionClaimed(scene, life, revision, startMs));
  return other && `chose one revision ${revision}, although ${other} has another`;
}

/** Whether the write of this revision lies well inside a time that a status has called restorable. */
export function isRevisionClaimed(scene: Scene, life: Life, revision: number, atMs: number) {
  const { claims, clocks } = scene;
  const state = life.at(revision);
  // A rollback may have removed the write before it was archived.
  const isArchived = scene.ledger.segments.some(
    (it) => it.life === life && it.revision >= revision,
  );
  if (!isArchived || state?.write === undefined || state.life !== life || !isDated(scene, state))
    return false;
  const fromMs = state.atMs - clocks.toleranceMs;
  const toMs = state.atMs + clocks.toleranceMs;
  const { history } = claims.lastOf(life, fromMs) ?? {};
  const atEnd = claims.cover(life.owner.name, toMs, atMs);
  return claims
    .cover(life.owner.name, fromMs, atMs)
    .some((it) => it.history === history && it.isArchiving && atEnd.includes(it));
}

function repeatedRevision(scene: Scene, attempt: Attempt, restored: Restored): Finding {
  const { ledger } = scene;
  const { name, bump, startMs, program } = attempt;
  if (bump === 0) return restored.bump === 0 ? undefined : "bumped although the bump is 0";
  // A storage that fails cannot show anything. The report then warns.
  if (program.storageFaultMs >= startMs) return undefined;
  const source = scene.lives[restored.life] as Life;
  // Only records link a history to one whose hold was released.
  const isLinked = !ledger.records.some((it) => it.name === name && it.harmedMs);
  const isRelative = (life: Life): boolean =>
    life.owner.name === name ||
    (life.parent === source && life.isOfArchive && isLinked && !ledger.isHarmed(life.owner.name));
  const names = new Set(scene.lives.filter(isRelative).map(({ owner }) => owner.name));
  const shown = [
    ...[...names].flatMap((it) => ledger.intactBackups(it, startMs)),
    ...ledger.segments.filter((it) => it.storedMs < startMs && !ledger.isHarmed(it.name)),
  ].filter((it) => isRelative(it.life) && it.goneMs === undefined);
  const first = restored.revision + restored.bump;
  const higher = shown.find((it) => ("image" in it ? it.image : it).revision > first);
  return higher && `begins at revision ${first}, below that of ${higher.key}`;
}
