// Runs restores as a user would, and has each one checked.

import type { SimRandom } from "../../random.ts";
import type { Attempt, Target } from "../checks/attempt.ts";
import { checkRefusal } from "../checks/refusals.ts";
import { checkResult } from "../checks/results.ts";
import type { Restored } from "../outside/replay.ts";
import { Program } from "../program.ts";
import type { Scene } from "../scene.ts";
import { timeText } from "../world.ts";
import type { Keys } from "./keys.ts";

export interface RestoreWish {
  readonly name: string;
  readonly target: Target;
  readonly bump?: number;
  /** By default, it has all keys. */
  readonly keys?: readonly number[];
  /** Which of three members it makes. By default, the cluster begins with one. */
  readonly member?: number;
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

/** Takes what a restore has left in the folder. */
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

export class Restores {
  readonly running = new Set<Program>();
  readonly #scene: Scene;
  readonly #keys: Keys;
  readonly #random: SimRandom;

  constructor(scene: Scene, keys: Keys) {
    this.#scene = scene;
    this.#keys = keys;
    this.#random = scene.world.random.fork("restores");
  }

  /** Resolves to undefined if the Job was killed. */
  async run(wish: RestoreWish): Promise<Attempt | undefined> {
    const scene = this.#scene;
    const { world } = scene;
    const { name, target, bump = 1_000_000_000, keys = [...this.#keys.all], member } = wish;
    const dataDir = `/restores/${scene.unique()}`;
    const flags = targetFlags(name, target);
    const identity = this.#keys.identityFlag(`${dataDir}-keys`, keys);
    const program = new Program(scene, {
      name: "restore",
      clock: scene.clocks.of("job"),
      args: ["restore", ...flags, identity, ...memberFlags(dataDir, bump, member)],
    });
    world.note(program.name, `${flags.join(" ")} with keys ${keys} and a bump of ${bump}`);
    this.running.add(program);
    const report = await program.ended;
    this.running.delete(program);
    scene.files.remove(`${dataDir}-keys`);
    const restored = takeRestored(scene, dataDir);
    if (report === undefined) return undefined;
    const { startMs } = program;
    // A key that was made meanwhile is no fault of the restore.
    if (report.reason === "KeyMissing" && this.#keys.changedMs >= startMs) return undefined;
    const attempt = { name, target, program, startMs, keys, bump, report, restored };
    world.count(`restore of ${target.kind}: ${report.reason ?? "done"}`);
    if (restored === undefined) checkRefusal(scene, attempt);
    else checkResult(scene, attempt, restored);
    return attempt;
  }

  drawTarget(name: string): Target {
    const [{ claims, ledger, world }, random] = [this.#scene, this.#random];
    const kind = random.pick(["newest", "time", "time", "time", "revision", "key"] as const);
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
    if (random.chance(10)) return await this.#byHand({ name, target, bump });
    const isNewKeyAlone = current !== undefined && target.kind === "newest" && random.chance(50);
    await this.run({ name, target, bump, ...(isNewKeyAlone && { keys: [current] }) });
  }

  /** Two members of one cluster, one after the other, while the archive grows. */
  async #byHand(wish: RestoreWish): Promise<void> {
    const { world, lives } = this.#scene;
    const bump = wish.bump && 1_000_000_000;
    const known = lives.length;
    const isSettled = lives.every(({ startMs }) => startMs < world.nowMs - 60_000);
    const first = await this.run({ ...wish, bump: bump ?? 0, member: 0 });
    await world.sleep(5000);
    const second = await this.run({ ...wish, bump: bump ?? 0, member: 1 });
    const [a, b] = [first?.restored, second?.restored];
    if (!a || !b || a.hash !== b.hash || a.bump === b.bump) return;
    // The highest revision may leap while a new life begins to store, or an old one expires.
    const isCalm = !first?.program.storageFaultMs && !second?.program.storageFaultMs;
    if (isSettled && isCalm && lives.length === known && b.bump > a.bump && !this.#hasNews(first))
      world.fail("members get one bump", `${a.bump} and, at ${timeText(world.nowMs)}, ${b.bump}`);
  }

  /** Whether a life has stored its first revision since the attempt began. */
  #hasNews(attempt: Attempt | undefined): boolean {
    const { lives, claims } = this.#scene;
    return lives.some((life) => claims.lastOf(life, attempt?.startMs ?? 0) === undefined);
  }
}
