// Keeps a standby running on one volume, promotes it, and checks what it loads, reports and becomes.

import type { Promotion, StandbyStatus } from "../../../../src/backup/archive-types.ts";
import type { Attempt } from "../checks/attempt.ts";
import { checkLoad, checkPromotion, checkStandbyStatus } from "../checks/standbys.ts";
import type { Life } from "../model/life.ts";
import { Program } from "../program.ts";
import type { Scene } from "../scene.ts";
import type { Keys } from "./keys.ts";
import { memberFlags, takeRestored } from "./restores.ts";

const bump = 1_000_000_000;

export class Standby {
  /** The name that it follows. */
  readonly name: string;
  program: Program | undefined;
  status: StandbyStatus | undefined;
  /** Why its last process failed. */
  reason: string | undefined;
  /** The life of the base that it has loaded last. */
  life: Life | undefined;
  isEnded = false;
  promotion: Attempt | undefined;
  readonly #scene: Scene;
  readonly #keys: Keys;
  readonly #dataDir: string;
  #asked: { readonly how: Promotion; readonly atMs: number } | undefined;
  readonly #promoteFile: string;
  readonly #flags: readonly string[];

  /** By default, all standbys of a seed use one file, as those of one machine would. */
  constructor(
    scene: Scene,
    keys: Keys,
    name: string,
    promoteFile = "/standby/promote",
    flags: readonly string[] = [],
  ) {
    this.#flags = flags;
    this.#promoteFile = promoteFile;
    this.#scene = scene;
    this.#keys = keys;
    this.name = name;
    this.#dataDir = `/standby/${scene.unique()}`;
    void this.#supervise();
  }

  /** Puts all keys into the standby's file. Returns the flag that names it. */
  giveKeys(): string {
    return this.#keys.identityFlag(`${this.#dataDir}-keys`, this.#keys.all);
  }

  writePromotionFile(text: string): void {
    this.#scene.files.write(this.#promoteFile, text, this.#scene.world.nowMs);
  }

  /** Withdraws the request if nothing comes of it in time. */
  async promote(how: Promotion, timeoutMs: number): Promise<Attempt | undefined> {
    const { world, files } = this.#scene;
    world.note("plot", `asks for a promotion: ${how}`);
    this.#asked = { how, atMs: world.nowMs };
    this.writePromotionFile(how);
    if (await world.until(() => this.isEnded, timeoutMs)) return this.promotion;
    files.remove(this.#promoteFile);
    // A promotion that has begun continues.
    if (await world.until(() => this.isEnded, 30_000)) return this.promotion;
    this.#asked = undefined;
    return undefined;
  }

  end(): void {
    this.isEnded = true;
    this.program?.kill();
  }

  async #supervise(): Promise<void> {
    const scene = this.#scene;
    const { world } = scene;
    for (; !this.isEnded; await world.sleep(5000)) {
      const program = this.#start();
      const report = await program.ended;
      this.status = undefined;
      this.reason = report?.reason;
      if (report?.outcome !== "Succeeded") continue;
      const restored = takeRestored(scene, this.#dataDir);
      const startMs = this.#asked?.atMs ?? world.nowMs;
      const common = { name: this.name, keys: this.#keys.all, target: { kind: "newest" } } as const;
      const { warning = "" } = report;
      this.promotion = { ...common, program, startMs, bump, report, warning, restored };
      this.isEnded = true;
      // The story of a handover checks it.
      if (report.handover) return;
      world.count(`promotion: ${this.#asked?.how}`);
      checkPromotion(scene, this.promotion, this.#asked?.how);
    }
  }

  #start(): Program {
    const scene = this.#scene;
    this.program = new Program(scene, {
      name: "standby",
      clock: scene.clocks.of("standby"),
      args: [
        ...[
          "standby",
          `--cluster=${this.name}`,
          `--promote-file=${this.#promoteFile}`,
          this.giveKeys(),
          ...this.#flags,
        ],
        ...[`--interval=${scene.swarm.intervalMs}ms`, ...memberFlags(this.#dataDir, bump)],
      ],
      onStatus: (status: StandbyStatus, by) => {
        this.status = status;
        checkStandbyStatus(scene, this.name, status, by);
      },
      onLoad: (image) => {
        const life = scene.lives[image.life] as Life;
        scene.world.note("standby", `loads revision ${image.revision} of ${life}`);
        if (this.life !== undefined) checkLoad(scene, this.life, life);
        this.life = life;
      },
    });
    return this.program;
  }
}
