// Reads an engine's state from its table files (src/storage/tables/DESIGN.md#reading).

import { compareBytes, equalBytes } from "../../lib/bytes/bytes.ts";
import type { EngineCopy, EngineScans, Row, ScanRange } from "../../ports/index.ts";
import { copyOf } from "./copy.ts";
import { keySuffixBytes, tableName } from "./format.ts";
import type { ManifestTable } from "./manifest.ts";
import { countBelow, deleted, Table } from "./table.ts";

type OpenTable = ManifestTable & { readonly table: Table };

/**
 * Parses RocksDB's property `rocksdb.sstables` (db/version_set.cc, Version::DebugString) into runs,
 * newest first. A run's tables ascend and share no key: it is one table of level 0, or a whole level.
 */
export function runsOf(listing: string): ManifestTable[][] {
  const levels = listing.split(/^--- level \d+ ---.*\n/m).slice(1);
  if (levels.length === 0) throw new Error("the list of tables has an unknown format");
  const [first = [], ...others] = levels.map((lines, level) =>
    lines
      .split("\n")
      .filter(Boolean)
      .map((line) => parse(line, level)),
  );
  return [...first.map((table) => [table]), ...others];
}

function parse(line: string, level: number): ManifestTable {
  const numbers = /^ (\d+):(\d+)\[(\d+) \.\. (\d+)\]/.exec(line)?.slice(1).map(Number);
  const [smallest, largest] = Array.from(
    line.matchAll(/'([0-9A-F]*)' seq:(\d+), type:(\d+)/g),
    keyOf,
  );
  if (!numbers || !smallest || !largest) throw new Error(`unknown table: ${line}`);
  const [number, size, ...sequences] = numbers as [number, number, number, number];
  return { level, number, size, smallest, largest, sequences };
}

function keyOf([, key = "", sequence = "", type = ""]: readonly string[]): Buffer {
  const suffix = Buffer.alloc(keySuffixBytes);
  suffix.writeBigUInt64LE((BigInt(sequence) << 8n) | BigInt(type));
  return Buffer.concat([Buffer.from(key, "hex"), suffix]);
}

const withoutSuffix = (key: Uint8Array): Uint8Array => key.subarray(0, -keySuffixBytes);

/** Keeps the files open, so that they stay readable when RocksDB deletes them after a merge. */
export class TableSet implements Omit<EngineScans, "copy"> {
  readonly #runs: readonly (readonly OpenTable[])[];

  private constructor(runs: readonly (readonly OpenTable[])[]) {
    this.#runs = runs;
  }

  /** Rejects like Table.open, with ENOENT if a merge has deleted a table since it was listed. */
  static async open(dir: string, listing: string): Promise<TableSet> {
    const opening = runsOf(listing).map((run) =>
      run.map(async (it) => ({ ...it, table: await Table.open(`${dir}/${tableName(it.number)}`) })),
    );
    try {
      return new TableSet(await Promise.all(opening.map((run) => Promise.all(run))));
    } catch (error) {
      await Promise.allSettled(opening.flat().map(async (it) => (await it).table.close()));
      throw error;
    }
  }

  /** Ascending only. A chunk holds about one read. */
  async *scan(range: ScanRange): AsyncGenerator<readonly Row[]> {
    const runs = this.#runs.map((run) => new RunReader(scanRun(run, range)));
    try {
      for (let left = runs; ;) {
        for (const run of left) if (run.isUsedUp) await run.refill();
        left = left.filter((run) => !run.isUsedUp);
        if (left.length === 0) return;
        const rows = merge(left);
        if (rows.length > 0) yield rows;
      }
    } finally {
      await Promise.all(runs.map((run) => run.close()));
    }
  }

  copy(): EngineCopy {
    return copyOf(this.#runs.toReversed().flat());
  }

  async release(): Promise<void> {
    await Promise.all(this.#runs.flat().map(({ table }) => table.close()));
  }
}

async function* scanRun(
  run: readonly OpenTable[],
  range: ScanRange,
): AsyncGenerator<readonly Row[]> {
  for (const { smallest, largest, table } of run) {
    const firstKey = withoutSuffix(smallest);
    const lastKey = withoutSuffix(largest);
    const overlaps = compareBytes(firstKey, range.lt) < 0 && compareBytes(lastKey, range.gte) >= 0;
    if (overlaps) yield* table.scan(range);
  }
}

/** One chunk of a run, and the position in it. */
class RunReader {
  readonly #chunks: AsyncGenerator<readonly Row[]>;
  rows: readonly Row[] = [];
  at = 0;
  /** The last key of the previous chunk. */
  #passed: Uint8Array | undefined;

  constructor(chunks: AsyncGenerator<readonly Row[]>) {
    this.#chunks = chunks;
  }

  get isUsedUp(): boolean {
    return this.at === this.rows.length;
  }

  get key(): Uint8Array {
    return (this.rows[this.at] as Row)[0];
  }

  /** Stays used up at the end of the run. */
  async refill(): Promise<void> {
    while (this.isUsedUp) {
      const next = await this.#chunks.next();
      if (next.done === true) return;
      [this.rows, this.at] = [next.value, 0];
      // Older versions of a table's last key may begin the next table.
      if (this.#passed !== undefined && equalBytes(this.key, this.#passed)) this.at++;
      this.#passed = (this.rows.at(-1) as Row)[0];
    }
  }

  async close(): Promise<void> {
    await this.#chunks.return(undefined);
  }
}

/** Takes the living rows in order, until the chunk of one run is used up. The newest run is first. */
function merge(runs: readonly RunReader[]): Row[] {
  const merged: Row[] = [];
  do {
    const lowest = runs.reduce((a, b) => (compareBytes(b.key, a.key) < 0 ? b : a));
    /** The lowest key of the other runs. */
    let bound: Uint8Array | undefined;
    for (const run of runs) {
      if (run === lowest) continue;
      const { key } = run;
      if (bound === undefined || compareBytes(key, bound) < 0) bound = key;
      if (equalBytes(key, lowest.key)) run.at++;
    }
    const { rows, at } = lowest;
    lowest.at = bound === undefined ? rows.length : endBelow(rows, at + 1, bound);
    for (let i = at; i < lowest.at; i++) {
      if ((rows[i] as Row)[1] !== deleted) merged.push(rows[i] as Row);
    }
  } while (!runs.some((run) => run.isUsedUp));
  return merged;
}

/** The first row from `from` on whose key is not below `bound`. */
function endBelow(rows: readonly Row[], from: number, bound: Uint8Array): number {
  const keyAt = (i: number): Uint8Array => (rows[from + i] as Row)[0];
  // After a compaction, a run of deletions alternates with the run of their rows.
  if (from === rows.length || compareBytes(keyAt(0), bound) >= 0) return from;
  return from + countBelow(rows.length - from, keyAt, bound);
}
