// Checks that retention deletes no backup that its rules keep, and that it deletes the rest.

import type { Life } from "../model/life.ts";
import type { Program } from "../program.ts";
import type { Scene } from "../scene.ts";
import { dayMs } from "../swarm.ts";
import { timeText } from "../world.ts";
import { isSparedFrom, longestWaitMs } from "./copies.ts";
import { isListed, type StoredBackup, type StoredRecord, type StoredSegment } from "./ledger.ts";
import { haveIds } from "./lines.ts";

const weekMs = 7 * dayMs;
/** Weeks begin on Mondays, and 1 January 1970 was a Thursday. */
const weekOf = (ms: number): number => Math.floor((ms + 3 * dayMs) / weekMs);

const isScheduled = ({ manifest }: StoredBackup): boolean =>
  manifest !== undefined && manifest.archive?.extra === undefined;

const isSaved = ({ by }: StoredBackup): boolean => by.name.startsWith("save");

/** Whether a rolled-back data directory had a lower revision, at its first backup, than the storage had of its parent. */
function hasSurelyForked({ ledger }: Scene, life: Life): boolean {
  const first = ledger.backups.find((it) => it.life === life);
  if (first === undefined || !isListed(first) || first.manifest?.possiblyStale) return false;
  return ledger.backups.some(
    (backup) =>
      backup.life === life.parent &&
      backup.image.revision > first.image.revision &&
      (backup.manifestMs ?? first.by.startMs) < first.by.startMs,
  );
}

/** Whether the programs of `life` may count the backups of `other` as their own. */
function standsFor(scene: Scene, life: Life, other: Life): boolean {
  const found = new Set([life]);
  // A set's iterator also visits what is added meanwhile.
  for (const it of found) {
    if (it === other || (other.isCopy && other.descent.includes(it))) return true;
    for (const earlier of predecessorsOf(scene, it)) found.add(earlier);
  }
  return false;
}

/** The lives that this one may have replaced, or that it may pass for. */
function predecessorsOf(scene: Scene, life: Life): Life[] {
  const { birth, parent, address } = life;
  if (parent === undefined) return [];
  if (birth === "rollback") return hasSurelyForked(scene, life) ? [] : [parent];
  const isReplaced = (candidate: Life): boolean =>
    candidate.address === address
      ? candidate.isRelatedTo(life) || !scene.swarm.hasDefaults
      : scene.ledger.handedOver.has(candidate);
  return scene.lives.slice(0, life.id).filter(isReplaced);
}

/** The lives that ran at the program's endpoints while it did. */
const livesOfProgram = (scene: Scene, name: string, by: Program): Life[] =>
  scene
    .livesOf(name)
    .filter(
      (life) =>
        life.endMs >= by.startMs &&
        by.command.args.some((flag) => life.endpoints.some((url) => flag.includes(url))),
    );

/** A cluster deletes another one's backups only if it has replaced that, and leaves the last one for a week. */
function checkOwner(scene: Scene, backup: StoredBackup, by: Program): void {
  const { world, ledger, clocks } = scene;
  const { life, name, key, manifest } = backup;
  const lives = scene.livesOf(name);
  if (!manifest || backup.by === by || ledger.isHarmed(name) || !haveIds(scene, lives)) return;
  const own = livesOfProgram(scene, name, by);
  const fail = (how: string): void =>
    world.fail(
      "retention keeps to its line",
      `${by.name} of ${own} deleted ${key}, ${how} ${life}`,
    );
  if (own.length === 0 || own.includes(life)) return;
  if (!own.some((it) => standsFor(scene, it, life))) fail("a backup of");
  if (isSparedFrom(scene, backup, own)) fail("in its first week of silence, a backup of");
  // A data directory whose rollback was not detected shares a line with its parent.
  const isShared = lives.some((it) => it.birth === "rollback" && [it, it.parent].includes(life));
  const isLast = !ledger.backups.some((it) => it.life === life && it.goneMs === undefined);
  const isInWeek = world.nowMs < life.endMs + weekMs - clocks.toleranceMs;
  if (isLast && isInWeek && !isShared && clocks.faults.length === 0) fail("the last backup of");
}

