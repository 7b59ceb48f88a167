// The rows of the benchmark, and the order in which they are measured.

import type { Program } from "../../rigs/members/member.ts";
import { messageOf } from "../pair.ts";
import { commandGroups } from "./commands.ts";
import { requestGroups } from "./requests.ts";
import { type Cost, type Group, type Operation, openStages, type Settings } from "./stage.ts";

export interface BreadthRow {
  readonly name: string;
  readonly group: Group;
  readonly operation: Operation;
  readonly size: number;
}

/** A group's small inputs come first, because the large ones stay in the store. */
export const rows: readonly BreadthRow[] = [...requestGroups, ...commandGroups].flatMap((group) =>
  (["small", "large"] as const).flatMap((input) =>
    group.operations.map((operation) => ({
      name: `${group.name}: ${operation.name}, ${input}`,
      group,
      operation,
      size: operation[input],
    })),
  ),
);

export interface MeasuredRow {
  readonly row: BreadthRow;
  /** One for each program. */
  readonly costs: readonly (Cost | "failed")[];
}

/** Yields each row when all programs have run it. Prints why one failed. */
export async function* measureRows(
  chosen: readonly BreadthRow[],
  programs: readonly Program[],
  settings: Settings,
): AsyncGenerator<MeasuredRow> {
  for (const [group, ofGroup] of Map.groupBy(chosen, (row) => row.group)) {
    await using stack = new AsyncDisposableStack();
    const stages = await openStages(group, programs, settings, stack);
    for (const row of ofGroup) {
      const costs: (Cost | "failed")[] = [];
      for (const stage of stages) {
        try {
          costs.push(await row.operation.measure(stage, row.size));
        } catch (error) {
          console.error(`${row.name}, ${stage.program.name}: FAILED: ${messageOf(error)}`);
          costs.push("failed");
        }
      }
      yield { row, costs };
    }
  }
}
