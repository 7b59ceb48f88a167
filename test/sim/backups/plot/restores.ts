// Runs restores as a user would, and has each one checked.

import type { JobReport } from "../../../../src/backup/types.ts";
import type { SimRandom } from "../../random.ts";
import type { Attempt, Target } from "../checks/attempt.ts";
import { checkRefusal } from "../checks/refusals.ts";
import { checkResult } from "../checks/results.ts";
import type { Restored } from "../outside/replay.ts";
import { Program } from "../program.ts";
import type { Scene } from "../scene.ts";
import type { Keys } from "./keys.ts";

export interface RestoreWish {
  readonly name: string;
  readonly target: Target;
  readonly bump?: number;
  /** By default, it has all keys. */
  readonly keys?: readonly number[];
  /** Which of three members it makes. By default, the cluster begins with one. */
  readonly member?: number;
  /** By default, its Jobs run in the application's Kubernetes. */
  readonly site?: string | undefined;
}

/** The flags of a new member. */
export function memberFlags(dataDir: string, bump: number, member?: number): string[] {
  const peers = (member === undefined ? [0] : [0, 1, 2]).map((it) => `m${it}=http://m${it}:2380`);
  return [
    ...[`--data-dir=${dataDir}`, `--name=m${member ?? 0}`, `--initial-cluster=${peers}`],
    ...[`--initial-advertise-peer-urls=http://m${member ?? 0}:2380`, "--initial-cluster-token=t"],
    `--revision-bump=${bump}`,
  ];
}

/** Takes what a restore has left in the data directory. */
export function takeRestored({ files }: Scene, dataDir: string): Restored | undefined {
  const text = files.read(`${dataDir}/member/data`);
  files.remove(dataDir);
  return text === undefined ? undefined : JSON.parse(text);
}

function targetFlags(name: string, target: Target): string[] {
  if (target.kind === "key") return [`--key=${target.backup.key}`];
  const cluster = `--cluster=${name}`;
  if (target.kind === "revision") return [cluster, `--target-revision=${target.revision}`];
  if (target.kind === "time")
    return [cluster, `--target-time=${new Date(target.timeMs).toISOString()}`];
  return target.history === undefined ? [cluster] : [cluster, `--history=${target.history}`];
}

/** The operator looks the target up first, and then restores what that has found. */
export function foundFlags({ manifest, point }: JobReport): string[] {
  const { history, targetTime, targetRevision, targetIndex } = point ?? {};
  const flags = {
    key: manifest?.key,
    history,
    "target-time": targetTime,
    "target-revision": targetRevision,
    "target-index": targetIndex,
  };
  return Object.entries(flags).flatMap(([name, it]) => (it === undefined ? [] : `--${name}=${it}`));
}

export class Restores {
  readonly running = new Set<Program>();
  readonly #scene: Scene;
  readonly #keys: Keys;
  readonly #random: SimRandom;
  readonly #siteOfJobs: () => string | undefined;

  constructor(scene: Scene, keys: Keys, siteOfJobs: () => string | undefined) {
    this.#siteOfJobs = siteOfJobs;
    this.#scene = scene;
    this.#keys = keys;
    this.#random = scene.world.random.fork("restores");
  }

