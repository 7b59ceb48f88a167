// Derives from the true story which lines a lookup has to choose between. Where the stored evidence can go
// either way, "may" is true and "must" is false, and then both answers pass.

import { basename } from "node:path";
import type { LineRecord } from "../../../../src/backup/types.ts";
import type { Life } from "../model/life.ts";
import type { Scene } from "../scene.ts";
import type { Attempt } from "./attempt.ts";
import { isListed, type StoredBackup, type StoredRecord } from "./ledger.ts";

/**
 * The archive's design guarantees that an archiver holds at most two segments: one under way, and one filling.
 * It may store them after its cluster's end. The number is not imported, so the product cannot move the checks.
 */
export const lateSegments = 2;

export const firstStoreMs = ({ ledger }: Scene, life: Life): number =>
  ledger.outputOf(life)[0]?.storedMs ?? Number.POSITIVE_INFINITY;

/** The lives under this name of which the storage has something, or had it at `sinceMs`. */
export const shownLives = (scene: Scene, name: string, sinceMs: number): Life[] =>
  scene
    .livesOf(name)
    .filter((life) =>
      scene.ledger.all.some((it) => it.life === life && (it.goneMs ?? sinceMs) >= sinceMs),
    );

/** Whether the text names a backup or a history of this life, or has left some candidates out. */
export const isNamed = ({ ledger }: Scene, life: Life, text: string): boolean =>
  /; and \d+ more/.test(text) ||
  ledger.backups.some((it) => it.life === life && text.includes(it.key)) ||
  ledger.records.some(
    (record) => record.life === life && text.includes(basename(record.key, ".json")),
  ) ||
  ledger.segments.some((it) => it.life === life && text.includes(it.history));

/** Whether these lives and all of their ancestors have had an ID from their start. */
export const haveIds = ({ world, swarm }: Scene, lives: readonly Life[]): boolean =>
  lives
    .flatMap(({ descent }) => descent)
    .every(
      ({ startMs, isFromBeforeId }) =>
        !isFromBeforeId && startMs >= world.nowMs - world.elapsedMs + swarm.upgradeMs,
    );

/** The lines that the backups of this life have recorded, in that order. */
function recordedLines({ ledger }: Scene, life: Life): string[] {
  const own = ledger.backups.filter((it) => it.life === life);
  return [...new Set(own.flatMap(({ manifest }) => manifest?.origin?.line?.id ?? []))];
}

/** Whether a clock that dates backups or log had been wrong by this time. */
export const mayBeMisdated = ({ clocks }: Scene, atMs: number): boolean =>
  clocks.during(0, atMs).some(({ role }) => role !== "standby" && role !== "storage");

/** The shown lives, without those that a user's choice has ended: a restore from this name whose result has saved. */
function contenders(scene: Scene, name: string, sinceMs: number): Life[] {
  const { ledger, swarm } = scene;
  const shown = shownLives(scene, name, sinceMs);
  // The manifest of a lost backup still shows its cluster.
  const hasLost = (life: Life): boolean =>
    ledger.backups.some((it) => it.life === life && it.harmedMs);
  const lives = scene.livesOf(name).filter((it) => shown.includes(it) || hasLost(it));
  const isChoice = (life: Life): boolean => {
    const { birth, parent, owner } = life;
    if (birth !== "restore" || parent?.owner.name !== name) return false;
    const labels = [owner.lineage, ...owner.ancestors];
    return (
      (swarm.hasDefaults || labels.includes(parent.owner.lineage)) &&
      ledger.goodBackups(life, sinceMs).some(isListed) &&
      // Only its time orders a backup whose Job could not list.
      ledger.backups.every((it) => isListed(it) || !mayBeMisdated(scene, it.storedMs)) &&
      lives.every((old) => old.id >= life.id || !mayHaveGrown(scene, old, life))
    );
  };
  if (!haveIds(scene, lives) || ledger.isHarmed(name)) return lives;
  return lives.slice(Math.max(0, lives.findLastIndex(isChoice)));
}

