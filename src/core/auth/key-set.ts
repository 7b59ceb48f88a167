/** The set of keys that a user may read or write, stored as ranges. */
import { toLatin1 } from "../../lib/bytes/bytes.ts";
import { findsBackwards, type Interval } from "./interval-tree.ts";
import type { Permission } from "./types.ts";

/** The key after `key`. */
const after = (key: string): string => `${key}\0`;

const isOpen = (rangeEnd: Uint8Array): boolean => rangeEnd.byteLength === 1 && rangeEnd[0] === 0;

/** Range of a permission or of a request: etcd reads both alike. */
function rangeOf(key: Uint8Array, rangeEnd: Uint8Array): Interval {
  const begin = toLatin1(key);
  if (rangeEnd.byteLength === 0) return { begin, end: after(begin) };
  return { begin, end: isOpen(rangeEnd) ? undefined : toLatin1(rangeEnd) };
}

/** Whether the range is valid in a permission (etcd's isValidPermissionRange). */
export function isValidRange(key: Uint8Array, rangeEnd: Uint8Array): boolean {
  if (key.byteLength === 0) return false;
  const { begin, end } = rangeOf(key, rangeEnd);
  return end === undefined || begin < end;
}

/** Merges ranges that touch or overlap, and looks keys up by binary search. */
export class KeySet {
  /** The original ranges, in their original order. */
  readonly #given: readonly Interval[];
  /** The merged ranges, ascending. */
  readonly #ranges: readonly Interval[];

  constructor(permissions: readonly Permission[]) {
    // Early releases of etcd 3.5 store a permission without a key. It grants nothing, because etcd
    // sorts the empty key last.
    const withKey = permissions.filter((p) => p.key.byteLength > 0);
    this.#given = withKey.map((p) => rangeOf(p.key, p.rangeEnd));
    const ranges = this.#given.toSorted((a, b) =>
      a.begin < b.begin ? -1 : a.begin > b.begin ? 1 : 0,
    );
    const merged: Interval[] = [];
    for (const r of ranges) {
      const last = merged.at(-1);
      if (last === undefined || (last.end !== undefined && last.end < r.begin)) merged.push(r);
      else if (last.end !== undefined && (r.end === undefined || last.end < r.end)) {
        merged[merged.length - 1] = { begin: last.begin, end: r.end };
      }
    }
    this.#ranges = merged;
  }

  /**
   * Whether all keys of the range are in the set. For a range that ends before it begins, see
   * interval-tree.ts.
   */
  covers(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    const { begin, end } = rangeOf(key, rangeEnd);
    if (end !== undefined && end <= begin) return findsBackwards(this.#given, begin, end);
    const range = this.#at(begin);
    if (range === undefined) return false;
    if (range.end === undefined) return true;
    return end !== undefined && end <= range.end;
  }

  /** The range with this key in it. */
  #at(key: string): Interval | undefined {
    let low = 0;
    let high = this.#ranges.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ranges[middle] as Interval).begin <= key) low = middle + 1;
      else high = middle;
    }
    const range = this.#ranges[low - 1];
    const isIn = range !== undefined && (range.end === undefined || key < range.end);
    return isIn ? range : undefined;
  }
}
