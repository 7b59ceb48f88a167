// A user with a Kubernetes. The user applies files, and does what a waiting cluster's status says.

import type { Resource } from "../../../src/operator/runtime/index.ts";
import {
  type BackupDestination,
  isDegrading,
  resources,
} from "../../../src/operator/types/index.ts";
import type { Scene } from "../../sim/backups/scene.ts";
import { type Choice, choicesIn, type Intent } from "./advice.ts";
import type { Checks } from "./checks/checks.ts";
import { clusterName, type Files, uriOf } from "./files.ts";
import type { Data } from "./model/members.ts";
import { Namespace, type Place } from "./model/namespace.ts";
import { type Storages, storageId } from "./model/storages.ts";

export const kinds = ["secrets", "cluster", "schedules", "restores"] as const;
export type Kind = (typeof kinds)[number];

/** The order in which a tool creates the objects. A later wave waits for the cluster to serve or to stall. */
export interface Arrival {
  readonly first: readonly Kind[];
  readonly laterWave?: Kind | undefined;
  /** The pause after each kind. */
  readonly pauseMs: number;
}

export const atOnce: Arrival = { first: kinds, pauseMs: 0 };

export interface Loss {
  readonly of: "namespace" | "Kubernetes";
  /** The disk with the backups outlasts it. */
  readonly keepsDisk?: boolean;
}

/** One start of a cluster from the files, until it serves. */
export interface Start {
  /** The advice that the user has followed. */
  readonly taken: Choice[];
  /** The problems for which it has stalled. */
  readonly waits: string[];
  hasSchedules: boolean;
}

/** Longer than the pause between two reports of an archiver. */
const quietMs = 16_000;
/** Longer than any timer after which the operator names a problem. */
const stallMs = 70_000;
const waitMsMax = 1_200_000;
const stepsMax = 10;

export class Owner implements Place {
  readonly scene: Scene;
  readonly storages: Storages;
  readonly owner: string;
  readonly files: Files;
  /** Copies of Secrets that are not in Git. */
  readonly safe: Files["secrets"] = {};
  site: string;
  disk: string;
  isImageOld = false;
  namespace: Namespace;
  start: Start = { taken: [], waits: [], hasSchedules: false };
  isGone = false;
  /** By storage, since when a schedule has named it without a break. */
  namedSinceMs = new Map<string, number>();
  /** By storage, until when a removed schedule may have stored there. Its archiver stops a little later. */
  readonly removedMs = new Map<string, number>();
  /** When the schedules last got other keys. */
  keysChangedMs = 0;
  #storageBySchedule = new Map<string, string>();
  readonly #checks: Checks;

  constructor(checks: Checks, owner: string, files: Files) {
    this.#checks = checks;
    this.scene = checks.scene;
    this.storages = checks.storages;
    this.owner = owner;
    this.files = files;
    this.site = this.newName("site");
    this.disk = this.newName("disk");
    this.namespace = new Namespace(this);
  }

  get isHibernated(): boolean {
    return this.files.cluster.hibernation?.enabled === true;
  }

  newName(prefix: string): string {
    return `${prefix}-${this.scene.unique()}`;
  }

  storageAt(destination: BackupDestination): string {
    return storageId(uriOf(destination), this.disk);
  }

  note(what: string): void {
    this.scene.world.note(this.owner.toUpperCase(), what);
  }

  onServing(data: Data): void {
    this.#checks.served(this, data);
  }

  /** Does nothing unless a cluster serves. */
  write(): void {
    if (!this.isGone) this.namespace.serving?.cluster.write();
  }

  /** Changes the files, applies them, and waits for the operator. */
  async edit(what: string, change: (files: Files) => void): Promise<void> {
    change(this.files);
    this.note(`${what}: ${JSON.stringify(this.files)}`);
    for (const kind of kinds) this.#apply(kind);
    await this.settle();
  }

  async settle(): Promise<void> {
    await this.#untilQuiet(quietMs);
    this.#checks.settled(this);
  }

