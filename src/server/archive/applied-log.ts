/** Reads applied entries from Raft's memory, or from the WAL if they have left it. */
import type { Entry, LogPart, LogRead, RawNode } from "../../core/raft/index.ts";
import { index } from "../../core/types.ts";
import { EtcdError, type quoinpb } from "../../proto/index.ts";
import type { Wal } from "../../storage/wal/index.ts";
import { hasData, positionOf } from "./entries.ts";

/** Each election adds one entry without data, so longer runs of them are rare. */
const lookBackMax = 32;

export class AppliedLog {
  readonly #node: RawNode;
  readonly #wal: Wal;

  constructor(node: RawNode, wal: Wal) {
    this.#node = node;
    this.#wal = wal;
  }

  /** The entries after this index can be read. */
  get begin(): number {
    return Math.min(this.#node.status().firstIndex - 1, this.#wal.readableAfter);
  }

  /** The entries in (after, last], or at least one and about `maxBytes`. Throws LogCut. */
  async entries(after: number, last: number, maxBytes: number): Promise<readonly Entry[]> {
    const part = await this.#read(after, last, maxBytes);
    if (part === undefined) throw new EtcdError("LogCut");
    return part.entries;
  }

  /**
   * The position of an applied entry. If the log begins right after it, only its term is known and
   * the checksum is 0. Undefined if the log begins later.
   */
  async position(at: number): Promise<quoinpb.Position | undefined> {
    const entry = await this.#entry(at);
    if (entry !== undefined) return positionOf(entry, await this.priorOf(entry));
    const term = this.#node.termAt(index(at)) ?? (await this.#read(at, at, 0))?.term;
    return term === undefined ? undefined : { index: at, term, checksum: 0, prior: 0 };
  }

  /** For an entry without data, the last earlier one with data, if the log has it nearby. */
  async priorOf(entry: Entry): Promise<Entry | undefined> {
    if (hasData(entry)) return undefined;
    for (let back = 1; back <= lookBackMax; back++) {
      const earlier = await this.#entry(entry.index - back);
      if (earlier === undefined || hasData(earlier)) return earlier;
    }
    return undefined;
  }

  async #entry(at: number): Promise<Entry | undefined> {
    return at > 0 ? (await this.#read(at - 1, at, 1))?.entries[0] : undefined;
  }

  async #read(after: number, last: number, maxBytes: number): Promise<LogPart | undefined> {
    const read = { after: index(after), last: index(last), maxBytes };
    try {
      return this.#node.read(read) ?? (await this.#readDurable(read));
    } catch (error) {
      // A cut may have deleted the segment during the read.
      if (after < this.#wal.readableAfter) return undefined;
      throw error;
    }
  }

  /** Entries that were applied ahead of the log's sync are not in its files yet. */
  async #readDurable(read: Omit<LogRead, "to">): Promise<LogPart | undefined> {
    const { stableIndex } = this.#node;
    if (read.last <= stableIndex) return await this.#wal.read(read);
    if (read.after < stableIndex) return await this.#wal.read({ ...read, last: stableIndex });
    await this.#wal.synced();
    return await this.#wal.read(read);
  }
}
