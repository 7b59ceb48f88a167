/** The engines of one simulated machine. Their rows are kept beside its simulated disk. */
import type { Engine, Row } from "../../../src/ports/index.ts";
import type { SimDisk } from "../ports/disk.ts";
import { calmEngineFaults, type EngineFaults, EngineFiles, SimEngine } from "../ports/engine.ts";
import type { SimRandom } from "../random.ts";
import { type Actor, Violation } from "../world.ts";
import type { World2 } from "./cluster.ts";
import { copyOf } from "./copies.ts";
import { familyNames } from "./families.ts";
import { copiesSnapshots } from "./options.ts";

/** Writes the rows in batches, flushes and closes. */
export async function loadInto(
  engine: Engine,
  prefix: number,
  chunks: AsyncIterable<readonly Row[]>,
): Promise<void> {
  try {
    for await (const rows of chunks) {
      await engine.write(
        rows.map(([key, value]) => ({ kind: "put", key: Uint8Array.of(prefix, ...key), value })),
      );
    }
    await engine.flush();
  } finally {
    await engine.close();
  }
}

export class Engines {
  readonly #cluster: World2;
  readonly #disk: () => SimDisk;
  readonly #files = new Map<string, EngineFiles>();
  readonly faults: EngineFaults;

  /** `disk` returns the disk as the current process has mounted it. */
  constructor(w: World2, disk: () => SimDisk) {
    this.#cluster = w;
    this.#disk = disk;
    this.faults = {
      ...calmEngineFaults(),
      take: (bytes) => disk().take(bytes, "an engine"),
      onTrouble: (trouble) => {
        w.happened(`engine: ${trouble}`);
        if (trouble === "failure") disk().faults.happened++;
      },
    };
  }

  /** Copies the rows of all engines. The function returned puts the copies back. */
  keep(): () => void {
    const copies = [...this.#files].map(([id, files]) => [id, files.copy()] as const);
    return () => {
      for (const [id, files] of copies) this.#files.set(id, files);
    };
  }

  corrupt(): void {
    for (const files of this.#files.values()) files.isCorrupt = true;
  }

  /** The power fails. */
  crash(random: SimRandom): void {
    for (const files of this.#files.values()) files.crash(random);
  }

  /**
   * A file in the folder identifies the engine, so renaming or deleting the folder affects both.
   * `locked` has the engines that the process has open.
   */
  async open(dir: string, actor: Actor, locked: Set<string>): Promise<Engine> {
    const { world, swarm } = this.#cluster;
    const disk = this.#disk();
    await disk.mkdir(dir);
    const id = await this.#engineIn(disk, dir);
    const files = this.#files.get(id) as EngineFiles;
    if (locked.has(id)) throw new Violation(`engine ${dir} is locked`);
    locked.add(id);
    const { engineUs } = swarm;
    const times = { writeUs: engineUs, flushUs: engineUs * 5, readUs: Math.ceil(engineUs / 10) };
    // The strict engine would change the traces of bare seeds without a family.
    const isStrict =
      !swarm.faults.has("bare") || familyNames.some((name) => swarm.faults.has(name));
    const engine = new SimEngine(world, actor, files, times, isStrict ? this.faults : undefined);
    const close = engine.close.bind(engine);
    engine.close = async () => {
      await close();
      locked.delete(id);
    };
    if (copiesSnapshots(swarm)) {
      const bulk = engine.bulkSnapshot.bind(engine);
      engine.bulkSnapshot = async () => {
        const snapshot = await bulk();
        return { ...snapshot, copy: () => copyOf(snapshot) };
      };
    }
    return engine;
  }

  async clone(from: string, to: string): Promise<void> {
    const disk = this.#disk();
    if (!(await disk.exists(`${from}/IDENTITY`))) throw new Violation(`${from} is not an engine`);
    const files = this.#files.get(await this.#engineIn(disk, from)) as EngineFiles;
    await disk.mkdir(to);
    this.#files.set(await this.#engineIn(disk, to), files.copy());
  }

  /** The id of the folder's engine. Creates an engine if there is none, or an incomplete one. */
  async #engineIn(disk: SimDisk, dir: string): Promise<string> {
    const path = `${dir}/IDENTITY`;
    if (await disk.exists(path)) {
      const file = await disk.open(path);
      const id = Buffer.from(await file.read(0, 20))
        .toString()
        .replaceAll("\0", "");
      if (id !== "") {
        if (!this.#files.has(id)) throw new Violation(`engine ${dir} lost its name: "${id}"`);
        // RocksDB syncs its folder on every open, including entries left by a killed process.
        disk.settle(dir);
        return id;
      }
      // A crash kept the file's name but lost its content.
    }
    const id = String(this.#files.size + 1);
    this.#files.set(id, new EngineFiles());
    const file = await disk.open(path, { create: true });
    await file.writeDurably([Buffer.from(id)], 0);
    await disk.syncDir(dir);
    return id;
  }
}
