// Takes the revisions from a snapshot while it arrives (src/storage/snapshot/DESIGN.md#loading-a-stream).

import { asBuffer, emptyBytes, equalBytes } from "../../lib/bytes.ts";
import type { File, Row } from "../../ports/index.ts";
import { parseRevisionKey } from "../backend/index.ts";
import {
  decodeMetaPage,
  defaultPageBytes,
  encodeHead,
  metaPages,
  PageFlag,
  readPageHeader,
} from "./bolt/format.ts";
import { firstRowOf, LeafDecoder } from "./bolt/leaf.ts";
import type { TakenLeaves } from "./bolt/reader.ts";

const pageBytes = defaultPageBytes;
/** A damaged page may claim any size. From a larger page on, the stream goes to the file. */
const heldBytesMax = 16 * 2 ** 20;

/**
 * Writes a stream to `file`, except for the leaves that `revisions` takes. Those stay holes. The
 * stream's chunks must stay valid.
 */
export class Arrival {
  readonly file: File;
  /** What errors call the snapshot. */
  readonly name: string;
  /** The pages that `revisions` has taken. */
  readonly taken: TakenLeaves;
  readonly #chunks: AsyncIterator<Uint8Array>;
  /** Bytes that have arrived and are not handled yet, and their position in the file. */
  #ahead: Buffer = asBuffer(emptyBytes);
  #at = 0;
  #isAtRevisions = false;

  /** The caller must close `chunks` if it does not read them to the end. */
  constructor(chunks: AsyncIterator<Uint8Array>, file: File, name: string) {
    this.#chunks = chunks;
    this.file = file;
    this.name = name;
    this.taken = { ids: [], decoder: new LeafDecoder(name, "key") };
  }

  /**
   * Call it first. If Quoin wrote the snapshot, this advances to its first revision and resolves to
   * its size. Otherwise `revisions` will yield nothing.
   */
  async reachRevisions(): Promise<number | undefined> {
    const head = await this.#peek(metaPages * pageBytes);
    const root = decodeMetaPage(head)?.root;
    if (root === undefined || !head.equals(encodeHead(root))) return undefined;
    await this.#copy(head);
    const leaf = await this.#nextLeaf((first) => parseRevisionKey(first[0]) !== undefined);
    this.#isAtRevisions = leaf !== undefined && !mayBeName(leaf.first);
    return this.#isAtRevisions ? (root + 1) * pageBytes : undefined;
  }

  /** Rows of the bucket `key`, a page at a time. Reading the finished file with `taken` gives the rest. */
  async *revisions(): AsyncGenerator<readonly Row[]> {
    while (this.#isAtRevisions) {
      const leaf = await this.#nextLeaf(() => true);
      // The buckets that follow have no key of this form.
      if (leaf === undefined || parseRevisionKey(leaf.first[0]) === undefined) return;
      this.taken.ids.push(this.#at / pageBytes);
      this.#pass(leaf.page);
      yield this.taken.decoder.rows([leaf.page]);
    }
  }

  /** Writes the rest of the stream. `keeps` false only reads it. */
  async finish(keeps = true): Promise<void> {
    while ((await this.#peek(1)).length > 0) {
      if (keeps) await this.#copy(this.#ahead);
      else this.#pass(this.#ahead);
    }
  }

  /** Writes pages up to the first leaf that is wanted. Undefined at the zeros before the root. */
  async #nextLeaf(
    isWanted: (first: Row) => boolean,
  ): Promise<{ readonly page: Buffer; readonly first: Row } | undefined> {
    for (;;) {
      const start = await this.#peek(pageBytes);
      if (start.length < pageBytes) return undefined;
      const { id, flags, overflow } = readPageHeader(start, 0);
      const size = (1 + overflow) * pageBytes;
      if (id !== this.#at / pageBytes || size > heldBytesMax) return undefined;
      const page = await this.#peek(size);
      if (page.length < size) return undefined;
      const first = flags === PageFlag.leaf ? firstRowOf(page) : undefined;
      if (first !== undefined && isWanted(first)) return { page, first };
      await this.#copy(page);
    }
  }

  /** Fewer bytes at the end of the stream. */
  async #peek(length: number): Promise<Buffer> {
    const parts = this.#ahead.length > 0 ? [this.#ahead] : [];
    for (let have = this.#ahead.length; have < length; ) {
      const next = await this.#chunks.next();
      if (next.done === true) break;
      parts.push(asBuffer(next.value));
      have += next.value.length;
    }
    this.#ahead = parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts);
    return this.#ahead.subarray(0, length);
  }

  async #copy(bytes: Buffer): Promise<void> {
    await this.file.write([bytes], this.#at);
    this.#pass(bytes);
  }

  #pass({ length }: Buffer): void {
    this.#ahead = this.#ahead.subarray(length);
    this.#at += length;
  }
}

/** A user or a role may have any name. Its value then begins with that name, as field 1. */
const mayBeName = ([key, value]: Row): boolean =>
  value[1] === key.length && equalBytes(value.subarray(2, 2 + key.length), key);
