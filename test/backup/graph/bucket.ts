// A storage that tests fill with backups and logs of named clusters. A second is also a revision, unless one is given.

import { endOf, newOrigin, readArchive } from "../../../src/backup/archive/index.ts";
import { type Graph, graphOf } from "../../../src/backup/graph/index.ts";
import { runNewest } from "../../../src/backup/look-up/newest.ts";
import type { BackupChoice } from "../../../src/backup/options.ts";
import type { BackupOrigin, JobReport, Manifest } from "../../../src/backup/types.ts";
import { MadeArchiver, startMs, storeOn } from "../archive/made-log.ts";
import { jobOn, madeManifest, prefix, storeSound } from "../made-manifest.ts";
import { MemoryDestination } from "../memory-destination.ts";

/** What a cluster's Jobs record. */
export interface Writer extends Partial<Pick<Manifest, "lineage" | "ancestors" | "schedule">> {
  readonly origin: Partial<BackupOrigin>;
  readonly prefix?: string;
}

export const msOf = (second: number): number => startMs + second * 1000;

export const original: Writer = {
  origin: { identity: { id: "a" }, line: { id: "a", since: startMs }, places: ["here"] },
};

/** `parents` are IDs, nearest first. A cluster that runs in place has replaced the first. */
export function restored(id: string, second: number, parents: string[], isInPlace = false): Writer {
  const [parent = ""] = parents;
  return {
    origin: {
      identity: { id, parents, parentRevision: 1 },
      line: { id, since: msOf(second), parent, ...(isInPlace && { replaces: [parent] }) },
      places: [isInPlace ? "here" : id],
    },
  };
}

export class TestBucket {
  readonly memory = new MemoryDestination();
  readonly job = jobOn(this.memory);

  constructor() {
    this.memory.nowMs = msOf(30 * 86_400);
  }

  placeOf(name = prefix) {
    return { ...storeOn(this.memory), prefix: name };
  }

  async #fields(writer: Writer, second: number) {
    const { origin, prefix: name = prefix, ...labels } = writer;
    const contents = await readArchive(this.placeOf(name));
    const known = { parents: [], others: contents.histories.map(endOf) };
    return {
      ...labels,
      key: madeManifest(msOf(second)).key.replace(prefix, name),
      origin: { ...newOrigin("backup", contents, msOf(second), known), ...origin },
    };
  }

  async save(writer: Writer, second: number, change: Partial<Manifest> = {}): Promise<Manifest> {
    const fields = await this.#fields(writer, second);
    return storeSound(this.memory, msOf(second), { ...fields, revision: second, ...change });
  }

  /** Stores a history with a base. */
  async archive(writer: Writer, from: number, to: number): Promise<MadeArchiver> {
    const { key, ...fields } = await this.#fields(writer, from);
    const archiver = await MadeArchiver.begin(this.placeOf(writer.prefix), fields, from);
    await archiver.base(from, { ...fields, key });
    await archiver.write(to);
    return archiver;
  }

  async graph(...others: string[]): Promise<Graph> {
    const read = async (name: string) => ({
      prefix: name,
      contents: await readArchive(this.placeOf(name)),
    });
    return graphOf(await read(prefix), await Promise.all(others.map(read)));
  }

  newest(choice: Partial<BackupChoice> = {}): Promise<JobReport> {
    return runNewest({ cluster: { namespace: "shop", name: "orders" }, ...choice }, this.job);
  }

  /** As `quoin backup delete`. */
  async delete({ key }: Pick<Manifest, "key">): Promise<void> {
    for (const it of this.memory.keys.filter((stored) => stored.startsWith(key)))
      await this.memory.delete(it);
  }
}
