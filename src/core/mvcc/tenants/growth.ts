/** Computes by how much a write would change its tenants, before it runs. */
import { toLatin1 } from "../../../lib/bytes/bytes.ts";
import { type Amount, type KeyRange, type KeyTree, keyRangeOf } from "../key-index/key-tree.ts";
import { liveBytesOf } from "../key-index/revision-table.ts";
import type { DeleteRangeRequest, PutRequest } from "../types.ts";
import { lastUpTo, type QuotaRules, rangeOfPrefix, type Tenant } from "./rules.ts";

/** The operations of one write that will run. */
export interface PlannedWrites {
  readonly puts: PutRequest[];
  readonly deletes: DeleteRangeRequest[];
}

interface Growth extends Amount {
  readonly tenant: Tenant;
}

const isBefore = (key: string, end: string | undefined): boolean => end === undefined || key < end;

/** For each tenant that a put reaches. A put counts also if the same txn then deletes its key. */
export function growthOf(
  tree: KeyTree,
  rules: QuotaRules,
  { puts, deletes }: PlannedWrites,
): Growth[] {
  const deleted = unionOf(deletes);
  const growths = new Map<string, Growth>();
  const written = new Map<string, number>();
  for (const put of puts) {
    const key = toLatin1(put.key);
    const head = tree.locate(put.key);
    // A live key has at least one byte.
    const stored = head === 0 ? 0 : tree.table.bytes(head);
    const range = deleted[lastUpTo(deleted, key)];
    const before = written.get(key) ?? (range && isBefore(key, range.end) ? 0 : stored);
    const after = put.ignoreValue ? (written.get(key) ?? stored) : liveBytesOf(put.key, put.value);
    written.set(key, after);
    for (const tenant of rules.tenantsOf(put.key)) {
      const growth = growths.get(tenant.prefix) ?? afterDeletes(tree, tenant, deleted);
      growths.set(tenant.prefix, growth);
      growth.bytes += after - before;
      if (before === 0) growth.keys++;
    }
  }
  return [...growths.values()];
}

/** Sorted, and without overlaps. */
function unionOf(deletes: readonly DeleteRangeRequest[]): KeyRange[] {
  const ranges = deletes
    .map(({ key, rangeEnd }) => keyRangeOf(key, rangeEnd))
    .filter(({ start, end }) => isBefore(start, end))
    .sort((a, b) => (a.start < b.start ? -1 : 1));
  const union: { start: string; end: string | undefined }[] = [];
  for (const { start, end } of ranges) {
    const last = union.at(-1);
    if (last === undefined || !isBefore(start, last.end)) union.push({ start, end });
    else if (last.end !== undefined && isBefore(last.end, end)) last.end = end;
  }
  return union;
}

function afterDeletes(tree: KeyTree, tenant: Tenant, deleted: readonly KeyRange[]): Growth {
  const growth = { tenant, keys: 0, bytes: 0 };
  if (deleted.length === 0) return growth;
  const own = rangeOfPrefix(tenant.prefix);
  for (let i = Math.max(0, lastUpTo(deleted, own.start)); i < deleted.length; i++) {
    const range = deleted[i]!;
    if (!isBefore(range.start, own.end)) break;
    const start = isBefore(own.start, range.start) ? range.start : own.start;
    const end = range.end !== undefined && isBefore(range.end, own.end) ? range.end : own.end;
    const { keys, bytes } = tree.amount({ start, end });
    growth.keys -= keys;
    growth.bytes -= bytes;
  }
  return growth;
}
