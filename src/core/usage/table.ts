/** Rows by name. Folding bounds their number, and keeps the totals. */
import { parentOf } from "./prefix.ts";
import { add, loadOf, newRow, type Row, type RowName } from "./rows.ts";

const keyOf = ({ user, address, prefix, others }: RowName): string =>
  others ? "" : `${user.length} ${user}${address} ${prefix}`;

const shorter = (name: RowName): RowName => ({ ...name, prefix: parentOf(name.prefix) });

/** The steps by which a light row loses its detail. The first takes the port, or one level of the prefix. */
const steps: readonly ((name: RowName) => RowName)[] = [
  (name) => ({ ...shorter(name), address: hostOf(name.address) }),
  (name) => ({ ...shorter(name), address: name.user === "" ? name.address : "" }),
  (name) => ({ ...name, prefix: "" }),
  () => ({ user: "", address: "", prefix: "", others: true }),
];

/** An IPv6 host keeps its brackets. */
export const hostOf = (address: string): string => address.replace(/:\d+$/, "");

export class Table {
  #rows = new Map<string, Row>();

  get size(): number {
    return this.#rows.size;
  }

  get rows(): Iterable<Row> {
    return this.#rows.values();
  }

  /** The row is replaced by the next `fold`, so it must not be kept beyond that. */
  row(name: RowName): Row {
    const key = keyOf(name);
    let row = this.#rows.get(key);
    if (row === undefined) {
      row = newRow(name);
      this.#rows.set(key, row);
    }
    return row;
  }

  /** The heaviest first. */
  sorted(seconds: number): Row[] {
    const loaded = [...this.#rows.values()].map((row) => ({ row, load: loadOf(row, seconds) }));
    return loaded.sort((a, b) => b.load - a.load).map(({ row }) => row);
  }

  /**
   * Leaves at most `rowsMax` rows. At each step, the heaviest rows stay as they are, and the others join
   * coarser ones. So an offender that is spread over many connections or prefixes gets a row too.
   */
  fold(rowsMax: number, seconds: number): void {
    const kept = new Table();
    let rest: Table = this;
    for (const [i, coarser] of steps.entries()) {
      if (kept.size + rest.size <= rowsMax) break;
      const rows = rest.sorted(seconds);
      const room = rowsMax - 1 - kept.size;
      const heavy = rows.splice(0, i === steps.length - 1 ? room : room >> 1);
      for (const row of heavy) add(kept.row(row), row);
      rest = new Table();
      for (const row of rows) add(rest.row(coarser(row)), row);
    }
    if (rest === this) return;
    for (const row of rest.rows) add(kept.row(row), row);
    this.#rows = kept.#rows;
  }
}
