/** Builds the key index from the backend's rows. */
import { History } from "../../core/mvcc/index.ts";
import type { Revision } from "../../core/types.ts";
import type { Backend } from "../../storage/backend/index.ts";

/** Builds the history from all revisions, and reports their count and size to the backend. */
export async function historyOf(backend: Backend): Promise<History> {
  const history = new History();
  const { count, bytes } = await addRows(history, backend, 0);
  backend.counted(count, bytes);
  return history;
}

/** Adds the rows from main revision `from` on. Resolves to their number and size. */
export async function addRows(
  history: History,
  backend: Backend,
  from: number,
): Promise<{ readonly count: number; readonly bytes: number }> {
  let count = 0;
  let bytes = 0;
  for await (const rows of backend.scanRev({ main: from, sub: 0 })) {
    for (const r of rows) {
      history.add(r.main as Revision, r.sub, r.tombstone, r.value);
      bytes += r.revisionKey.byteLength + r.value.byteLength;
    }
    count += rows.length;
  }
  return { count, bytes };
}
