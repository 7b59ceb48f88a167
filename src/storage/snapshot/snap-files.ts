/**
 * Reads and writes the snapshot files in `<data-dir>/member/snap`:
 *
 *   %016x-%016x.snap  term and index; snappb.snapshot {crc: CRC-32C of data, data: raftpb.Snapshot}
 *   %016x.snap.db     index; the database of a snapshot that is being received or installed
 *
 * The database is a bbolt file, or an engine's folder if it was loaded while it arrived.
 */
import type { Snapshot } from "../../core/raft/types.ts";
import type { Index } from "../../core/types.ts";
import type { Distribution } from "../../lib/distribution.ts";
import type { Disk, Faults, File, Logger } from "../../ports/index.ts";
import { ProtoError, raftpb, snappb } from "../../proto/index.ts";
import { crc32c } from "../wal/index.ts";
import { SnapshotError } from "./types.ts";

const snapPattern = /^[0-9a-f]{16}-([0-9a-f]{16})\.snap$/;
/** Also matches the temporary file and folder that a crash leaves. */
const databasePattern = /^([0-9a-f]{16})\.snap\.db((?:\.engine)?\.tmp)?$/;
/** Marks a folder that is being deleted. Boot removes what is left of it. */
export const droppedSuffix = ".dropped";
/** etcd's --max-snapshots. */
const defaultKeep = 5;

/** Histograms of each step's duration, in seconds. */
interface SnapMeasures {
  readonly nowMs: () => number;
  readonly snapMarshal: Distribution;
  readonly snapSync: Distribution;
  readonly snapSave: Distribution;
  readonly databaseSync: Distribution;
  readonly databaseSave: Distribution;
}

const hex16 = (n: number): string => n.toString(16).padStart(16, "0");

/** The file name of a received database. `index` is 16 hexadecimal digits. */
export const receivedName = (index: string): string => `${index}.snap.db`;

export const isReceivedName = (name: string): boolean => databasePattern.test(name);

/** Whether the received database at `path` is an engine's folder. False if there is none. */
export const isLoadedDatabase = (disk: Disk, path: string): Promise<boolean> =>
  disk.list(path).then(
    () => true,
    (error: NodeJS.ErrnoException) => {
      if (error.code === "ENOTDIR" || error.code === "ENOENT") return false;
      throw error;
    },
  );

/** Writes the database to `file`, or makes a durable engine in `engineDir` and resolves to "engine". */
type FillDatabase = (file: File, engineDir: string) => Promise<"file" | "engine">;

/** Raft's snapshots on disk, as etcd names and writes them. */
export class Snapshotter {
  readonly #disk: Disk;
  readonly #logger: Logger;
  readonly #dir: string;
  readonly #measures: SnapMeasures | undefined;
  readonly #faults: Faults | undefined;
  readonly #savedDatabases = new Set<Index>();

  /** `dir` must exist. */
  constructor(
    disk: Disk,
    logger: Logger,
    dir: string,
    watched: { readonly measures?: SnapMeasures | undefined; readonly faults?: Faults } = {},
  ) {
    this.#measures = watched.measures;
    this.#faults = watched.faults;
    this.#disk = disk;
    this.#logger = logger;
    this.#dir = dir;
  }

