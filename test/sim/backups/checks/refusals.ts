// Demands a true reason for each restore that fails. A needless refusal is a bug too.

import { isDeepStrictEqual } from "node:util";
import type { Life } from "../model/life.ts";
import type { Scene } from "../scene.ts";
import { roundMs } from "../swarm.ts";
import type { Attempt } from "./attempt.ts";
import { mayWaitForOriginal, refusesCopy } from "./copies.ts";
import type { StoredBackup, StoredSegment } from "./ledger.ts";
import {
  hasBackdatedLine,
  hasResumed,
  hasReturned,
  hasReusedLine,
  hasSplitLog,
  hasUnrelated,
  haveIds,
  mayBeMisdated,
  mayHaveDiverged,
  mayHaveSuccessor,
  shownLives,
} from "./lines.ts";
import { isRevisionClaimed } from "./results.ts";

export function checkRefusal(scene: Scene, attempt: Attempt): void {
  const { report, program, target } = attempt;
  if (hasReason(scene, attempt)) return;
  const how = `${program.name} failed with ${report.reason}: ${report.message}`;
  scene.world.fail(`a refusal has a reason (${target.kind})`, how);
}

function hasReason(scene: Scene, attempt: Attempt): boolean {
  const { report, program } = attempt;
  switch (report.reason) {
    case "Interrupted":
      return program.isStopping;
    case "DestinationUnreachable":
      return program.storageFaultMs > 0;
    case "KeyMissing":
      return mayLackKey(scene, attempt) || !isOwed(scene, attempt);
    case "AmbiguousSource":
      return mayBeAmbiguous(scene, attempt);
    default:
      return (
        isBaseDisputed(scene, attempt) ||
        isForked(scene, attempt) ||
        isKeysOnlyBaseHarmed(scene, attempt) ||
        isBeforeOwnBase(scene, attempt) ||
        !isOwed(scene, attempt)
      );
  }
}

/**
 * Whether a restore with one key names a base that is really harmed, and its life's intact ones have other keys.
 * `isOwed` counts those bases, but this restore cannot open them.
 */
function isKeysOnlyBaseHarmed({ ledger }: Scene, attempt: Attempt): boolean {
  const { name, keys, report, startMs } = attempt;
  const base = ledger.backups.find((it) => it.harmedMs && report.message.startsWith(it.key));
  const isAlike = ({ life, manifest }: StoredBackup): boolean =>
    life === base?.life && isDeepStrictEqual(manifest?.encryption, base.manifest?.encryption);
  return (
    keys.length === 1 && base !== undefined && !ledger.intactBackups(name, startMs).some(isAlike)
  );
}

/**
 * Whether only a backup of another schedule had the time, and has expired. A status counts every base,
 * but the window is kept from the archiver's first own one.
 */
function isBeforeOwnBase({ ledger }: Scene, { target }: Attempt): boolean {
  if (target.kind !== "time") return false;
  return [...ledger.histories.keys()].some((history) => {
    const bases = ledger.backups.filter((it) => it.manifest?.archive?.histories.includes(history));
    const schedule = bases.find(({ by }) => by.name.startsWith("base"))?.manifest?.schedule;
    const earlier = bases.filter((it) => (it.manifest?.archive?.timeMs ?? 0) <= target.timeMs);
    return (
      schedule !== undefined &&
      earlier.length > 0 &&
      earlier.every((it) => it.goneMs !== undefined && it.manifest?.schedule !== schedule)
    );
  });
}

/**
 * Whether the refusal names a history in which two archivers have really stored different writes as one entry.
 * Both writes were committed, and nothing in the storage says which one a rollback removed.
 */
function isForked({ ledger }: Scene, { report }: Attempt): boolean {
  const [, history] = /history (\w+) holds the logs of two clusters/.exec(report.message) ?? [];
  const segments = ledger.segments.filter((it) => it.history === history && !it.isMerged);
  const differ = (a: StoredSegment, b: StoredSegment): boolean =>
    a.life.log
      .slice(0, Math.min(a.last, b.last))
      .some((entry, at) => !isDeepStrictEqual(entry, b.life.log[at]));
  return segments.some((a) =>
    segments.some(
      (b) => a.by !== b.by && a.life.id < b.life.id && b.after < a.last && differ(a, b),
    ),
  );
}

/**
 * Whether the refusal names a base that was really taken while a clock was wrong.
 * Its manifest has the member's time and the Job's, and no third one to decide between them.
 */
function isBaseDisputed({ ledger, clocks }: Scene, { report }: Attempt): boolean {
  const [, key] = /^The clocks disagree about (\S+):/.exec(report.message) ?? [];
  const base = ledger.backups.find((it) => it.key === key);
  return base !== undefined && clocks.during(base.image.takenMs - 5000, base.storedMs).length > 0;
}

/**
 * Only a restore with the newest key alone lacks one. That key opens what its archiver calls restorable,
 * once it has had a round of upkeep to see what an archiver with another key has stored.
 */
