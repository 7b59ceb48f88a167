// A cluster at its addresses, with what an operator runs for it: archivers and scheduled backups.

import type { ArchiverStatus } from "../../../../src/backup/archive-types.ts";
import { childOf } from "../../../../src/storage/backend/identity.ts";
import { Cluster } from "../model/cluster.ts";
import { type Birth, type Content, Life, type Owner } from "../model/life.ts";
import type { DataDir } from "../model/member.ts";
import type { Restored } from "../outside/replay.ts";
import { Program } from "../program.ts";
import type { Scene } from "../scene.ts";
import type { Keys } from "./keys.ts";

/** The data directories of all members at one moment. */
export interface Copy extends Pick<Life, "log" | "states" | "identities"> {
  readonly of: Cluster;
  readonly dataDirs: readonly DataDir[];
}

/** What a new life begins with. */
export type Seed =
  | { readonly birth: "empty" }
  | {
      readonly birth: "restore";
      readonly restored: Restored;
      readonly isOfArchive: boolean;
      readonly isPromoted?: boolean;
    }
  | { readonly birth: "recovery" | "rollback"; readonly copy: Copy };

export class Site {
  readonly owner: Owner;
  cluster: Cluster;
  /** By slot. The first slot is always filled again, unless the site is paused or closed. */
  readonly archivers: (Program | undefined)[] = [];
  readonly saves = new Set<Program>();
  status: ArchiverStatus | undefined;
  isClosed = false;
  /** Nothing is started until then. */
  pausedUntilMs = 0;
  /** The site, as `$BACKUP_SITE` has it. Undefined on the command line. */
  kubernetes: string | undefined;
  readonly #address: string;
  readonly #scene: Scene;
  readonly #keys: Keys;
  readonly #endpoints: readonly string[];

