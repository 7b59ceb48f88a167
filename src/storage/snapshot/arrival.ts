// Takes the revisions from a snapshot while it arrives (src/storage/snapshot/DESIGN.md#loading-a-stream).

import { equalBytes } from "../../lib/bytes/bytes.ts";
import { type File, type Row, StreamReader } from "../../ports/index.ts";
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
  readonly #stream: StreamReader;
  /** The position in the file of the next unread byte. */
  #at = 0;
  #isAtRevisions = false;

  /** The caller must close `chunks` if it does not read them to the end. */
  constructor(chunks: AsyncIterator<Uint8Array>, file: File, name: string) {
    this.#stream = new StreamReader(chunks);
    this.file = file;
    this.name = name;
    this.taken = { ids: [], decoder: new LeafDecoder(name, "key") };
  }

  /**
   * Call it first. If Quoin wrote the snapshot, this advances to its first revision and resolves to
   * its size. Otherwise `revisions` will yield nothing.
   */
  async reachRevisions(): Promise<number | undefined> {
    const head = await this.#stream.peek(metaPages * pageBytes);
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
    while (!(await this.#stream.isAtEnd())) {
      const bytes = this.#stream.takeArrived();
      if (keeps) await this.file.write([bytes], this.#at);
      this.#at += bytes.length;
    }
  }

  /** Writes pages up to the first leaf that is wanted. Undefined at the zeros before the root. */
  async #nextLeaf(
    isWanted: (first: Row) => boolean,
  ): Promise<{ readonly page: Buffer; readonly first: Row } | undefined> {
    for (;;) {
      const start = await this.#stream.peek(pageBytes);
      if (start.length < pageBytes) return undefined;
      const { id, flags, overflow } = readPageHeader(start, 0);
      const size = (1 + overflow) * pageBytes;
      if (id !== this.#at / pageBytes || size > heldBytesMax) return undefined;
      const page = await this.#stream.peek(size);
      if (page.length < size) return undefined;
      const first = flags === PageFlag.leaf ? firstRowOf(page) : undefined;
      if (first !== undefined && isWanted(first)) return { page, first };
      await this.#copy(page);
    }
  }

  async #copy(bytes: Buffer): Promise<void> {
    await this.file.write([bytes], this.#at);
    this.#pass(bytes);
  }

  #pass({ length }: Buffer): void {
    this.#stream.takeArrived(length);
    this.#at += length;
  }
}

/** A user or a role may have any name. Its value then begins with that name, as field 1. */
const mayBeName = ([key, value]: Row): boolean =>
  value[1] === key.length && equalBytes(value.subarray(2, 2 + key.length), key);
