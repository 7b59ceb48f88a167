// Everything that one seed has, for the parts that need each other.

import { Claims } from "./checks/claims.ts";
import { Ledger } from "./checks/ledger.ts";
import { Clocks } from "./model/clocks.ts";
import { Files } from "./model/files.ts";
import type { Life } from "./model/life.ts";
import type { Member } from "./model/member.ts";
import { Storage } from "./model/storage.ts";
import { drawSwarm, type Swarm } from "./swarm.ts";
import { World } from "./world.ts";

export class Scene {
  readonly world: World;
  readonly swarm: Swarm;
  readonly clocks: Clocks;
  readonly files = new Files();
  /** Who answers at each endpoint. */
  readonly network = new Map<string, Member>();
  /** In the order in which they began. */
  readonly lives: Life[] = [];
  readonly ledger: Ledger;
  readonly claims: Claims;
  readonly storage: Storage;
  #numbers = 0;

  constructor(seed: string, without: readonly string[]) {
    this.world = new World(seed);
    this.swarm = drawSwarm(seed, without);
    this.clocks = new Clocks(this.world, this.swarm);
    this.ledger = new Ledger(this);
    this.claims = new Claims(this);
    this.storage = new Storage(this);
  }

  /** Whether members that start now are of a release that has IDs. */
  get hasIds(): boolean {
    return this.world.elapsedMs >= this.swarm.upgradeMs;
  }

  /** A number that nothing else in this scene has. */
  unique(): number {
    return ++this.#numbers;
  }

  /** The lives that store under this name. */
  livesOf(name: string): Life[] {
    return this.lives.filter((it) => it.owner.name === name);
  }
}