/** Whether the name has clusters that no descent links, or with given labels no chain of stored `ancestors`. */
export function hasUnrelated(scene: Scene, name: string, sinceMs: number): boolean {
  const lives = contenders(scene, name, sinceMs);
  if (scene.swarm.hasDefaults) {
    // Without an ID, only the histories that a restore has named show a parent. Two copies from another name show none.
    const hasParentHere = (life: Life): boolean =>
      life.descent.some((it) => it !== life && it.owner.name === name);
    const isLinked = (candidate: Life): boolean =>
      candidate.isRelatedTo(lives[0] as Life) &&
      (haveIds(scene, [candidate]) ||
        (candidate.birth === "restore" && candidate.hasPast && hasParentHere(candidate)));
    return !lives.slice(1).every(isLinked);
  }
  // An emptied cluster keeps its lineage. Without an ID, any new line can look like one.
  const seemsNew = (life: Life): boolean =>
    !life.isRelatedTo(lives[0] as Life) || !haveIds(scene, [life]);
  if (lives.slice(1).some(seemsNew)) return true;
  const linking = scene.ledger.intactBackups(name, sinceMs).map(({ life }) => life.owner);
  const family = new Set(lives.slice(0, 1).map(({ owner }) => owner.lineage));
  for (const known of family) {
    for (const { lineage, ancestors } of linking) {
      const link = [lineage, ...ancestors];
      if (link.includes(known)) for (const linked of link) family.add(linked);
    }
  }
  const isForked = (a: Life, b: Life): boolean =>
    a.id < b.id
      ? a.owner.lineage !== b.owner.lineage && mayHaveGrown(scene, a, b)
      : b.owner.ancestors.includes(a.owner.lineage);
  return lives.some((a) => !family.has(a.owner.lineage) || lives.some((b) => isForked(a, b)));
}

/** Whether the storage may show that `earlier` kept writing after `later` had begun. */
function mayHaveGrown(scene: Scene, earlier: Life, later: Life): boolean {
  const begunMs = firstStoreMs(scene, later);
  // What a new history has seen of the others is as old as its listing.
  const late = scene.ledger.outputOf(earlier).filter(({ storedMs }) => storedMs > later.startMs);
  if (late.length === 0 || begunMs === Number.POSITIVE_INFINITY) return false;
  // A listing shows several archivers only by segments that have the same entry. So their empty ones can look like growth.
  const segments = scene.ledger.segments.filter((it) => late.includes(it));
  const isOfSeveral = new Set(segments.map(({ by }) => by)).size > 1;
  const hasEmpty = segments.some(({ after, last }) => after === last);
  return (
    earlier.endMs > later.startMs ||
    (segments.length > lateSegments && isOfSeveral && hasEmpty) ||
    scene.clocks.during(earlier.endMs, begunMs).length > 0
  );
}

/** Whether two lines may both count as alive. A later restore ends both. */
export function mayHaveDiverged(scene: Scene, name: string, sinceMs: number): boolean {
  const lives = contenders(scene, name, sinceMs);
  const isEnded = (a: Life, b: Life): boolean =>
    lives.some(
      (other) =>
        other.birth === "restore" &&
        other.id > b.id &&
        scene.claims.lastOf(other, sinceMs) !== undefined &&
        !scene.ledger.isHarmed(name) &&
        [a, b].every((old) => !mayHaveGrown(scene, old, other)),
    );
  // A rolled-back data directory may continue with a line that began before the other life.
  const isOlderFolder = ({ birth, parent }: Life, than: Life): boolean =>
    birth === "rollback" &&
    parent !== undefined &&
    parent !== than &&
    (parent.id < than.id || isOlderFolder(parent, than));
  // A copied disk that has begun a line ends none, although its original may have stored nothing since.
  // A rolled-back disk looks like such a copy if its site has changed too.
  const isForkedCopy = (life: Life, of: Life): boolean =>
    (life.isCopy || (life.birth === "rollback" && life.sites.union(of.sites).size > 1)) &&
    life.descent.includes(of) &&
    recordedLines(scene, life).some((it) => !recordedLines(scene, of).includes(it));
  const mayGoOnBeside = (a: Life, b: Life): boolean =>
    mayHaveGrown(scene, a, b) || isOlderFolder(b, a) || isForkedCopy(b, a);
  return lives.some((a) => lives.some((b) => a.id < b.id && mayGoOnBeside(a, b) && !isEnded(a, b)));
}

/**
 * Whether a rolled-back data directory has resumed a history, after a later one had begun.
 * The storage then shows an earlier history that has grown, just as it does for a twin.
 */
export function hasResumed({ ledger, lives }: Scene, name: string): boolean {
  const rollbacks = lives.filter((it) => it.birth === "rollback" && it.owner.name === name);
  const records = ledger.records.filter((it) => it.name === name);
  return records.some(({ key }, at) => {
    const last = ledger.segments.findLast(({ history }) => key.includes(history));
    if (last === undefined) return false;
    // Its segments may still have only writes of the earlier life.
    const isBefore = ({ life, storedMs }: (typeof records)[number]): boolean =>
      life.id < last.life.id ||
      rollbacks.some(({ startMs }) => storedMs < startMs && startMs < last.storedMs);
    return records.slice(at + 1).some(isBefore);
  });
}