  /** Resolves to undefined if a Job was killed. */
  async run(given: RestoreWish): Promise<Attempt | undefined> {
    const scene = this.#scene;
    const wish = { site: this.#siteOfJobs(), ...given };
    const { name, target, bump = 1_000_000_000, keys = [...this.#keys.all], member } = wish;
    const startMs = scene.world.nowMs;
    const dataDir = `/restores/${scene.unique()}`;
    const identity = this.#keys.identityFlag(`${dataDir}-keys`, keys);
    const restore = (flags: readonly string[]) =>
      this.#job("restore", flags, [identity, ...memberFlags(dataDir, bump, member)], wish);
    const flags = targetFlags(name, target);
    const isLookedUp = target.kind !== "key" && member === undefined && this.#random.chance(30);
    let ended = await (isLookedUp ? this.#job("newest", flags, [identity], wish) : restore(flags));
    const warnings = [ended?.report.warning];
    if (isLookedUp && ended?.report.manifest) {
      const { storageFaultMs } = ended.program;
      ended = await restore(foundFlags(ended.report));
      warnings.push(ended?.report.warning);
      if (ended) ended.program.storageFaultMs ||= storageFaultMs;
    }
    scene.files.remove(`${dataDir}-keys`);
    const restored = takeRestored(scene, dataDir);
    // A key that was made meanwhile is no fault of the restore.
    if (!ended || (ended.report.reason === "KeyMissing" && this.#keys.changedMs >= startMs))
      return undefined;
    const warning = warnings.join(" ");
    const attempt = { ...ended, warning, name, target, startMs, keys, bump, restored };
    const outcome = restored ? "done" : (ended.report.reason ?? "nothing stored");
    scene.world.count(`restore of ${target.kind}: ${outcome}`);
    if (restored === undefined) checkRefusal(scene, attempt);
    else checkResult(scene, attempt, restored);
    return attempt;
  }

  async #job(
    name: "newest" | "restore",
    source: readonly string[],
    others: readonly string[],
    { keys = this.#keys.all, bump, site }: RestoreWish,
  ): Promise<Pick<Attempt, "program" | "report"> | undefined> {
    const scene = this.#scene;
    const args = [name, ...source, ...others];
    const env = { BACKUP_SITE: site };
    const program = new Program(scene, { name, clock: scene.clocks.of("job"), args, env });
    scene.world.note(program.name, `${source.join(" ")} ${JSON.stringify({ keys, bump, site })}`);
    this.running.add(program);
    const report = await program.ended;
    this.running.delete(program);
    return report && { program, report };
  }

  drawTarget(name: string): Target {
    const { claims, ledger, swarm, world } = this.#scene;
    const random = this.#random;
    const ofLog = swarm.isArchived ? (["time", "time", "time", "revision"] as const) : [];
    const kind = random.pick(["newest", ...ofLog, "key"] as const);
    if (kind === "time") {
      const anyMs = world.nowMs - random.below(Math.min(world.elapsedMs, 300_000));
      return { kind, timeMs: (random.chance(85) && claims.drawTime(name, random)) || anyMs };
    }
    if (kind === "revision") {
      const { states } = random.pick(this.#scene.livesOf(name));
      return { kind, revision: random.pick(states.slice(-200)).revision };
    }
    const backups = ledger.backups.filter((it) => it.name === name && it.goneMs === undefined);
    return kind === "key" && backups[0]
      ? { kind, backup: random.pick(backups) }
      : { kind: "newest" };
  }

  /** A restore whose result is thrown away. */
  async probe(name: string): Promise<void> {
    const random = this.#random;
    const { current } = this.#keys;
    const target = this.drawTarget(name);
    const bump = random.pick([0, 20, 1_000_000_000]);
    if (random.chance(10)) return await this.#byHand({ name, target });
    const isNewKeyAlone = current !== undefined && target.kind === "newest" && random.chance(50);
    await this.run({ name, target, bump, ...(isNewKeyAlone && { keys: [current] }) });
  }

  /** Two members of one cluster, one after the other, while the archive grows. */
  async #byHand(wish: RestoreWish): Promise<void> {
    const { world, lives, claims, ledger } = this.#scene;
    const first = await this.run({ ...wish, member: 0 });
    await world.sleep(5000);
    const second = await this.run({ ...wish, member: 1 });
    const a = first?.restored;
    const b = second?.restored;
    if (!first || !a || !b || a.hash !== b.hash || b.bump <= a.bump) return;
    // The highest revision leaps when a life stores its first one, or the bump of a reopening.
    const isSettled = lives.every((life) => {
      const claim = claims.lastOf(life, first.startMs);
      const leap = life.states.findLast((it, at) => at > 0 && !it.write);
      return claim && (leap === undefined || leap.atMs < claim.toMs);
    });
    // Without its record, a relative is found only while its backup is the last of its name.
    const isLinked = !ledger.records.some(
      ({ name, life, harmedMs }) =>
        name !== wish.name &&
        harmedMs &&
        ledger.backups.some((it) => it.name === name && (it.life !== life || it.harmedMs)),
    );
    if (isSettled && isLinked && first.program.storageFaultMs === 0)
      world.fail("members get one bump", `the first got ${a.bump}, and the second ${b.bump}`);
  }
}