/** The record of a history goes last, so its deletion stands for that of the whole log. */
export function checkLogDeletion(scene: Scene, record: StoredRecord, by: Program): void {
  const { world, ledger, clocks, swarm } = scene;
  const { life, name, key } = record;
  if (ledger.isHarmed(name) || !haveIds(scene, scene.livesOf(name))) return;
  const fail = (how: string): void =>
    world.fail("retention keeps a log that can be used", `${by.name} deleted ${key}, ${how}`);
  const segments = ledger.segments.filter((it) => key.includes(it.history) && !it.isMerged);
  const own = livesOfProgram(scene, name, by);
  const isOwn = [record, ...segments].some((stored) =>
    own.some((it) => standsFor(scene, it, stored.life) || it.firstOfId === stored.life.firstOfId),
  );
  if (isOwn || own.length === 0) return;
  const base = ledger
    .intactBackups(name, by.startMs)
    .find(({ manifest }) => manifest?.archive?.histories.some((it) => key.includes(it)));
  if (base !== undefined) fail(`although ${life} has the base ${base.key}`);
  // Under one schedule, a log without a base may go with the window.
  const keptMs = Math.min(dayMs, swarm.windowMs) - 60_000;
  const lastMs = segments.at(-1)?.storedMs ?? record.storedMs;
  if (world.nowMs < Math.min(lastMs, life.endMs) + keptMs && clocks.faults.length === 0)
    fail(`although ${life} has stored into it at ${timeText(lastMs)}`);
}

/** Whether it is the first verified backup of one of the last weeks, even if all other saves count. */
function isOfLastWeeks({ ledger, swarm, clocks }: Scene, backup: StoredBackup): boolean {
  const { takenMs } = backup.image;
  const week = weekOf(takenMs);
  const others = ledger.backups.filter(
    (it) => it.name === backup.name && it !== backup && isSaved(it),
  );
  const laterWeeks = new Set(
    others.map(({ image }) => weekOf(image.takenMs)).filter((it) => it > week),
  );
  // A Job reads its clock just before its snapshot begins, so its backup may count for the week before.
  const mayBeFirst = ({ image, goneMs }: StoredBackup): boolean =>
    goneMs === undefined && weekOf(image.takenMs) >= week && image.takenMs <= takenMs + 15_000;
  return (
    backup.manifest?.verified !== undefined &&
    clocks.faults.length === 0 &&
    weekOf(takenMs - 15_000) === week &&
    laterWeeks.size < swarm.keepWeekly &&
    !others.some(mayBeFirst)
  );
}

/** How many of the newest backups the rules keep. */
const newestKept = ({ keepLast, keepWeekly }: Scene["swarm"]): number =>
  Math.max(keepLast, keepWeekly > 0 ? 2 : 0);

/** The rules go by true ages, whatever the clock of the Job that deletes. */
export function checkDeletion(scene: Scene, backup: StoredBackup, by: Program): void {
  const { world, swarm, clocks, ledger } = scene;
  const { takenMs } = backup.image;
  checkOwner(scene, backup, by);
  if (!isScheduled(backup) || backup.harmedMs !== undefined) return;
  // Nothing shows the true age of a backup that a wrong clock has dated.
  if (clocks.during(backup.by.startMs, backup.storedMs).length > 0) return;
  // One whose Job has died is described by its claim, and counts too. An archiver's base does not count.
  const newer = ledger.backups.filter(
    (other) =>
      other.name === backup.name &&
      isSaved(other) &&
      // A Job reads its clock just before its snapshot begins, so two snapshots of one moment have no order.
      other.image.takenMs >= takenMs - clocks.toleranceMs,
  );
  // A jump passes for the longest pause among the backups that are left, and a minute is always ordinary.
  // The spared ones of another life or site stand outside the rules, so they shorten no pause.
  const left = ledger.intactBackups(backup.name, world.nowMs);
  const isSpared = (it: StoredBackup): boolean =>
    (it.life.endMs < world.nowMs && it === left.findLast(({ life }) => life === it.life)) ||
    it.life.sites.size > 1 ||
    livesOfProgram(scene, backup.name, by).some(
      (own) => own !== it.life && !own.sharesSiteWith(it.life),
    );
  const times = left.filter((it) => !isSpared(it)).map(({ image }) => image.takenMs);
  const sorted = [...times, takenMs].sort((a, b) => a - b);
  const pauses = sorted.map((ms, at) => ms - (sorted[at - 1] ?? ms));
  const stepMs = Math.max(swarm.maxAgeMs / 4, 60_000, ...pauses);
  const slackMs = backup.storedMs - backup.by.startMs + clocks.hasteMs(stepMs);
  const isYoung = world.nowMs - takenMs < swarm.maxAgeMs - slackMs;
  const isAmongLast = newer.length <= newestKept(swarm) && clocks.faults.length === 0;
  if (!isYoung && !isAmongLast && !isOfLastWeeks(scene, backup)) return;
  world.fail(
    "retention keeps what its rules say",
    `${by.name} deleted ${backup.key} of ${timeText(takenMs)}, with ${newer.length - 1} newer ones`,
  );
}