function mayLackKey(scene: Scene, { name, keys, target, startMs }: Attempt): boolean {
  const { claims, ledger, swarm } = scene;
  const claim = claims.all.findLast((it) => it.life.owner.name === name && it.atMs <= startMs);
  const others = claims.all.filter((it) => it.key !== undefined && !keys.includes(it.key));
  const isCurrent = claim?.isArchiving && claim.key !== undefined && keys.includes(claim.key);
  const writers = new Set(others.map(({ by }) => by));
  // An archiver begins with a round.
  const seenMs = Math.max(startMs - roundMs, claim?.by.startMs ?? 0);
  const isQuiet =
    others.every(({ atMs }) => atMs < (claim?.atMs ?? 0)) &&
    !ledger.segments.some(({ by, storedMs }) => writers.has(by) && storedMs > seenMs);
  // The key's only base may be lost.
  const bases = ledger.backups.filter(
    (it) => it.name === name && it.storedMs > (others.at(-1)?.atMs ?? 0),
  );
  const isIntact = (backup: StoredBackup): boolean =>
    backup.by.name.startsWith("base") && ledger.intactBackups(name, startMs).includes(backup);
  // An archiver that makes proofs has the old keys too, and counts what those restore.
  // The story's ending demands that the new key alone restores at last.
  const isWhole =
    bases.some(isIntact) || !(swarm.hasProofs || bases.some(({ harmedMs }) => harmedMs));
  return keys.length === 1 && !(isCurrent && isQuiet && isWhole && target.kind === "newest");
}

function mayBeAmbiguous(scene: Scene, attempt: Attempt): boolean {
  const { name, target, startMs } = attempt;
  const { clocks, ledger } = scene;
  const lives = shownLives(scene, name, startMs);
  if (target.kind === "key" || (target.kind === "newest" && target.history)) return false;
  if (refusesCopy(attempt)) return mayWaitForOriginal(scene, attempt);
  if (target.kind === "newest" && hasUnrelated(scene, name, startMs)) return true;
  if (hasReturned(scene, attempt) || hasSplitLog(scene, attempt)) return true;
  if (hasBackdatedLine(scene, attempt)) return true;
  const records = ledger.records.filter((it) => it.name === name);
  // Without its record, a history has lost its descent, unless its bases have an ID. A lookup of a revision needs no order of histories.
  const lacksRecord =
    !haveIds(scene, lives) && records.length > 1 && records.some(({ harmedMs }) => harmedMs);
  if (target.kind !== "revision" && (lacksRecord || hasResumed(scene, name))) return true;
  // A backup has found another entry in a segment. Since its loss, the history may continue with the backup's log.
  const differing = ledger
    .intactBackups(name, startMs)
    .flatMap(({ manifest }) => manifest?.origin?.others?.filter(({ differs }) => differs) ?? []);
  const isLost = ({ history, last }: (typeof differing)[number]): boolean =>
    ledger.segments.some((it) => it.history === history && it.last === last && it.harmedMs);
  if (target.kind === "newest") {
    if (differing.some(isLost)) return true;
    // A life that has handed over is the newest of its name until a later one can be restored.
    const restorable = lives.findLastIndex((it) => scene.claims.lastOf(it, startMs));
    if (lives.slice(Math.max(0, restorable)).some((it) => ledger.handedOver.has(it))) return true;
    return mayHaveDiverged(scene, name, startMs) || mayHaveSuccessor(scene, name, startMs);
  }
  if (hasReusedLine(scene, attempt)) return true;
  // A rolled-back data directory can continue a line, which then also stands for the lives before it.
  const ofLines = (life: Life): Life[] =>
    life.birth === "rollback" && life.parent ? [life, ...ofLines(life.parent)] : [life];
  const ran = [...new Set(lives.flatMap(ofLines))];
  if (target.kind === "revision") {
    const having = lives.filter((it) => it.at(target.revision));
    // The design asks for --history unless the histories share a base, or have one ID and continue each other.
    // A rolled-back data directory may have continued a history that an earlier life began.
    const isHaving = ({ key, life }: (typeof records)[number]): boolean =>
      having.includes(life) ||
      ledger.segments.some((it) => having.includes(it.life) && key.includes(it.history));
    const histories = ledger.records.filter(isHaving);
    const areJoined = histories.every(({ continues, life }, at) =>
      histories
        .slice(0, at)
        .every(
          (candidate) =>
            candidate.life === life &&
            haveIds(scene, [life]) &&
            continues.some((id) => candidate.key.includes(id)),
        ),
    );
    // A revision has no exact time, so any cluster that ran beside its life may have run then.
    const hasRival = having.some((life) => ran.some((it) => it.ranBeside(life)));
    return having.length > 1 || !areJoined || hasRival;
  }
  const { timeMs } = target;
  // Of two that ran side by side, either may have lived until its next segment was due.
  const hasDiverged = (life: Life): boolean => ran.some((it) => it.ranBeside(life));
  const endOf = (life: Life): number =>
    Math.max(
      life.endMs,
      ...ledger.segments.map((it) => (it.life === life && hasDiverged(life) ? it.dueMs : 0)),
    );
  const has = (candidate: Life): boolean =>
    candidate.startMs - clocks.toleranceMs <= timeMs &&
    timeMs <= endOf(candidate) + clocks.toleranceMs;
  // A wrong clock can date the start or the end of a cluster that really ran beside the one with the time.
  const hasMisdatedRival = mayBeMisdated(scene, startMs) && ran.filter(has).some(hasDiverged);
  return (
    hasMisdatedRival ||
    ran.filter(has).length > 1 ||
    (Math.max(lives.length, records.length) > 1 && clocks.wasShownBlindly(timeMs))
  );
}

