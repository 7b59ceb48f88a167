// One namespace of one Kubernetes, from its creation to its loss.

import {
  type EtcdBackupSchedule,
  type EtcdCluster,
  resources,
} from "../../../../src/operator/types/index.ts";
import type { Clock } from "../../../../src/ports/index.ts";
import type { Scene } from "../../../sim/backups/scene.ts";
import { Actor } from "../../../sim/backups/world.ts";
import { Api } from "./api.ts";
import { type Data, Members } from "./members.ts";
import { Operator } from "./operator.ts";
import type { Storages } from "./storages.ts";
import { Workloads } from "./workloads.ts";

/** What outlasts a namespace. */
export interface Place {
  readonly scene: Scene;
  readonly storages: Storages;
  /** Whose Kubernetes it is. */
  readonly owner: string;
  readonly site: string;
  /** Names the disk behind the claims for backups. */
  readonly disk: string;
  /** Its backups record no site, as those of 0.16. */
  readonly isImageOld: boolean;
  /** Is called when clients first reach this data. */
  onServing(data: Data): void;
}

const tickMs = 1000;
const passesMax = 200;

/** The name of a safety backup ends in the first five digits of a UID, and a lookup knows it by them. */
const uidOf = (number: number): string =>
  `${number.toString(16).padStart(5, "0")}000-0000-4000-8000-000000000000`;

export class Namespace {
  readonly place: Place;
  readonly clock: Clock;
  readonly api: Api;
  readonly members: Members;
  readonly workloads = new Workloads(this);
  /** The data that clients have reached last. */
  serving: Data | undefined;
  /** When an object was last created, edited or deleted, or a pod had work. */
  activeMs: number;
  readonly #actor: Actor;
  readonly #operator: Operator;
  #changes = 0;
  readonly #generations = new Map<string | undefined, number | undefined>();

  constructor(place: Place) {
    this.place = place;
    const { scene } = place;
    const { world } = scene;
    this.#actor = new Actor(world, place.owner, scene.clocks.of("job"));
    this.clock = {
      nowMs: () => world.nowMs,
      wallMs: () => world.nowMs,
      after: (ms, then) => {
        const timer = world.after(ms, this.#actor, then);
        return () => Object.assign(timer, { run: undefined });
      },
      soon: (then) => void world.after(0, this.#actor, then),
    };
    this.activeMs = world.nowMs;
    this.api = new Api(this.clock, () => uidOf(scene.unique()));
    this.members = new Members(scene);
    this.#operator = new Operator(this);
    this.clock.after(0, () => void this.#tick());
  }

  get cluster(): EtcdCluster | undefined {
    return this.api.all<EtcdCluster>(resources.etcdClusters)[0];
  }

  get schedules(): EtcdBackupSchedule[] {
    return this.api.all(resources.etcdBackupSchedules);
  }

  /** A deleted namespace's pods get a signal. Those of a Kubernetes that burns down do not. */
  async lose(isOrderly: boolean): Promise<void> {
    const clusters = [...this.members.started.values()].map((it) => it.cluster);
    const { programs } = this.workloads;
    this.#actor.isDead = true;
    if (isOrderly) {
      for (const program of programs) program.terminate();
      await Promise.all([...clusters.map((it) => it.stopAll()), ...programs.map((it) => it.ended)]);
    }
    for (const program of programs) program.kill();
    for (const cluster of clusters) cluster.destroy();
  }

  async #tick(): Promise<void> {
    const { world } = this.place.scene;
    for (let passes = 0; passes === 0 || (await this.#operator.pass()); passes++) {
      if (passes > passesMax) return world.fail("the operator comes to rest", this.place.owner);
      this.workloads.sync();
    }
    for (const { type, object } of this.api.changes.slice(this.#changes)) {
      const { uid, generation } = object.metadata;
      if (type === "DELETED" || this.#generations.get(uid) !== generation)
        this.activeMs = world.nowMs;
      this.#generations.set(uid, generation);
    }
    this.#changes = this.api.changes.length;
    if (this.workloads.isBusy) this.activeMs = world.nowMs;
    this.#serve();
    this.clock.after(tickMs, () => void this.#tick());
  }

  /** Clients reach the running member that has the cluster's token. Only the plot writes. */
  #serve(): void {
    for (const [member, data] of this.members.started) {
      data.cluster.idleUntilMs = Number.POSITIVE_INFINITY;
      const isReached = data.token === this.cluster?.status?.clusterToken;
      if (!isReached || !this.members.running.has(member) || this.serving === data) continue;
      this.serving?.cluster.destroy();
      this.serving = data;
      this.place.onServing(data);
    }
  }
}