/** Call it after the faults have been over for `calmMs`, which is several windows. */
export function checkBound(scene: Scene, life: Life, calmMs: number): void {
  const { world, ledger, lives, swarm, clocks } = scene;
  // What a wrong clock has dated ahead may stay until that time has passed.
  if (clocks.faults.some(({ isBlind, errorMs }) => isBlind && errorMs > 0)) return;
  // What it has stored in an earlier site stays for a week, and this ending is shorter.
  if (life.sites.size > 1) return;
  const left = ledger.backups.filter((it) => it.life === life && it.manifest && !it.goneMs);
  const keptMs = Math.max(swarm.maxAgeMs, newestKept(swarm) * swarm.saveEveryMs, swarm.windowMs);
  const limitMs = world.nowMs - Math.max(calmMs, 2 * keptMs);
  const intact = left.filter(({ harmedMs }) => harmedMs === undefined);
  const last = intact.filter(isScheduled).slice(-newestKept(swarm));
  // A backup counts as no older than the one before it.
  const isDated = (backup: StoredBackup): boolean =>
    [
      backup,
      left.filter(isScheduled).findLast(({ storedMs }) => storedMs < backup.storedMs) ?? backup,
    ].every(({ by, storedMs }) => clocks.during(by.startMs, storedMs).length === 0);
  // A copied disk may have taken the line over, and with it the backups until then.
  const forkMs = Math.max(
    0,
    ...lives.map((it) => (it.isCopy && it.parent === life ? it.endMs : 0)),
  );
  // A rolled-back data directory can pass for its parent, and what it stores meanwhile stays in the parent's line.
  // Without an ID, that lasts until its log differs. A member without a quorum may only lag.
  // A Job that began before the rollback may compare the member with a listing from before it.
  // One that could not list the storage has compared nothing, and records no line.
  const mayPass = ({ manifest, by }: StoredBackup): boolean =>
    !haveIds(scene, [life]) ||
    manifest?.possiblyStale === true ||
    by.startMs < life.startMs ||
    manifest?.origin?.line === undefined;
  const lineOf = (backup: StoredBackup | undefined) => backup?.manifest?.origin?.line?.id;
  const isOfParent = (backup: StoredBackup): boolean =>
    life.birth === "rollback" && mayPass(backup) && lineOf(backup) !== lineOf(intact.at(-1));
  // A log that has lost its record and its bases has no known owner, so nobody may delete it. With a base,
  // it passes to the schedule of that base. A save keeps that for a day, which is longer than this story.
  const isOwned = (history: string): boolean =>
    !ledger.records.some(({ key, harmedMs }) => harmedMs && key.includes(history));
  // The oldest backup stays while it alone shows that an earlier cluster's log has grown beside this one.
  const isEvidence = (backup: StoredBackup): boolean =>
    backup === left[0] &&
    ledger.segments.some(
      (it) => it.life !== life && it.name === backup.name && it.storedMs > backup.by.startMs,
    );
  const old = intact
    .filter((it) => !isEvidence(it))
    .filter(({ manifest }) => manifest?.archive?.histories.every(isOwned) ?? true)
    .filter((it) => it.storedMs > forkMs && it.storedMs < limitMs && !last.includes(it))
    .find((it) => isDated(it) && !isOfParent(it));
  const oldLog = ledger.segments.find(
    (segment) =>
      segment.life === life &&
      segment.goneMs === undefined &&
      segment.storedMs < limitMs &&
      isOwned(segment.history),
  );
  const found = old ?? oldLog;
  if (found !== undefined)
    world.fail("retention bounds the storage", `${found.key} of ${timeText(found.storedMs)} stays`);
}

/** Call it after calm days that began at `calmMs`, and have lasted well over a week. */
export function checkLeaks(scene: Scene, life: Life, calmMs: number): void {
  const { world, ledger, clocks } = scene;
  // Damage can hide whose an object is, and a clock can date it days ahead. A clock that is days behind
  // can let a new history's record expire, and nothing names the owner of the segments that follow.
  const wasDaysOff = clocks.faults.some(({ errorMs }) => Math.abs(errorMs) > dayMs);
  if (ledger.isHarmed(life.owner.name) || wasDaysOff) return;
  const found = abandonedLog(scene, life, calmMs) ?? outdatedObject(scene, life, calmMs);
  if (found === undefined) return;
  const what = `${found.key} of ${found.life}, stored at ${timeText(found.storedMs)}`;
  world.fail("retention does not leak", `${what}, stays`);
}