/**
 * Whether a rolled-back data directory has stored under an earlier line or lineage, after one of its ancestors had
 * left that. The storage then shows an earlier cluster that is still alive, just as it does beside a copied disk.
 * That explains only a refusal which names one of those two lines. For the newest state, it ends with a user's choice.
 */
export function hasReturned(scene: Scene, { name, target, startMs, report }: Attempt): boolean {
  const lives = target.kind === "newest" ? contenders(scene, name, startMs) : scene.livesOf(name);
  const backups = scene.ledger.backups.filter((it) => it.name === name && isListed(it));
  const lineOf = ({ manifest }: StoredBackup) => manifest?.origin?.line as LineRecord;
  const named = backups.filter(({ life }) => isNamed(scene, life, report.message));
  const isOfNamedLine = (backup: StoredBackup): boolean =>
    named.some((it) => lineOf(it).id === lineOf(backup).id);
  return backups.some((returned, at) => {
    const { life, manifest } = returned;
    if (life.birth !== "rollback" || !lives.includes(life)) return false;
    const hadLeft = (left: StoredBackup): boolean =>
      life.descent.includes(left.life) &&
      (lineOf(left).since > lineOf(returned).since ||
        left.manifest?.ancestors?.includes(manifest?.lineage ?? "") === true);
    return backups.slice(0, at).some((it) => hadLeft(it) && [it, returned].some(isOfNamedLine));
  });
}

/**
 * Whether the refusal names two histories of one life, of which the first has grown after the second began. Once
 * the members have lost their holds, nothing shows a second archiver that the first one has the same log.
 */
export function hasSplitLog({ ledger }: Scene, { report }: Attempt): boolean {
  const idOf = ({ key }: StoredRecord): string => basename(key, ".json");
  const named = ledger.records.filter((it) => report.message.includes(idOf(it)));
  return named.some((second, at) =>
    named
      .slice(0, at)
      .filter((first) => first.life === second.life && !second.continues.includes(idOf(first)))
      .some((first) =>
        ledger.segments.some(
          ({ history, by, storedMs }) =>
            history === idOf(first) && by !== second.by && storedMs > second.storedMs,
        ),
      ),
  );
}

/**
 * Whether the refusal names a line that two lives share, because the later one has no ID and was restored with the
 * cluster ID of the earlier. That line seems to have run beside all lives between them.
 */
export function hasReusedLine(scene: Scene, { name, report }: Attempt): boolean {
  const lives = scene.livesOf(name);
  const shareLine = (a: Life, b: Life): boolean =>
    recordedLines(scene, a).some((it) => recordedLines(scene, b).includes(it));
  return lives.some((later, at) =>
    lives
      .slice(0, haveIds(scene, [later]) ? 0 : Math.max(0, at - 1))
      .some(
        (earlier) =>
          shareLine(earlier, later) &&
          [earlier, later].some((it) => isNamed(scene, it, report.message)),
      ),
  );
}

/**
 * Whether the refusal names a life whose line seems to begin before its parent's. A clock had dated
 * the parent's objects ahead, and this life's first Job could not list them.
 */
export function hasBackdatedLine(scene: Scene, { name, report }: Attempt): boolean {
  const { clocks, ledger } = scene;
  return scene.livesOf(name).some((life) => {
    const first = ledger.backups.find((it) => it.life === life && it.manifest);
    return (
      first !== undefined &&
      first.manifest?.origin?.line === undefined &&
      clocks.faults.some(({ errorMs, fromMs }) => errorMs > 0 && fromMs < first.storedMs) &&
      isNamed(scene, life, report.message)
    );
  });
}

/** An earlier life that has clearly kept writing beside `later`, while the window still has both. */
export function surelyDiverged(scene: Scene, later: Life, atMs: number): Life | undefined {
  const { claims, clocks, ledger, swarm } = scene;
  const { name } = later.owner;
  const isInWindow = (life: Life): boolean => {
    const claim = claims.lastOf(life, atMs);
    return claim !== undefined && claims.cover(name, claim.toMs, atMs).length > 0;
  };
  if (!isInWindow(later) || ledger.isHarmed(name)) return undefined;
  const begunMs = Math.max(
    later.startMs,
    ...ledger.records.flatMap((it) => (it.life === later ? it.storedMs : 0)),
  );
  return scene.livesOf(name).find((life) => {
    const growth = ledger.segments.filter(
      (it) => it.life === life && !it.isMerged && it.storedMs > begunMs && it.storedMs < atMs,
    );
    const clearMs = begunMs + 3 * swarm.intervalMs;
    // With right clocks, one later write is proof. Otherwise it takes more segments than two archivers can hold.
    const isPlain =
      (clocks.faults.length === 0 &&
        growth.some((it) => (life.at(it.revision)?.atMs ?? 0) > clearMs)) ||
      (growth.length > 2 * lateSegments && life.endMs > clearMs);
    return life.id < later.id && isPlain && isInWindow(life);
  });
}