  /** Applies the files to an empty namespace. Resolves to whether the cluster then serves. */
  async open(arrival = atOnce, intent: Intent = "any"): Promise<boolean> {
    const { world } = this.scene;
    const { first, laterWave, pauseMs } = arrival;
    const start: Start = { taken: [], waits: [], hasSchedules: laterWave !== "schedules" };
    this.start = start;
    this.note(`applies ${JSON.stringify(arrival)} ${JSON.stringify(this.files)}`);
    for (const kind of first.filter((it) => it !== laterWave)) {
      this.#apply(kind);
      await world.sleep(pauseMs);
    }
    if (laterWave) {
      await this.#untilQuiet(quietMs);
      start.hasSchedules ||= this.namespace.serving === undefined;
      this.#apply(laterWave);
    }
    while (await this.#stalls()) {
      const { problems = [], conditions = [] } = this.namespace.cluster?.status ?? {};
      const { reason = "", message = "" } = problems[0] ?? conditions[0] ?? {};
      start.waits.push(reason);
      if (intent === "nothing") return false;
      const choice =
        start.taken.length < stepsMax
          ? world.random.pick(choicesIn(message, this, intent))
          : undefined;
      if (choice === undefined) {
        world.fail("advice ends every wait", `${reason}: ${message}`);
        return false;
      }
      this.note(`follows the advice: ${choice.text}`);
      world.count(`advice: ${reason}, ${choice.kind}`);
      start.taken.push(choice);
      this.#checks.advised(this, choice);
      choice.take();
      for (const kind of kinds) this.#apply(kind);
    }
    await world.until(() => this.namespace.serving?.cluster.leader !== undefined, 5000);
    this.write();
    await this.settle();
    this.#checks.started(this);
    return true;
  }

  /** Loses everything but the files and the buckets, and begins again from the files. */
  async loseAndOpen(loss: Loss, arrival = atOnce, intent: Intent = "any"): Promise<boolean> {
    const check = this.#checks.beforeLoss(this, loss);
    await this.lose(loss);
    const serves = await this.open(arrival, intent);
    check(arrival);
    return serves;
  }

  async lose({ of, keepsDisk }: Loss): Promise<void> {
    this.note(`loses the ${of}`);
    await this.namespace.lose(of === "namespace");
    if (of === "Kubernetes") this.site = this.newName("site");
    if (!keepsDisk) {
      this.storages.loseDisk(this.disk);
      this.disk = this.newName("disk");
    }
    this.namespace = new Namespace(this);
  }

  /** Ends everything for good. */
  async leave(): Promise<void> {
    this.note("deletes the namespace for good");
    this.isGone = true;
    await this.namespace.lose(true);
  }

  /** Resolves to false once the cluster serves, and to true if it has kept one problem or done nothing for long. */
  async #stalls(): Promise<boolean> {
    const { world } = this.scene;
    let last = { reason: "", sinceMs: 0 };
    await this.#untilQuiet(stallMs, () => {
      const { reason = "" } = this.namespace.cluster?.status?.problems?.find(isDegrading) ?? {};
      if (reason !== last.reason) last = { reason, sinceMs: world.nowMs };
      const isStuck = reason !== "" && world.nowMs - last.sinceMs >= stallMs;
      return isStuck || this.namespace.serving !== undefined;
    });
    return this.namespace.serving === undefined;
  }

  async #untilQuiet(ms: number, isDone = (): boolean => false): Promise<void> {
    const { world } = this.scene;
    const sinceMs = world.nowMs;
    const isQuiet = (): boolean => world.nowMs - Math.max(sinceMs, this.namespace.activeMs) >= ms;
    if (!(await world.until(() => isDone() || isQuiet(), waitMsMax)))
      world.fail("the operator comes to rest", this.owner);
  }

  /** As a sync with pruning. It leaves alone the annotations that the files do not have. */
  #apply(kind: Kind): void {
    const { api, workloads } = this.namespace;
    const { cluster, annotations, schedules, secrets, restores } = this.files;
    const sync = <T>(
      resource: Resource,
      all: Record<string, T>,
      fields: (it: T) => object,
    ): void => {
      for (const object of api.all(resource))
        if (!(object.metadata.name in all) && !object.metadata.ownerReferences) api.remove(object);
      for (const [name, it] of Object.entries(all)) {
        const live = api.find(resource, name)?.metadata.annotations;
        const metadata = { name, annotations: { ...live, ...(kind === "cluster" && annotations) } };
        api.put(resource, { metadata, ...fields(it) });
      }
    };
    const asSpec = (spec: object): object => ({ spec });
    if (kind === "cluster") sync(resources.etcdClusters, { [clusterName]: cluster }, asSpec);
    if (kind === "schedules") {
      sync(resources.etcdBackupSchedules, schedules, asSpec);
      for (const [name, storage] of this.#storageBySchedule)
        if (!(name in schedules)) this.removedMs.set(storage, this.scene.world.nowMs + 10_000);
      this.#storageBySchedule = new Map(
        Object.entries(schedules).map(([name, it]) => [name, this.storageAt(it.destination)]),
      );
      const storages = [...this.#storageBySchedule.values()];
      const { nowMs } = this.scene.world;
      this.namedSinceMs = new Map(storages.map((it) => [it, this.namedSinceMs.get(it) ?? nowMs]));
    }
    if (kind === "restores") sync(resources.etcdRestores, restores, asSpec);
    if (kind !== "secrets") return;
    sync(resources.secrets, secrets, (texts) => ({
      data: Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, btoa(text)])),
    }));
    workloads.refresh();
  }
}
