// Records what each stored object really holds, who stored it, and what became of it.

import { parseSegment } from "../../../../src/backup/archive/names.ts";
import { parseArtifactKey } from "../../../../src/backup/object-keys.ts";
import type { Manifest } from "../../../../src/backup/types.ts";
import { type Image, type Life, type State, writesIn } from "../model/life.ts";
import { imageIn } from "../model/snapshot.ts";
import type { Program } from "../program.ts";
import type { Scene } from "../scene.ts";
import { checkDeletion, checkLogDeletion } from "./retention.ts";

interface Stored {
  readonly key: string;
  /** The cluster's name. */
  readonly name: string;
  readonly life: Life;
  readonly by: Program;
  readonly storedMs: number;
  /** When the nemesis damaged or removed it. */
  harmedMs?: number;
  /** When it left the storage. */
  goneMs?: number;
}

export interface StoredSegment extends Stored {
  readonly history: string;
  readonly after: number;
  readonly last: number;
  readonly isMerged: boolean;
  /** The deadline of its archiver's next segment. */
  readonly dueMs: number;
  /** Of its last write. 0 if it has none. */
  readonly revision: number;
}

export interface StoredBackup extends Stored {
  readonly image: Image;
  /** Both are set when the manifest is stored. */
  manifest?: Manifest;
  manifestMs?: number;
}

export interface StoredRecord extends Stored {
  /** The earlier histories that it names as those of the same running cluster. */
  readonly continues: readonly string[];
}

/** Whether its Job could list the storage. */
export const isListed = ({ manifest }: StoredBackup): boolean =>
  manifest?.origin?.line !== undefined;

export class Ledger {
  readonly writes = new Map<number, State>();
  /** The life that each history was begun for, or whose write it stored last. */
  readonly histories = new Map<string, Life>();
  readonly segments: StoredSegment[] = [];
  readonly backups: StoredBackup[] = [];
  /** The records that begin histories. */
  readonly records: StoredRecord[] = [];
  /** The lives from which a standby has taken over by a handover. */
  readonly handedOver = new Set<Life>();
  /** By a handover's ID, the entry that a standby has answered. */
  readonly answers = new Map<string, number>();
  readonly #byKey = new Map<string, Stored>();
  readonly #scene: Scene;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  get all(): Stored[] {
    return [...this.#byKey.values()];
  }

  stored(key: string, bytes: Uint8Array, by: Program): void {
    const { world, lives } = this.#scene;
    const common = { key, by, name: key.split("/", 2).join("/"), storedMs: world.nowMs };
    const add = <T extends Stored>(list: T[], object: T): void => {
      list.push(object);
      this.#byKey.set(key, object);
    };
    const history = /\/archive\/(?:histories\/)?([0-9a-f]{16})\b/.exec(key)?.[1] ?? "";
    const segment = parseSegment({ key, sizeBytes: 0, modifiedMs: 0 });
    const image = parseArtifactKey(key) && imageIn(bytes);
    if (segment) {
      const states = writesIn(bytes).map((it) => this.writes.get(it) as State);
      for (const state of states) state.isStored = true;
      const { after, last, level, dueMs } = segment;
      const newest = states.at(-1);
      if (newest && newest.life.id > this.#lifeOf(history).id)
        this.histories.set(history, newest.life);
      const facts = {
        history,
        after,
        last,
        dueMs,
        isMerged: level > 0,
        revision: newest?.revision ?? 0,
      };
      add(this.segments, { ...common, ...facts, life: this.#lifeOf(history) });
    } else if (image) {
      const life = lives[image.life] as Life;
      for (const state of life.states) if (state.revision <= image.revision) state.isStored = true;
      add(this.backups, { ...common, life, image });
    } else if (key.includes("/archive/histories/")) {
      const { continues = [] } = JSON.parse(Buffer.from(bytes).toString()).origin;
      add(this.records, { ...common, continues, life: this.#lifeOf(history) });
    } else if (key.endsWith(".ready.json")) {
      const { id, index } = JSON.parse(Buffer.from(bytes).toString());
      this.answers.set(id, index);
    } else if (key.endsWith(".outcome.json")) {
      const outcome = JSON.parse(Buffer.from(bytes).toString());
      if (outcome.says === "Taken") this.handedOver.add(this.#lifeOf(outcome.history));
      world.note(by.name, `stores the outcome ${outcome.says} of ${outcome.id}`);
    } else if (key.endsWith(".manifest.json")) {
      const backup = this.#backupOf(key);
      const manifest = JSON.parse(Buffer.from(bytes).toString());
      if (backup) Object.assign(backup, { manifest, manifestMs: world.nowMs });
      const { lineage, ancestors = [], origin } = manifest as Manifest;
      world.note(by.name, `records line ${origin?.line?.id}, lineage ${lineage} [${ancestors}]`);
    }
    if (verbose || !(segment || key.endsWith(".json"))) world.note(by.name, `stores ${key}`);
  }

  deleted(key: string, by: Program): void {
    const { world } = this.#scene;
    const object = this.#byKey.get(key);
    if (verbose || (object && !key.endsWith(".seg"))) world.note(by.name, `deletes ${key}`);
    if (object === undefined) return;
    object.goneMs ??= world.nowMs;
    const backup = this.#backupOf(key);
    if (backup) checkDeletion(this.#scene, backup, by);
    if ("continues" in object) checkLogDeletion(this.#scene, object as StoredRecord, by);
  }

  /** Harm to a manifest counts as harm to its backup. */
  harmed(key: string, isGone: boolean): void {
    const { nowMs } = this.#scene.world;
    const object = this.#backupOf(key) ?? (this.#byKey.get(key) as Stored);
    object.harmedMs ??= nowMs;
    if (isGone) object.goneMs ??= nowMs;
  }

  /** The unharmed backups with a manifest that have been in the storage ever since this time. */
  intactBackups(name: string, sinceMs: number): StoredBackup[] {
    return this.backups.filter(
      (backup) =>
        backup.name === name &&
        (backup.harmedMs ?? backup.goneMs) === undefined &&
        (backup.manifestMs ?? sinceMs) < sinceMs,
    );
  }

  /** Those of a life's intact backups that a restore takes without a doubt. */
  goodBackups(life: Life, sinceMs: number): StoredBackup[] {
    return this.intactBackups(life.owner.name, sinceMs).filter(
      (it) => it.life === life && it.manifest?.verified && !it.manifest.possiblyStale,
    );
  }

  /** What an archiver or a Job has stored of this life, in that order. Merging adds nothing. */
  outputOf(life: Life): Stored[] {
    return this.all.filter((it) => it.life === life && !(it as StoredSegment).isMerged);
  }

  isHarmed(name: string): boolean {
    return this.all.some((it) => it.name === name && it.harmedMs !== undefined);
  }

  #lifeOf(history: string): Life {
    return this.histories.get(history) as Life;
  }

  #backupOf(key: string): StoredBackup | undefined {
    const object = this.#byKey.get(key.replace(/\.manifest\.json$/, ""));
    return object && "image" in object ? (object as StoredBackup) : undefined;
  }
}

/** SIM_TRACE=all puts every object into the trace. */
const verbose = process.env["SIM_TRACE"] === "all";