  constructor(scene: Scene, keys: Keys, owner: Owner, seed: Seed, kubernetes?: string) {
    this.#scene = scene;
    this.#keys = keys;
    this.owner = owner;
    const host = `site${scene.unique()}`;
    const { hasSites } = scene.swarm;
    this.kubernetes = hasSites ? (kubernetes ?? `kubernetes-of-${host}`) : undefined;
    this.#address = hasSites ? owner.name.replace("/", ".") : host;
    this.#endpoints = Array.from(
      { length: scene.swarm.members },
      (_, at) => `http://${host}-${at}`,
    );
    // Only the operator runs a pair, and it gives each cluster a token of its own.
    const id = scene.swarm.isPair ? BigInt(scene.unique()) : 1n;
    this.cluster = this.#begin(seed, seed.birth === "rollback" ? seed.copy.of.id : id);
    if (scene.swarm.isArchived) void this.#supervise();
    if (scene.swarm.saveEveryMs > 0) void this.#schedule();
  }

  get life(): Life {
    return this.cluster.life;
  }

  get programs(): Program[] {
    const own = [...this.archivers, ...this.saves].flatMap((program) =>
      program ? [program, ...program.children] : [],
    );
    return own.filter(({ isDead }) => !isDead);
  }

  get connectionFlags(): string[] {
    return [`--cluster=${this.owner.name}`, `--endpoints=${this.#endpoints}`];
  }

  /** Undefined unless all members run. */
  copy(): Copy | undefined {
    const { cluster, life } = this;
    if (cluster.runs.length < cluster.members.length) return undefined;
    const dataDirs = cluster.runs.map((run) => run.copyDataDir());
    return {
      of: cluster,
      dataDirs,
      log: [...life.log],
      states: [...life.states],
      identities: [...life.identities],
    };
  }

  /** Other data takes the place of the cluster's. The archivers go on running. */
  replace(seed: Seed, clusterId = this.cluster.id): void {
    this.cluster.destroy();
    this.cluster = this.#begin(seed, clusterId);
  }

  /** The CA of its Kubernetes is rotated, so the operator starts the archiver anew with another site. */
  changeSite(): void {
    this.kubernetes = `kubernetes-${this.#scene.unique()}`;
    this.life.sites.add(this.kubernetes);
    this.#scene.world.note("plot", `${this.life} is now in ${this.kubernetes}`);
    this.#scene.world.count("change of site");
    for (const archiver of this.archivers) archiver?.terminate();
  }

  /** Ends everything for good, with a signal or as in a disaster. */
  close(isClean: boolean): void {
    this.#scene.world.note("plot", `${this.life} ends ${isClean ? "cleanly" : "at once"}`);
    this.isClosed = true;
    this.cluster.destroy();
    for (const program of this.programs) isClean ? program.terminate() : program.kill();
  }

  startArchiver(slot: number, key: number | undefined): Program {
    const scene = this.#scene;
    const { intervalMs, windowMs } = scene.swarm;
    const archiver = new Program(scene, {
      name: "archiver",
      clock: scene.clocks.of("archiver", `archiver${slot}`),
      args: [
        "archive",
        ...this.#flags(key),
        `--interval=${intervalMs}ms`,
        `--window=${windowMs}ms`,
      ],
      env: this.#env,
      onStatus: (status: ArchiverStatus, by) => {
        if (slot === 0) this.status = status;
        scene.claims.add(status, by, key);
      },
    });
    this.archivers[slot] = archiver;
    return archiver;
  }

  save(): Program {
    const scene = this.#scene;
    const { isArchived, hasDefaults, windowMs } = scene.swarm;
    const job = new Program(scene, {
      name: "save",
      clock: scene.clocks.of("job"),
      args: ["save", ...this.#flags(this.#keys.current), `--backup=ops/b${scene.unique()}`],
      env: {
        ...this.#env,
        ...(isArchived && !hasDefaults && { BACKUP_ARCHIVE_WINDOW: `${windowMs}ms` }),
      },
    });
    this.saves.add(job);
    void job.ended.then(() => this.saves.delete(job));
    return job;
  }

  get #env(): Record<string, string | undefined> {
    return {
      BACKUP_SITE: this.kubernetes,
      ...(!this.#scene.swarm.hasDefaults && { BACKUP_ANCESTORS: this.owner.ancestors.join() }),
    };
  }

  #flags(key: number | undefined): string[] {
    const { keepLast, keepWeekly, maxAgeMs, hasProofs, hasDefaults } = this.#scene.swarm;
    const { name, lineage } = this.owner;
    return [
      ...this.connectionFlags,
      ...(hasDefaults ? [] : [`--lineage=${lineage}`, `--schedule=${name}-often`]),
      ...["--compression=none", "--scratch-dir=/scratch"],
      ...[`--keep-last=${keepLast}`, `--max-age=${maxAgeMs}ms`],
      ...(keepWeekly > 0 ? [`--keep-weekly=${keepWeekly}`] : []),
      `--verify=${hasProofs ? "Restore" : "Checksum"}`,
      ...this.#keys.storingFlags(key),
    ];
  }

  async #supervise(): Promise<void> {
    const { world } = this.#scene;
    for (; !this.isClosed; await world.sleep(3000)) {
      if (this.archivers[0]?.isDead === false || world.nowMs < this.pausedUntilMs) continue;
      this.status = undefined;
      this.startArchiver(0, this.#keys.current);
    }
  }

  async #schedule(): Promise<void> {
    const { world, swarm } = this.#scene;
    for (;;) {
      await world.sleep(swarm.saveEveryMs);
      if (this.isClosed) return;
      if (this.saves.size === 0 && world.nowMs >= this.pausedUntilMs) this.save();
    }
  }

  #begin(seed: Seed, clusterId: bigint): Cluster {
    const scene = this.#scene;
    const { lives, world } = scene;
    const born = (birth: Birth, parent: Life | undefined, first: Content): Life => {
      const life = new Life(lives.length, this.owner, birth, parent, world.nowMs);
      const { hash, revision } = first;
      life.states = [{ hash, revision, life, index: 0, atMs: world.nowMs }];
      life.endpoints = this.#endpoints;
      life.address = this.#address;
      if (this.kubernetes !== undefined) life.sites.add(this.kubernetes);
      lives.push(life);
      const whose = `${this.owner.name} at ${this.#endpoints[0]} in ${this.kubernetes}, lineage ${this.owner.lineage} [${this.owner.ancestors}]`;
      world.note("plot", `${life} of ${whose}: ${birth} from ${parent} at revision ${revision}`);
      world.count(`life: ${birth}`);
      return life;
    };
    const start = (life: Life, dataDirOf: (at: number) => Partial<DataDir>): Cluster => {
      const empty = { applied: 0, begin: 0, held: [], past: [] };
      const dataDirs = this.#endpoints.map((_, at) => ({ ...empty, ...dataDirOf(at) }));
      life.hasPast =
        life.isOfArchive || dataDirs.every(({ held, past }) => held.length + past.length > 0);
      return new Cluster(scene, life, clusterId, this.#endpoints, dataDirs);
    };
    if (seed.birth === "empty")
      return start(born("empty", undefined, { hash: scene.unique(), revision: 1 }), () => ({}));
    if (seed.birth === "restore") {
      const { hash, revision, bump, past, identity, life: ofBase } = seed.restored;
      const base = lives[ofBase] as Life;
      const parent = lives.findLast((it) => it.at(revision)?.life === it && it.had(seed.restored));
      const life = born("restore", base.had(seed.restored) ? base : parent, {
        hash,
        revision: revision + bump,
      });
      life.isOfArchive = seed.isOfArchive;
      life.isPromoted = seed.isPromoted ?? false;
      if (scene.hasIds) life.identities = [{ index: 0, record: childOf(identity, revision) }];
      return start(life, () => ({ past }));
    }
    const { of, log, states, identities, dataDirs } = seed.copy;
    const last = states.at(-1) as Content;
    const isFromBeforeId = identities.every(({ index }) => index === 0);
    if (seed.birth === "rollback") {
      const life = Object.assign(born("rollback", of.life, last), {
        log,
        states,
        identities,
        isFromBeforeId,
      });
      return start(life, (at) => dataDirs[at] as DataDir);
    }
    // A recovery keeps one member's log, ends its holds, and raises the revision.
    const life = born("recovery", of.life, { ...last, revision: last.revision + 1_000_000 });
    const [{ held, past }] = dataDirs as [DataDir];
    Object.assign(life, { log, isFromBeforeId });
    const record = childOf(identities.at(-1)?.record, last.revision);
    if (scene.hasIds) life.identities = [{ index: 0, record }];
    return start(life, () => ({
      applied: log.length,
      begin: log.length,
      past: [...held, ...past],
    }));
  }
}