/** A segment of another cluster of this name, which has ended and has had no backup for days. */
function abandonedLog({ world, ledger }: Scene, life: Life, calmMs: number) {
  const hasHadBackups = ({ firstOfId }: Life): boolean =>
    ledger.backups.some(
      (it) =>
        it.life.firstOfId === firstOfId && (it.goneMs ?? world.nowMs) > world.nowMs - 2 * dayMs,
    );
  return ledger.segments.find(
    (it) =>
      it.name === life.owner.name &&
      it.goneMs === undefined &&
      it.life.endMs <= calmMs &&
      !hasHadBackups(it.life),
  );
}

/** The life, and then those that it has surely replaced by restores and recoveries in place. */
function replacedChain(scene: Scene, life: Life): Life[] {
  if (life.birth === "rollback" || !haveIds(scene, [life])) return [];
  const before = scene.lives.findLast((it) => it.id < life.id && it.endpoints === life.endpoints);
  return [life, ...(before?.isRelatedTo(life) ? replacedChain(scene, before) : [])];
}

/**
 * With the defaults, a rolled-back data directory gets a schedule of its own. A later restore continues
 * either that one or the one before it, and no run is left for the other.
 */
function hasScheduleOfFork({ swarm, lives, ledger }: Scene, earlier: Life, life: Life): boolean {
  const lineageOf = (of: Life) =>
    ledger.backups.findLast((it) => it.life === of && it.manifest)?.manifest?.lineage;
  return (
    swarm.hasDefaults &&
    lives.some((it) => it.birth === "rollback" && it.endpoints === life.endpoints) &&
    lineageOf(earlier) !== lineageOf(life)
  );
}

/** A backup or a segment of the cluster, or of one that it has replaced, that no rule keeps. */
function outdatedObject(scene: Scene, life: Life, calmMs: number) {
  const { world, ledger, swarm } = scene;
  const chain = replacedChain(scene, life).filter((it) => !hasScheduleOfFork(scene, it, life));
  // The longest step between two backups passes for a clock's jump, and makes each rule that much late.
  // If saves have stopped and the rules keep the last ones, the step after those grows for ever.
  const hasStoppedSaving =
    swarm.saveEveryMs === 0 && ledger.backups.some((it) => isSaved(it) && chain.includes(it.life));
  const weeklyStepMs = swarm.keepWeekly > 0 ? weekMs : 0;
  const stepMs = hasStoppedSaving ? Number.POSITIVE_INFINITY : weeklyStepMs;
  const inGrace = chain.filter(
    (it) => it !== life && it.endMs + longestWaitMs(scene, it) - weekMs > calmMs - stepMs,
  );
  // A life that may be a copy's original is spared whole. After a week of its own, so is what it has replaced.
  const originals = inGrace.filter((it) => !it.sharesSiteWith(life));
  const isSpared = ({ life: owner }: StoredBackup | StoredSegment): boolean =>
    originals.some((it) => it === owner || (it.id > owner.id && it.endMs - it.startMs >= weekMs));
  const keptMs = Math.max(swarm.maxAgeMs, swarm.isArchived ? swarm.windowMs : 0);
  const limitMs = world.nowMs - 2 * keptMs - 2 * dayMs;
  const isOld = (object: StoredBackup | StoredSegment): boolean =>
    chain.includes(object.life) &&
    !isSpared(object) &&
    object.goneMs === undefined &&
    object.storedMs < limitMs;
  // The rules keep their backups beside the last one of each life whose week has not ended.
  const last = ledger
    .intactBackups(life.owner.name, world.nowMs)
    .filter((it) => chain.includes(it.life) && isScheduled(it) && !isSpared(it))
    .slice(-(newestKept(swarm) + inGrace.length));
  const isKept = (backup: StoredBackup): boolean =>
    last.includes(backup) ||
    inGrace.includes(backup.life) ||
    (swarm.keepWeekly > 0 && weekOf(backup.storedMs) >= weekOf(world.nowMs) - swarm.keepWeekly);
  const backup = ledger.backups.find((it) => it.manifest && isOld(it) && !isKept(it));
  return backup ?? ledger.segments.find(isOld);
}
