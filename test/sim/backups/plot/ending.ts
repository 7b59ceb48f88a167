// After the faults: the archive must become complete again by itself, and the standby must catch up.

import { covers, markOf } from "../../../../src/backup/graph/index.ts";
import type { DataMark, Manifest } from "../../../../src/backup/types.ts";
import type { Attempt } from "../checks/attempt.ts";
import { stateText } from "../checks/claims.ts";
import { hasResumed, hasUnrelated, haveIds } from "../checks/lines.ts";
import { checkBound } from "../checks/retention.ts";
import { Program } from "../program.ts";
import { roundMs } from "../swarm.ts";
import type { Stage } from "./stage.ts";

/** Pauses after failures grow up to ten minutes, and two rounds of upkeep may be needed. */
const healingMsMax = 25 * 60_000;
const hourMs = 3_600_000;

export async function checkEnding(stage: Stage): Promise<void> {
  const { scene, site } = stage;
  const { world, swarm } = scene;
  const calmMs = world.nowMs;
  world.note("plot", "the faults are over");
  site.cluster.startAll();
  stage.standby?.giveKeys();
  await world.sleep(15_000);
  const earlier = scene.ledger.backups.filter(({ name }) => name === site.owner.name);
  const manifests = earlier.flatMap(({ manifest }) => manifest ?? []);
  const { revision } = site.life.last;
  await (swarm.isArchived ? checkHealing(stage) : checkLastBackup(stage));
  await checkStandby(stage);
  await checkSurvey(stage, manifests, revision);
  if (swarm.windowMs > 120_000 || !world.random.fork("ending").chance(30)) return;
  const restMs = 5 * Math.max(swarm.windowMs, swarm.maxAgeMs);
  await world.sleep(Math.max(0, calmMs + restMs - world.nowMs));
  checkBound(scene, site.life, restMs);
}

/**
 * A new cluster that starts with the newest state gives up no head, and one that starts with any of
 * the `earlier` backups does. The cluster had `revision` when those were stored.
 */
async function checkSurvey(
  { scene, site, restores }: Stage,
  earlier: readonly Manifest[],
  revision: number,
): Promise<void> {
  const fail = (how: string): void => scene.world.fail("the survey agrees with a restore", how);
  const { name } = site.owner;
  const args = ["newest", `--cluster=${name}`, "--survey=asking"];
  const command = { name: "newest", clock: scene.clocks.of("job"), args } as const;
  const { heads, message } = (await new Program(scene, command).ended) ?? {};
  const attempt = await restores.run({ name, target: { kind: "newest" } });
  const { restored, report } = attempt ?? {};
  if (!restored || !report?.manifest) return;
  if (!heads?.length) return fail(`the restore has succeeded, and the survey says: ${message}`);
  // Of a damaged storage, the survey also reports what no restore can take.
  if (scene.ledger.isHarmed(name) || !site.life.had(restored)) return;
  const passes = (start: DataMark): boolean => heads.every((it) => covers(start, it));
  const start = markOf(report.manifest, report.reached);
  if (!passes(start)) fail(`${JSON.stringify(start)} does not cover ${JSON.stringify(heads)}`);
  const outdated = restored.revision > revision && earlier.find((it) => passes(markOf(it)));
  if (outdated) fail(`${JSON.stringify(markOf(outdated))} covers ${JSON.stringify(heads)}`);
  scene.world.count("surveys");
}

/** A restore gives the backup that was just taken, or the save has warned of its refusal. */
async function checkLastBackup({ scene, site, restores }: Stage): Promise<void> {
  const fail = (how: string): void => scene.world.fail("a save predicts what a restore does", how);
  site.cluster.write();
  const { last } = site.life;
  const saved = await site.save().ended;
  if (saved?.outcome !== "Succeeded") return fail(`the last save says: ${saved?.message}`);
  const attempt = await restores.run({ name: site.owner.name, target: { kind: "newest" } });
  const { restored, report } = attempt as Attempt;
  if (restored && site.life.had(restored) && restored.revision >= last.revision) return;
  // The warning about a successor quotes the restore's message.
  const hasWarned = ["would now refuse", report.message].some((it) => saved.warning?.includes(it));
  if (report.reason !== "AmbiguousSource" || !hasWarned)
    fail(`the save says "${saved.message}", and the restore "${report.message}"`);
}

