// How a cluster without a stored line is classified, and what it then records.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lineageRef } from "../../../src/backup/graph/index.ts";
import { classify, namedParent } from "../../../src/backup/identity/classify.ts";
import { continuedLine } from "../../../src/backup/identity/continued.ts";
import { newRecord } from "../../../src/backup/identity/record.ts";
import type { RunningCluster } from "../../../src/backup/identity/running.ts";
import { lineage, madeManifest, prefix } from "../made-manifest.ts";
import { msOf, original, restored, TestBucket } from "./bucket.ts";

/** The storage has A, which B has replaced in place, and a drill D from A. */
async function recordFor(change: Partial<RunningCluster>, guessed?: string) {
  const bucket = new TestBucket();
  await bucket.save(original, 10);
  await bucket.save(restored("d", 15, ["a"]), 15);
  await bucket.save(restored("b", 20, ["a"], true), 20);
  const graph = await bucket.graph();
  const own: RunningCluster = {
    prefix,
    clusterID: "1",
    identity: { id: "c" },
    retainedHistories: [],
    parentRefs: [],
    addressHashes: ["here"],
    givenLabels: { lineage },
    defaultLineage: "1",
    ...change,
  };
  const beginning = classify(own, graph.lines, {
    parent: namedParent(own, graph.lines),
    isHandedOver: false,
    guessed: graph.lines.find(({ id }) => id === guessed),
  });
  const { line, ...labels } = newRecord(graph, own, beginning, msOf(30));
  return { kind: beginning.kind, parent: line.parent, replaces: line.replaces, labels };
}

const from = (parent: string) => ({ identity: { id: "c", parents: [parent], parentRevision: 10 } });

test("a second restore in place replaces its parent and its sibling, and not the drill", async () => {
  const { kind, parent, replaces } = await recordFor(from("a"));
  assert.deepEqual([kind, parent, replaces], ["Restored", "a", ["b", "a"]]);
});

for (const [what, change, expected] of [
  ["a restore elsewhere", { ...from("a"), addressHashes: ["there"] }, "Restored"],
  ["an emptied cluster", {}, "New"],
  ["a folder that was put back", { identity: { id: "b", parents: ["a"] } }, "Forked"],
  [
    "a restore of an emptied cluster whose backup is gone",
    { ...from("emptied"), parentRefs: [lineageRef(prefix, lineage)] },
    "Restored",
  ],
] as const) {
  test(`${what} replaces nothing`, async () => {
    const { kind, replaces } = await recordFor(change);
    assert.deepEqual([kind, replaces], [expected, undefined]);
  });
}

test("a guess is recorded only as an ancestor of a new lineage", async () => {
  assert.deepEqual(await recordFor({ identity: undefined, givenLabels: undefined }, "b"), {
    kind: "ProbablyRestored",
    parent: undefined,
    replaces: undefined,
    labels: { lineage: "1", ancestors: [lineage] },
  });
});

for (const [proof, expected] of [
  ["Same", "here"],
  ["Other", "there"],
] as const) {
  test(`a cluster without an ID that matches another address's hash continues ${expected} if the comparison at its own address gives: ${proof}`, async () => {
    const bucket = new TestBucket();
    for (const [id, second] of [
      ["here", 10],
      ["there", 20],
    ] as const)
      await bucket.save({ origin: { line: { id, since: msOf(second) }, places: [id] } }, second);
    const { lines } = await bucket.graph();
    const own: RunningCluster = {
      prefix,
      clusterID: madeManifest(0).cluster.clusterID,
      identity: undefined,
      retainedHistories: [],
      parentRefs: [],
      addressHashes: ["here"],
      givenLabels: { lineage },
      defaultLineage: "1",
    };
    const found = await continuedLine(own, lines, async ({ id }, { needsProof }) => {
      if (id === "there") return "Same";
      return needsProof ? proof : "None";
    });
    assert.equal(found?.id, expected);
  });
}