  /** The file and its folder entry are durable when this resolves. */
  async save(snapshot: Snapshot): Promise<void> {
    const m = this.#measures;
    const begun = m?.nowMs() ?? 0;
    const { term, index } = snapshot.metadata;
    const data = raftpb.encodeSnapshot(snapshot);
    const bytes = snappb.encodeSnapshot({ crc: crc32c(data, 0), data });
    m?.snapMarshal.observe((m.nowMs() - begun) / 1000);
    const path = `${this.#dir}/${hex16(term)}-${hex16(index)}.snap`;
    await this.#withTemporary(path, async (file) => {
      await file.write([bytes], 0);
      await this.#sync(file, m?.snapSync);
      await this.#disk.rename(`${path}.tmp`, path);
    });
    await this.#disk.syncDir(this.#dir);
    m?.snapSave.observe((m.nowMs() - begun) / 1000);
  }

  /**
   * Returns the newest snapshot that passes `accept`, if any. As in etcd, unreadable files are
   * renamed to `*.broken` and skipped.
   */
  async loadNewest(accept: (snapshot: Snapshot) => boolean): Promise<Snapshot | undefined> {
    const names = (await this.#disk.list(this.#dir)).filter((name) => snapPattern.test(name));
    for (const name of names.reverse()) {
      const path = `${this.#dir}/${name}`;
      const snapshot = await this.#read(path).catch(async (error: unknown) => {
        if (!(error instanceof SnapshotError || error instanceof ProtoError)) throw error;
        this.#logger.warn("renaming an unreadable snap file", {
          path,
          error: error.message,
        });
        await this.#disk.rename(path, `${path}.broken`);
        return undefined;
      });
      if (snapshot !== undefined && accept(snapshot)) return snapshot;
    }
    return undefined;
  }

  /** Exactly this snapshot. Undefined if its file is missing. Changes nothing. */
  async loadAt({ term, index }: { term: number; index: number }): Promise<Snapshot | undefined> {
    const path = `${this.#dir}/${hex16(term)}-${hex16(index)}.snap`;
    return (await this.#disk.exists(path)) ? await this.#read(path) : undefined;
  }

  /** The indexes of the databases that this object has stored and not deleted. */
  get savedDatabases(): Index[] {
    return [...this.#savedDatabases];
  }

  /**
   * Stores a received database durably. Leaves nothing if `fill` rejects. If there is a database of
   * this index already, it stays, because an install may be reading it. This then resolves to false.
   */
  async saveDatabase(index: Index, fill: FillDatabase): Promise<boolean> {
    const disk = this.#disk;
    const path = `${this.#dir}/${receivedName(hex16(index))}`;
    const engineDir = `${path}.engine.tmp`;
    const m = this.#measures;
    const begun = m?.nowMs() ?? 0;
    let isNew = false;
    await disk.removeAll(engineDir);
    await this.#withTemporary(path, async (file) => {
      const isFile = (await fill(file, engineDir)) === "file";
      await this.#sync(file, m?.databaseSync);
      isNew = !(await disk.exists(path));
      if (isNew) await disk.rename(isFile ? `${path}.tmp` : engineDir, path);
      this.#savedDatabases.add(index);
    }).finally(() => disk.removeAll(engineDir).catch(() => undefined));
    const sleep = this.#beforeDirSync();
    if (sleep !== undefined) await sleep;
    await disk.syncDir(this.#dir);
    m?.databaseSave.observe((m.nowMs() - begun) / 1000);
    return isNew;
  }

  /** Path of the database received for `index`, or undefined when there is none. */
  async databasePath(index: Index): Promise<string | undefined> {
    const path = `${this.#dir}/${receivedName(hex16(index))}`;
    return (await this.#disk.exists(path)) ? path : undefined;
  }

  /** Deletes complete and partial received databases up to `index`. No transfer may be running. */
  async releaseDatabases(index: Index): Promise<void> {
    for (const name of await this.#disk.list(this.#dir)) {
      const match = databasePattern.exec(name);
      if (match === null) continue;
      const at = Number.parseInt(match[1] as string, 16) as Index;
      if (at > index) continue;
      if (match[2] === undefined) await this.removeDatabase(at);
      else await this.#disk.removeAll(`${this.#dir}/${name}`);
    }
  }

  /** Deletes the database received for `index`, if there is one. */
  async removeDatabase(index: Index): Promise<void> {
    this.#savedDatabases.delete(index);
    const path = `${this.#dir}/${receivedName(hex16(index))}`;
    if (!(await isLoadedDatabase(this.#disk, path))) return await this.#disk.remove(path);
    // Rename first, so that a half-deleted engine is never taken for a database.
    const dropped = `${path}${droppedSuffix}`;
    await this.#disk.removeAll(dropped);
    await this.#disk.rename(path, dropped).catch((error: NodeJS.ErrnoException) => {
      // Another call has removed it meanwhile.
      if (error.code !== "ENOENT") throw error;
    });
    await this.#disk.removeAll(dropped);
  }

  /** Deletes `.snap` files below `index`, keeping the newest `keep` of all. */
  async releaseTo(index: Index, keep = defaultKeep): Promise<void> {
    const names = (await this.#disk.list(this.#dir)).filter((name) => snapPattern.test(name));
    for (const name of names.slice(0, Math.max(0, names.length - keep))) {
      const at = Number.parseInt((snapPattern.exec(name) as RegExpExecArray)[1] as string, 16);
      if (at < index) await this.#disk.remove(`${this.#dir}/${name}`);
    }
  }

  async #read(path: string): Promise<Snapshot> {
    const file = await this.#disk.open(path, { readOnly: true });
    try {
      const bytes = await file.read(0, await file.size());
      const { crc, data } = snappb.decodeSnapshot(bytes);
      if (data.byteLength === 0 || crc === 0) throw new SnapshotError("corrupt", `${path}: empty`);
      if (crc32c(data, 0) !== crc) {
        throw new SnapshotError("corrupt", `${path}: the checksum is wrong`);
      }
      return raftpb.decodeSnapshot(data);
    } finally {
      await file.close();
    }
  }

  /** Runs `work` on the new file `<path>.tmp`. Afterwards the file is removed, unless it was renamed. */
  async #withTemporary(path: string, work: (file: File) => Promise<void>): Promise<void> {
    const building = `${path}.tmp`;
    await this.#disk.remove(building);
    const file = await this.#disk.open(building, { create: true });
    try {
      await work(file);
    } finally {
      await file.close();
      await this.#disk.remove(building).catch(() => undefined);
    }
  }

  async #sync(file: File, syncs: Distribution | undefined): Promise<void> {
    const begun = this.#measures?.nowMs() ?? 0;
    await file.sync();
    syncs?.observe(((this.#measures?.nowMs() ?? 0) - begun) / 1000);
  }

  #beforeDirSync(): Promise<undefined> | undefined {
    const hit = this.#faults?.hit("snapDBRenameBeforeDirSync");
    const injected = this.#faults?.hit("snapDBDirSyncError");
    if (typeof injected === "string") throw new Error(injected);
    return typeof hit === "object" ? hit : injected;
  }
}