/** Upkeep may need some rounds to find damage, so the first restores may fail. */
async function checkHealing(stage: Stage): Promise<void> {
  const { scene, site, restores, keys } = stage;
  const { world } = scene;
  const fail = (how: string): void => world.fail("the archive heals", how);
  const { name } = site.owner;
  const only = keys.current === undefined ? {} : { keys: [keys.current] };
  let attempt: Attempt | undefined;
  for (let tries = 0; tries < 4; tries++) {
    if (tries > 0) await world.sleep(roundMs);
    site.cluster.write();
    const { last } = site.life;
    const wantedMs = world.nowMs + scene.clocks.toleranceMs;
    const isComplete = (): boolean =>
      site.status?.state === "Archiving" &&
      Date.parse(site.status.completeTime ?? "") > wantedMs &&
      last.isStored === true;
    if (!(await world.until(isComplete, healingMsMax)))
      return fail(`the status stays ${JSON.stringify(site.status)}`);
    attempt = await restores.run({ name, target: { kind: "newest" }, ...only });
    // The checks have judged that refusal. The status names the history that ends it.
    const isOther = attempt?.restored && !site.life.had(attempt.restored);
    const isAdvised = attempt?.report.message.includes("Another history went on beside it");
    // While this cluster has no usable base, the refusal can be about another cluster's damaged log.
    const isAboutOther = scene.ledger.segments.some(
      (it) => it.harmedMs && it.life !== site.life && attempt?.report.message.includes(it.history),
    );
    if (attempt?.report.reason === "AmbiguousSource" || isAdvised || isOther || isAboutOther) {
      const target = { kind: "newest", history: site.status?.history ?? "" } as const;
      attempt = await restores.run({ name, target, ...only });
    }
    const restored = attempt?.restored;
    if (restored && site.life.had(restored) && restored.revision >= last.revision) return;
    // No upkeep reads a base, and a restore stores nothing. The manual says to take a backup then.
    const message = attempt?.report.message ?? "";
    if (scene.ledger.backups.some((it) => it.harmedMs && message.includes(`${it.key} is `)))
      site.save();
    // A damaged manifest keeps its size and time, so the archiver sees it only at its hourly reading.
    const hasNoBase = message.includes("no usable base");
    const decayed = scene.ledger.backups.findLast(
      (it) => it.harmedMs && (message.includes(it.key) || (hasNoBase && it.life === site.life)),
    );
    if (decayed?.harmedMs) await world.sleep(Math.max(0, decayed.harmedMs + hourMs - world.nowMs));
    // The next round of upkeep finds what an archiver with another key has left.
    const isEarly = tries === 0 && attempt?.report.reason === "KeyMissing";
    if (!isEarly && !scene.ledger.isHarmed(name))
      return fail(`the newest state lacks ${stateText(last)}`);
  }
  fail(`the newest state cannot be restored: ${attempt?.report.message}`);
}

/** A standby must follow its source through restores and recoveries, unless the story has had a fork. */
async function checkStandby({ scene, site, standby }: Stage): Promise<void> {
  const { world, ledger } = scene;
  const { life } = site;
  if (standby?.name !== site.owner.name) return;
  const lives = scene.livesOf(standby.name);
  const isStraight = lives.every((it, at) => at === 0 || it.parent === lives[at - 1]);
  const isAlone = lives.every((it, at) => it.endMs <= (lives[at + 1]?.startMs ?? it.endMs));
  const isLinked = lives.every(
    (candidate, at) =>
      at === 0 ||
      (candidate.owner === lives[at - 1]?.owner && candidate.hasPast) ||
      haveIds(scene, [candidate]),
  );
  if (!isStraight || !isAlone || !isLinked || (lives.length > 1 && ledger.isHarmed(standby.name)))
    return;
  const { revision } = life.last;
  const hasCaughtUp = (): boolean =>
    ledger.histories.get(standby.status?.history ?? "") === life &&
    (standby.status?.revision ?? 0) >= revision;
  // The order of such histories is unknown, so the standby may ask which one to follow.
  const asks = (): boolean =>
    hasResumed(scene, standby.name) && /--history/.test(standby.status?.problem ?? "");
  // A standby without data refuses as a restore does, if a restored cluster has a lineage of its own.
  const refuses = (): boolean =>
    standby.life === undefined &&
    standby.reason === "AmbiguousSource" &&
    hasUnrelated(scene, standby.name, world.nowMs);
  if (!(await world.until(() => hasCaughtUp() || asks() || refuses(), healingMsMax)))
    world.fail("a standby catches up", `its status stays ${JSON.stringify(standby.status)}`);
}
