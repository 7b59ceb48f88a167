import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../rigs/fast-check.ts";
import { RowSizes } from "../../../src/storage/backend/row-sizes.ts";
import type { RowId } from "../../../src/storage/backend/types.ts";

const step = fc.oneof(
  fc.record({ kind: fc.constant("add" as const), skip: fc.nat(2), bytes: fc.nat(2 ** 31) }),
  fc.record({ kind: fc.constant("add" as const), skip: fc.nat(2), bytes: fc.nat(1) }),
  fc.record({ kind: fc.constant("remove" as const), pick: fc.nat() }),
);

test("RowSizes answers as a map does, and forgets only the oldest rows beyond its limit", async () => {
  const steps = fc.array(step, { maxLength: 300, size: "max" });
  await fc.assert(
    fc.property(steps, fc.integer({ min: 2, max: 200 }), (all, rowsMax) => {
      const sizes = new RowSizes(rowsMax);
      const rows: RowId[] = [];
      const model = new Map<RowId, number>();
      /** The rows that have at some time not been among the newest half. */
      const old = new Set<RowId>();
      let last: RowId = { main: 2 ** 32 - 50, sub: 0 };
      for (const next of all) {
        if (next.kind === "add") {
          last = { main: last.main + next.skip, sub: next.skip === 0 ? last.sub + 1 : 0 };
          sizes.add(last.main, last.sub, next.bytes);
          rows.push(last);
          model.set(last, next.bytes);
          for (const row of [...model.keys()].slice(0, -(rowsMax >>> 1))) old.add(row);
        } else {
          const row = rows[next.pick % rows.length] ?? last;
          sizes.remove(row);
          model.delete(row);
        }
        const known = new Set(rows.filter((row) => sizes.of(row) !== undefined));
        assert.ok(known.size <= rowsMax);
        for (const row of rows) {
          if (known.has(row) || !old.has(row)) assert.equal(sizes.of(row), model.get(row));
        }
        assert.equal(sizes.of({ main: last.main, sub: last.sub + 1 }), undefined);
      }
    }),
    { numRuns: 50 },
  );
});
