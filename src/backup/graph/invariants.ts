/**
 * What holds for every graph that Quoin's own programs have written (DESIGN.md#invariants). Does no
 * I/O.
 */

import { sourcesOf } from "./graph.ts";
import { idUnlessLate, unique } from "./states.ts";
import type { Graph, Line } from "./types.ts";

/** A message about the first invariant that the graph's own name breaks. Undefined if all hold. */
export function brokenInvariant(graph: Graph): string | undefined {
  const parents = recordedParents(graph);
  for (const line of graph.lines) {
    const broken = (how: string): string =>
      `The records of the backups with the ID ${line.id} contradict each other: ${how}. ` +
      `Retention deletes nothing in ${line.prefix} until you delete those backups.`;
    const ids = unique(line.states.map(idUnlessLate));
    if (ids.length > 1) return broken(`they have the data of ${ids.join(" and ")}`);
    if (ancestorsOf(parents, line).has(line)) return broken("their cluster is its own ancestor");
  }
  return undefined;
}

function recordedParents(graph: Graph): ReadonlyMap<Line, readonly Line[]> {
  const recorded = { ...graph, edges: graph.edges.filter((it) => !it.isInferred) };
  const parentsOf = (child: Line): Line[] => [
    ...sourcesOf(recorded, child, "restored"),
    ...sourcesOf(recorded, child, "replaced"),
  ];
  return new Map(graph.lines.map((it) => [it, parentsOf(it)]));
}

function ancestorsOf(parents: ReadonlyMap<Line, readonly Line[]>, line: Line): ReadonlySet<Line> {
  const parentsOf = (child: Line): readonly Line[] => parents.get(child) ?? [];
  const found = new Set(parentsOf(line));
  // A set's iterator also visits what is added meanwhile.
  for (const ancestor of found) for (const parent of parentsOf(ancestor)) found.add(parent);
  return found;
}
