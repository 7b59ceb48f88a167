// Writes a bbolt file as a stream, in bounded memory.

import { assert } from "../../../lib/assert.ts";
import type { BufferPool } from "../../../lib/bytes/buffer-pool.ts";
import type { Row } from "../../../ports/index.ts";
import {
  bucketFlag,
  bucketHeaderBytes,
  defaultPageBytes,
  elementBytes,
  encodeHead,
  metaPages,
  PageFlag,
  pageHeaderBytes,
  writePageHeader,
  writeU64LE,
} from "./format.ts";
import { isFullBranch, isFullLeaf, pagesAtMost, pagesOf, type RowsSize } from "./size.ts";

/**
 * A bucket's rows in key order. Values need to stay valid only until the next chunk is requested.
 */
export interface BucketSource {
  readonly name: string;
  /** Upper bounds for `rows`. If absent, an extra pass measures them. */
  readonly size?: RowsSize | undefined;
  rows(): AsyncIterable<readonly Row[]>;
}

const pageBytes = defaultPageBytes;
const zerosBytes = 64 * 1024;
const noBytes = new Uint8Array(0);

/** The values that the meta pages need before the rows are read. */
interface BoltPlan {
  /** The root bucket's page, the file's last. */
  readonly root: number;
  readonly sizeBytes: number;
}

/** Plans a file that is certain to be large enough for the buckets. */
export async function planBolt(buckets: readonly BucketSource[]): Promise<BoltPlan> {
  let root = metaPages;
  let rootBytes = pageHeaderBytes;
  for (const bucket of buckets) {
    root += pagesAtMost(bucket.size ?? (await measure(bucket)));
    const valueBytes = bucketHeaderBytes + pageHeaderBytes;
    rootBytes += elementBytes + Buffer.byteLength(bucket.name) + valueBytes;
  }
  assert(rootBytes <= pageBytes, "the names of the buckets fit into one page");
  return { root, sizeBytes: (root + 1) * pageBytes };
}

async function measure(bucket: BucketSource): Promise<RowsSize> {
  const size = { rows: 0, bytes: 0, keyBytesMax: 0 };
  for await (const rows of bucket.rows()) {
    size.rows += rows.length;
    for (const [key, value] of rows) {
      size.bytes += key.byteLength + value.byteLength;
      if (key.byteLength > size.keyBytesMax) size.keyBytesMax = key.byteLength;
    }
  }
  return size;
}

/**
 * Yields the file page by page. Pages are closed bottom-up when full, so only one per tree level is
 * in memory. Planned pages that are not needed are written as zeros before the root. Like etcd's
 * files, this one has no freelist: bbolt finds the free pages itself. Each chunk may be given back to `pool`.
 */
export async function* writeBolt(
  buckets: readonly BucketSource[],
  plan: BoltPlan,
  pool?: BufferPool,
): AsyncGenerator<Uint8Array> {
  yield encodeHead(plan.root);
  const pages = new Pages(metaPages, pool);
  const root = new Node(PageFlag.leaf, bucketFlag);
  for (const bucket of buckets) {
    const tree = new Tree(pages);
    for await (const rows of bucket.rows()) {
      for (let at = 0; at < rows.length;) {
        at = tree.addUntilPage(rows, at);
        yield* pages.take();
      }
      tree.keepValues();
    }
    root.add(Buffer.from(bucket.name), bucketValue(tree.finish()), 0);
    yield* pages.take();
  }
  assert(pages.next <= plan.root, `the buckets need ${pages.next} pages and not ${plan.root}`);
  yield* zeros((plan.root - pages.next) * pageBytes);
  yield root.encode(plan.root);
}

function* zeros(bytes: number): Generator<Uint8Array> {
  const some = new Uint8Array(Math.min(bytes, zerosBytes));
  for (let left = bytes; left > 0; left -= some.byteLength) yield some.subarray(0, left);
}

/** A bucket's root page, or for an empty one the empty leaf page itself. */
function bucketValue(root: number | undefined): Buffer {
  if (root !== undefined) {
    const value = Buffer.alloc(bucketHeaderBytes);
    writeU64LE(value, 0, root);
    return value;
  }
  const inline = Buffer.alloc(bucketHeaderBytes + pageHeaderBytes);
  const header = { id: 0, flags: PageFlag.leaf, count: 0, overflow: 0 };
  writePageHeader(inline, bucketHeaderBytes, header);
  return inline;
}

/** Assigns page ids in order, and holds encoded pages until they are taken. */
class Pages {
  next: number;
  readonly #pool: BufferPool | undefined;
  #made: Buffer[] = [];

  constructor(first: number, pool: BufferPool | undefined) {
    this.next = first;
    this.#pool = pool;
  }

