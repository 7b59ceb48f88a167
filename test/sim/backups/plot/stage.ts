// What runs at the moment: the sites, the standby and the restores.

import type { Attempt } from "../checks/attempt.ts";
import type { Owner } from "../model/life.ts";
import type { Program } from "../program.ts";
import type { Scene } from "../scene.ts";
import { Keys } from "./keys.ts";
import { Restores } from "./restores.ts";
import { type Seed, Site } from "./site.ts";
import { Standby } from "./standby.ts";

export class Stage {
  readonly scene: Scene;
  readonly keys: Keys;
  readonly restores: Restores;
  /** The site that the application uses. */
  site: Site;
  standby: Standby | undefined;
  /** The standbys and the commands of handovers. */
  readonly standbys: Standby[] = [];
  readonly others = new Set<Program>();
  readonly #sites: Site[] = [];

  constructor(scene: Scene) {
    this.scene = scene;
    this.keys = new Keys(scene);
    this.restores = new Restores(scene, this.keys, () => this.site.kubernetes);
    this.site = this.open(this.newOwner("shop/orders"), { birth: "empty" });
    if (scene.swarm.hasStandby) this.renewStandby();
  }

  get sites(): Site[] {
    return this.#sites.filter(({ isClosed }) => !isClosed);
  }

  get programs(): Program[] {
    const standbys = [this.standby, ...this.standbys.filter(({ isEnded }) => !isEnded)];
    const others = [...this.restores.running, ...this.others];
    others.push(...standbys.flatMap((it) => it?.program ?? []));
    return [...this.sites.flatMap(({ programs }) => programs), ...others];
  }

  /** In a story with sites, it runs in a new Kubernetes unless one is given. */
  open(owner: Owner, seed: Seed, kubernetes?: string): Site {
    const site = new Site(this.scene, this.keys, owner, seed, kubernetes);
    this.#sites.push(site);
    return site;
  }

  /** With a restore's report, it has the ancestors that the operator would give it. */
  newOwner(name: string, from?: Pick<Attempt, "report">): Owner {
    const { lineage, ancestors = [] } = from?.report.manifest ?? {};
    return {
      name,
      lineage: `lineage-${this.scene.unique()}`,
      ancestors: lineage === undefined ? [] : [lineage, ...ancestors],
    };
  }

  upgrade(): void {
    this.scene.world.note("plot", "upgrades the members");
    for (const { cluster } of this.sites) {
      for (const member of cluster.members.filter(({ run }) => run)) {
        cluster.kill(member);
        cluster.start(member);
      }
    }
  }

  /** A new standby on an empty volume follows the application's site. */
  renewStandby(): void {
    this.standby?.end();
    this.standby = new Standby(this.scene, this.keys, this.site.owner.name);
  }
}
