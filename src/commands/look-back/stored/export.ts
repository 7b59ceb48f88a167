// Answers an export from the rows of a snapshot or a replay.

import type { Row } from "../../../ports/index.ts";
import { type ExcerptSource, excerptOf } from "../../../storage/snapshot/index.ts";
import type { AnswerPart, Selection, StateOrigin } from "../past/types.ts";
import { StoredRange } from "./selection.ts";

export type Exporter = (
  rowsOf: ExcerptSource["rows"],
  described: Omit<StateOrigin, "revision">,
) => AsyncGenerator<AnswerPart>;

/** `onRows` sees all that is read, and may throw to end the export. */
export const exporter = (selection: Selection, onRows: (rows: readonly Row[]) => void): Exporter =>
  async function* (rowsOf, described) {
    async function* rows(bucket: string): AsyncGenerator<readonly Row[]> {
      for await (const some of rowsOf(bucket)) {
        onRows(some);
        yield some;
      }
    }
    const range = new StoredRange(selection);
    const excerpt = await excerptOf({ name: described.name, rows }, (key) => range.has(key));
    const { revision, ...counts } = excerpt.facts;
    yield { kind: "export", origin: { ...described, revision }, ...counts };
    for await (const chunk of excerpt.chunks) yield { kind: "bytes", chunk };
  };
