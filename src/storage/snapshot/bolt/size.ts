/**
 * Computes an upper bound on a bucket's size from its row count and bytes. The file header and the
 * protocols need the size before any row is read.
 *
 * A page is a multiple of 4 KiB, so its unused end is wasted. To bound the waste, a leaf is closed
 * only when it has `leafBytes` and wastes at most 1/`lossParts` of its size. That always holds from
 * 256 KiB on.
 */
import { defaultPageBytes, elementBytes, pageHeaderBytes } from "./format.ts";

/** Most leaves end below 64 KiB: two messages of Maintenance.Snapshot. */
const leafBytes = 48 * 1024;
const lossParts = 64;

/** Upper bounds for the rows of a bucket. */
export interface RowsSize {
  readonly rows: number;
  /** Total size of keys and values. */
  readonly bytes: number;
  readonly keyBytesMax: number;
}

export const pagesOf = (bytes: number): number => Math.ceil(bytes / defaultPageBytes);

/** Whether to close a leaf of this size, header included. */
export const isFullLeaf = (bytes: number): boolean =>
  bytes >= leafBytes && (pagesOf(bytes) * defaultPageBytes - bytes) * lossParts <= bytes;

/**
 * Whether adding `more` bytes overflows a branch. Two children always fit, so the tree is finite.
 */
export const isFullBranch = (children: number, bytes: number, more: number): boolean =>
  children >= 2 && bytes + more > defaultPageBytes;

/** An upper bound on the bucket's pages. An empty bucket is stored inline and needs none. */
export function pagesAtMost({ rows, bytes, keyBytesMax }: RowsSize): number {
  if (rows === 0) return 0;
  const content = bytes + rows * elementBytes;
  const leaves = Math.floor(content / (leafBytes - pageHeaderBytes)) + 1;
  const used = content + leaves * pageHeaderBytes;
  let pages = pagesOf(used + used / lossParts);
  const child = elementBytes + keyBytesMax;
  const children = Math.max(2, Math.floor((defaultPageBytes - pageHeaderBytes) / child));
  const branchPages = pagesOf(pageHeaderBytes + children * child);
  for (let nodes = leaves; nodes > 1;) {
    nodes = Math.ceil(nodes / children);
    pages += nodes * branchPages;
  }
  return pages;
}