/** Whether a status has called the target restorable, and the nemesis has left what it needs. */
function isOwed(scene: Scene, { name, target, startMs }: Attempt): boolean {
  const { claims, clocks, ledger } = scene;
  const backups = ledger.intactBackups(name, startMs);
  if (target.kind === "key") return backups.includes(target.backup);
  if (target.kind === "newest") {
    const life = shownLives(scene, name, startMs).at(-1);
    const isVerified = backups.some(({ manifest }) => manifest?.verified);
    if (life === undefined || !isVerified) return false;
    return shownLives(scene, name, startMs).every((it) => isSpared(scene, it, startMs, startMs));
  }
  if (target.kind === "revision") {
    const { revision } = target;
    const life = scene.livesOf(name).find((it) => isRevisionClaimed(scene, it, revision, startMs));
    return life !== undefined && isSpared(scene, life, life.at(revision)?.atMs ?? 0, startMs);
  }
  const { timeMs } = target;
  if (claims.cover(name, timeMs, startMs).length === 0 || clocks.wasShownBlindly(timeMs))
    return false;
  const lives = scene.livesOf(name).filter((it) => it.startMs <= timeMs + clocks.toleranceMs);
  return lives.every((it) => isSpared(scene, it, timeMs, startMs));
}

/** Expiry cannot see damage to a base's content, so it may have relied on a later base and deleted the log before that. */
function hasLostItsLog(
  { ledger, world, swarm, clocks }: Scene,
  { life, image }: StoredBackup,
  timeMs: number,
): boolean {
  // Expiry relies only on a base from before the window's start. A wrong clock can make any base seem that old.
  const isOld = (backup: StoredBackup): boolean =>
    backup.by.startMs < world.nowMs - swarm.windowMs + clocks.toleranceMs ||
    clocks.faults.length > 0;
  const isReplaced = ledger.backups
    .filter(isOld)
    .some(
      (stored) =>
        stored.life === life &&
        stored.harmedMs &&
        stored.image.index > image.index &&
        stored.storedMs < timeMs,
    );
  const leadsOn = (segment: StoredSegment): boolean =>
    segment.life === life &&
    segment.goneMs === undefined &&
    segment.after <= image.index &&
    image.index < segment.last;
  return isReplaced && !ledger.segments.some(leadsOn);
}

/** Whether this life is unharmed, or has an intact base before the time and no harm in the log after that. */
function isSpared(scene: Scene, life: Life, timeMs: number, atMs: number): boolean {
  const { ledger, clocks } = scene;
  const isOfLog = (stored: { life: Life }): boolean =>
    stored.life === life || (life.birth === "rollback" && life.descent.includes(stored.life));
  // After a rollback, one segment can hold the end of this life and the start of the next.
  const hasItsEnd = ({ life: next, after, history }: StoredSegment): boolean =>
    next.birth === "rollback" &&
    next.parent === life &&
    after <= life.log.length &&
    ledger.records.some((it) => it.life === life && it.key.includes(history));
  if (timeMs < life.endMs && ledger.segments.some((it) => it.harmedMs && hasItsEnd(it)))
    return false;
  if (!ledger.all.some((it) => isOfLog(it) && it.harmedMs)) return true;
  if (ledger.records.some((it) => isOfLog(it) && it.harmedMs)) return false;
  const history = ledger.segments.findLast(
    (it) => it.life === life && it.storedMs < timeMs,
  )?.history;
  const base = ledger
    .intactBackups(life.owner.name, atMs)
    .findLast(
      ({ image, manifest, storedMs }) =>
        image.life === life.id &&
        manifest?.archive?.histories.includes(history ?? "") &&
        clocks.during(image.takenMs, storedMs).length === 0 &&
        storedMs < timeMs - clocks.toleranceMs,
    );
  // The segment with the base's last entry is needed too, to prove that the base fits.
  const isNeeded = (segment: { last: number }): boolean => segment.last >= (base?.image.index ?? 0);
  const isReached = ledger.segments.some(
    (it) => it.history === history && isNeeded(it) && it.storedMs < atMs,
  );
  const isNewest = ledger.records.findLast((it) => it.life === life)?.key.includes(history ?? "-");
  return (
    base !== undefined &&
    !hasLostItsLog(scene, base, timeMs) &&
    isReached &&
    isNewest === true &&
    !ledger.segments.some((it) => isOfLog(it) && it.harmedMs && isNeeded(it))
  );
}
