// The buckets and volumes, and the true account of what their objects hold.

import { parseSegment } from "../../../../src/backup/archive/names.ts";
import { parseArtifactKey } from "../../../../src/backup/object-keys.ts";
import type { DestinationOptions } from "../../../../src/backup/storage/destination.ts";
import { type Life, type State, writesIn } from "../../../sim/backups/model/life.ts";
import { imageIn } from "../../../sim/backups/model/snapshot.ts";
import { Storage } from "../../../sim/backups/model/storage.ts";
import type { Program } from "../../../sim/backups/program.ts";
import type { Scene } from "../../../sim/backups/scene.ts";

/** A backup that has its manifest, or a segment of the log that has writes. */
export interface Stored {
  readonly kind: "backup" | "segment";
  /** The storage's URI. That of a volume also names the disk. */
  readonly storage: string;
  readonly key: string;
  /** The newest state in it. */
  readonly state: State;
  /** The value of $BACKUP_SITE that its writer had. */
  readonly site: string | undefined;
  readonly storedMs: number;
  /** Whether it is the backup of an EtcdBackup, whose report the operator reads. */
  readonly isReported: boolean;
  /** Whether an EtcdRestore took it of the data that it was about to replace. */
  readonly isSafety: boolean;
}

/** An archiver has stored a segment. That shows a live cluster, even if the segment has no write. */
export interface SegmentWrite {
  readonly storage: string;
  readonly writer: Life;
  readonly storedMs: number;
}

/** `disk` tells apart the volumes of one name. */
export const storageId = (uri: string, disk: string): string =>
  uri.startsWith("pvc:") ? `${uri} on ${disk}` : uri;

export function uriOfFlags(options: DestinationOptions): string {
  if (options.kind === "s3") return `s3://${options.bucket}/${options.prefix}`;
  if (options.kind === "directory" && options.uri) return options.uri;
  throw new Error(`the model has no storage of kind ${options.kind}`);
}

export class Storages {
  /** What is there now, in the order of its writing. */
  present: Stored[] = [];
  readonly segmentWrites: SegmentWrite[] = [];
  onDeletion: (backup: Stored, by: Program) => void = () => {};
  readonly #scene: Scene;
  readonly #all = new Map<string, Storage>();
  /** By storage and key, the snapshots that wait for their manifests. */
  readonly #snapshots = new Map<string, State>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  get(uri: string, disk: string): Storage {
    const storage = storageId(uri, disk);
    return this.#all.getOrInsertComputed(storage, () => {
      return new Storage(this.#scene, uri, {
        stored: (key, bytes, by) => this.#stored(storage, key, bytes, by),
        deleted: (key, by) => this.#deleted(storage, key, by),
      });
    });
  }

  loseDisk(disk: string): void {
    this.present = this.present.filter((it) => !it.storage.endsWith(` on ${disk}`));
  }

  /** What a restore can use in these storages. A log needs a backup of its life beside it. */
  restorable(storages: readonly string[]): Stored[] {
    const all = this.present.filter((it) => storages.includes(it.storage));
    const backups = all.filter((it) => it.kind === "backup");
    return all.filter(({ storage, state }) =>
      backups.some((it) => it.storage === storage && it.state.life === state.life),
    );
  }

  /** The life that a backup's Job or an archiver works for. */
  lifeOf({ command }: Program): Life {
    return this.#scene.lives.findLast((it) =>
      command.args.includes(`--endpoints=${it.endpoints}`),
    ) as Life;
  }

  #stored(storage: string, key: string, bytes: Uint8Array, by: Program): void {
    const { world, lives, ledger } = this.#scene;
    const storedMs = world.nowMs;
    const add = (kind: Stored["kind"], key: string, state: State | undefined): void => {
      if (state === undefined) return;
      // An archiver also merges the segments of the histories before its own.
      const merged = this.present.findLast(
        (it) => kind === "segment" && it.storage === storage && it.state === state,
      );
      const site = merged ? merged.site : by.command.env?.["BACKUP_SITE"];
      const isReported = kind === "backup" && by.command.name !== "base";
      const isSafety = by.command.args.some((it) => /^--backup=.*-safety-/.test(it));
      this.present.push({ kind, storage, key, state, site, storedMs, isReported, isSafety });
    };
    const image = parseArtifactKey(key) && imageIn(bytes);
    const segment = parseSegment({ key, sizeBytes: 0, modifiedMs: 0 });
    if (segment) {
      this.segmentWrites.push({ storage, writer: this.lifeOf(by), storedMs });
      add("segment", key, ledger.writes.get(writesIn(bytes).at(-1) ?? 0));
    } else if (image) {
      const state = (lives[image.life] as Life).at(image.revision) as State;
      this.#snapshots.set(`${storage}/${key}`, state);
    } else if (key.endsWith(".manifest.json")) {
      const artifact = key.replace(/\.manifest\.json$/, "");
      add("backup", artifact, this.#snapshots.get(`${storage}/${artifact}`));
    }
  }

  #deleted(storage: string, key: string, by: Program): void {
    const artifact = key.replace(/\.manifest\.json$/, "");
    const gone = this.present.find((it) => it.storage === storage && it.key === artifact);
    if (gone === undefined) return;
    this.present = this.present.filter((it) => it !== gone);
    if (gone.kind !== "backup") return;
    this.#scene.world.note(by.name, `deletes ${artifact} of ${gone.state.life}`);
    this.onDeletion(gone, by);
  }
}

/** The last state of the life that began last comes last. */
export const byAge = (a: State, b: State): number =>
  a.life.id - b.life.id || a.revision - b.revision;

/** The user did not want the data of a safety backup, so that counts only if its storage has no related state. */
export function newestOf(objects: readonly Stored[]): Stored | undefined {
  const isPassedOver = ({ isSafety, storage, state }: Stored): boolean =>
    isSafety &&
    objects.some(
      (it) => !it.isSafety && it.storage === storage && it.state.life.isRelatedTo(state.life),
    );
  return objects
    .filter((it) => !isPassedOver(it))
    .sort((a, b) => byAge(a.state, b.state))
    .at(-1);
}