  /** Encodes and empties the node. Returns its page id. */
  add(node: Node): number {
    const id = this.next;
    const page = node.encode(id, this.#pool);
    this.next += page.byteLength / pageBytes;
    this.#made.push(page);
    return id;
  }

  take(): readonly Uint8Array[] {
    const made = this.#made;
    this.#made = [];
    return made;
  }
}

/** A page being filled. A leaf holds rows. A branch holds each child's first key and page id. */
class Node {
  readonly #flags: number;
  readonly #elementFlags: number;
  keys: Uint8Array[] = [];
  values: Uint8Array[] = [];
  children: number[] = [];
  /** Bytes used, including the header. */
  bytes = pageHeaderBytes;

  constructor(flags: number, elementFlags = 0) {
    this.#flags = flags;
    this.#elementFlags = elementFlags;
  }

  add(key: Uint8Array, value: Uint8Array, child: number): void {
    this.keys.push(key);
    if (this.#flags === PageFlag.leaf) this.values.push(value);
    else this.children.push(child);
    this.bytes += elementBytes + key.byteLength + value.byteLength;
  }

  /** Returns the zero-padded page and empties the node. */
  encode(id: number, pool?: BufferPool): Buffer {
    const { keys, bytes } = this;
    const count = pagesOf(bytes);
    const page = pool?.take(count * pageBytes) ?? Buffer.allocUnsafeSlow(count * pageBytes);
    const flags = this.#flags;
    writePageHeader(page, 0, { id, flags, count: keys.length, overflow: count - 1 });
    if (flags === PageFlag.leaf) this.#encodeRows(page);
    else this.#encodeChildren(page);
    page.fill(0, bytes);
    this.keys = [];
    this.values = [];
    this.children = [];
    this.bytes = pageHeaderBytes;
    return page;
  }

  #encodeRows(page: Buffer): void {
    const { keys, values } = this;
    let at = pageHeaderBytes;
    let data = at + keys.length * elementBytes;
    for (let i = 0; i < keys.length; i++, at += elementBytes) {
      const key = keys[i] as Uint8Array;
      const value = values[i] as Uint8Array;
      page.writeUInt32LE(this.#elementFlags, at);
      page.writeUInt32LE(data - at, at + 4);
      page.writeUInt32LE(key.byteLength, at + 8);
      page.writeUInt32LE(value.byteLength, at + 12);
      page.set(key, data);
      data += key.byteLength;
      page.set(value, data);
      data += value.byteLength;
    }
  }

  #encodeChildren(page: Buffer): void {
    const { keys, children } = this;
    let at = pageHeaderBytes;
    let data = at + keys.length * elementBytes;
    for (let i = 0; i < keys.length; i++, at += elementBytes) {
      const key = keys[i] as Uint8Array;
      page.writeUInt32LE(data - at, at);
      page.writeUInt32LE(key.byteLength, at + 4);
      writeU64LE(page, at + 8, children[i] as number);
      page.set(key, data);
      data += key.byteLength;
    }
  }
}

/** Builds a B+tree from sorted rows: one open leaf, and one open page on each level above. */
class Tree {
  readonly #pages: Pages;
  readonly #leaf = new Node(PageFlag.leaf);
  readonly #branches: Node[] = [];

  constructor(pages: Pages) {
    this.#pages = pages;
  }

  /** Adds rows from `from` on until a leaf is closed. Returns the next row. */
  addUntilPage(rows: readonly Row[], from: number): number {
    for (let at = from; at < rows.length;) {
      const [key, value] = rows[at++] as Row;
      this.#leaf.add(key, value, 0);
      if (!isFullLeaf(this.#leaf.bytes)) continue;
      this.#close(this.#leaf, 0);
      return at;
    }
    return rows.length;
  }

  /** Copies the open leaf's values, so that the source may free its buffers. */
  keepValues(): void {
    this.#leaf.values = this.#leaf.values.map((value) => Uint8Array.from(value));
  }

  /** Closes all pages; the root's id, or undefined for an empty tree. */
  finish(): number | undefined {
    if (this.#leaf.keys.length > 0) this.#close(this.#leaf, 0);
    for (let level = 0; level < this.#branches.length; level++) {
      const { children } = this.#branches[level] as Node;
      if (level === this.#branches.length - 1 && children.length === 1) return children[0];
      this.#close(this.#branches[level] as Node, level + 1);
    }
    return undefined;
  }

  /** Writes a node and adds it to its parent branch. */
  #close(node: Node, above: number): void {
    const key = node.keys[0] as Uint8Array;
    const id = this.#pages.add(node);
    let branch = this.#branches[above];
    if (branch === undefined) {
      branch = new Node(PageFlag.branch);
      this.#branches.push(branch);
    }
    const more = elementBytes + key.byteLength;
    if (isFullBranch(branch.children.length, branch.bytes, more)) this.#close(branch, above + 1);
    branch.add(key, noBytes, id);
  }
}