/** An earlier life whose backups must stop a lookup: it has saved beside `later`, or no label and no descent links them. */
export function surelyDivergedByBackups(scene: Scene, later: Life, atMs: number): Life | undefined {
  const { ledger, swarm } = scene;
  const lives = scene.livesOf(later.owner.name);
  const [first] = ledger.goodBackups(later, atMs).filter(isListed);
  if (first === undefined || !haveIds(scene, lives) || later.birth === "rollback") return undefined;
  return lives.find((life) => {
    if (life.id >= later.id || firstStoreMs(scene, life) > later.startMs) return false;
    const backups = ledger.goodBackups(life, atMs).filter(isListed);
    if (later.birth === "empty") return backups.length > 0;
    return !swarm.isArchived && backups.some(({ by }) => by.startMs > (first.manifestMs ?? atMs));
  });
}

/** The lives under other names whose data comes from this name. */
const descendantsOf = (scene: Scene, name: string): Life[] =>
  scene.lives.filter(
    (it) => it.owner.name !== name && it.descent.some(({ owner }) => owner.name === name),
  );

/** Whether a cluster of another name may count as the successor. One beside a source that kept writing does not. */
export function mayHaveSuccessor(scene: Scene, name: string, atMs: number): boolean {
  const { ledger, clocks } = scene;
  // A promoted cluster that is emptied still names its ancestors. Only an ID shows that it has none.
  const lineages = scene.livesOf(name).map(({ owner }) => owner.lineage);
  const claimants = scene.lives.filter(
    (life) =>
      life.owner.name !== name &&
      life.owner.ancestors.some((it) => lineages.includes(it)) &&
      !(life.birth === "empty" && haveIds(scene, [life])),
  );
  return [...descendantsOf(scene, name), ...claimants].some((descendant) => {
    const output = ledger.outputOf(descendant);
    const begun = ledger.records.findLast(({ life }) => life === descendant) ?? output.at(-1);
    if (begun === undefined) return false;
    const hasSavedSince = (life: Life): boolean =>
      ledger.goodBackups(life, atMs).some(({ by }) => by.startMs > begun.storedMs);
    if (!scene.swarm.isArchived)
      return clocks.faults.length > 0 || !scene.livesOf(name).some(hasSavedSince);
    const growth = ledger.segments.filter(
      (segment) =>
        segment.name === name &&
        !segment.isMerged &&
        segment.storedMs > begun.storedMs &&
        segment.storedMs < atMs,
    );
    const isUnclear = clocks.during(descendant.startMs, atMs).length > 0 || ledger.isHarmed(name);
    const wentOn = growth.some(({ life }) => scene.claims.lastOf(life, atMs) !== undefined);
    // A source that only ran idle may be the old side of a planned move.
    const isIdle = growth.every(({ revision }) => revision === growth[0]?.revision);
    const isOutlived = (output.at(-1)?.storedMs ?? 0) > (growth.at(-1)?.storedMs ?? 0) - 5000;
    // Each of two archivers may have stored its late segments.
    return growth.length <= 2 * lateSegments || isUnclear || !wentOn || (isIdle && isOutlived);
  });
}

/** A cluster of another name that took over from `life`, after that had stored its last object. */
export function sureSuccessor(scene: Scene, life: Life, atMs: number): Life | undefined {
  const { ledger, claims } = scene;
  const lastMs = ledger.outputOf(life).at(-1)?.storedMs ?? 0;
  return descendantsOf(scene, life.owner.name).find(
    (descendant) =>
      descendant.parent === life &&
      descendant.startMs > lastMs &&
      // A backup from before the archive began names no history to descend from.
      descendant.isOfArchive &&
      claims.lastOf(descendant, atMs) !== undefined &&
      ledger.records.some((it) => it.life === descendant && it.goneMs === undefined) &&
      ![descendant, life].some(({ owner }) => ledger.isHarmed(owner.name)),
  );
}
