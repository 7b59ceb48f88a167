// Which start gives up nothing of a state in another storage.

import assert from "node:assert/strict";
import { test } from "node:test";
import { covers, markOf, newestOf } from "../../../src/backup/graph/index.ts";
import { encodeReport, parseJobReport, reportBytesMax } from "../../../src/backup/report.ts";
import type { BackupOrigin, DataMark, Manifest } from "../../../src/backup/types.ts";
import { madeManifest } from "../made-manifest.ts";
import { msOf, original, restored, type Writer } from "./bucket.ts";

/** The mark of a backup. A second is also a revision, unless one is given. */
function mark(writer: Writer, second: number, change: Partial<Manifest> = {}): DataMark {
  const origin = { sequence: msOf(second), ...writer.origin };
  return markOf(madeManifest(msOf(second), { ...writer, origin, revision: second, ...change }));
}

const withOrigin = (writer: Writer, more: Partial<BackupOrigin>): Writer => ({
  ...writer,
  origin: { ...writer.origin, ...more },
});
const lineOf = (id: string, second: number) => ({ line: { id, since: msOf(second) } });
const atEntry = (index: number): Writer => withOrigin(original, { entry: { index, term: 1 } });
const otherCluster = { cluster: { namespace: "shop", name: "orders", clusterID: "ff" } };

const inPlace = restored("b", 20, ["a"], true);
const sibling = restored("c", 40, ["a"], true);
const recreated = { ...restored("b", 20, ["a"]), lineage: "second", ancestors: ["4f1c9d2e"] };
const emptied: Writer = { origin: { identity: { id: "e" }, ...lineOf("e", 20) } };
const fork = withOrigin(original, lineOf("a-copy", 20));
const withoutId: Writer = { origin: {} };
const late = (id: string): Writer => ({
  origin: { identity: { id, isLate: true }, ...lineOf("old", 0) },
});

/** The first covers the second, and the second does not cover the first. */
const ordered: Record<string, readonly [DataMark, DataMark]> = {
  "a later revision": [mark(original, 20), mark(original, 10)],
  "a later revision, whatever the clocks say": [
    mark(original, 10, { revision: 30 }),
    mark(original, 20),
  ],
  "later writes that raise no revision": [
    mark(atEntry(9), 20, { revision: 1 }),
    mark(atEntry(8), 10, { revision: 1 }),
  ],
  "the same cluster under a new prefix": [
    mark(withOrigin(original, lineOf("a", 15)), 20),
    mark(original, 10),
  ],
  "a restore in place to a lower revision": [
    mark(inPlace, 30, { revision: 2 }),
    mark(original, 10),
  ],
  "a second restore from the same source": [mark(sibling, 50), mark(inPlace, 30)],
  "a cluster that was created from the data": [mark(recreated, 30), mark(original, 10)],
  "that cluster, beside a report that names the whole family": [
    mark(recreated, 30),
    mark(original, 10, { ancestors: ["second"] }),
  ],
  "a rolled-back data directory": [mark(fork, 30, { revision: 2 }), mark(original, 10)],
  "a later backup without an ID": [mark(withoutId, 20), mark(withoutId, 10)],
  "the same data with a late ID": [mark(late("x"), 20), mark(withoutId, 10)],
  "the same data with another late ID": [mark(late("y"), 20), mark(late("x"), 10)],
  "a restore of data without an ID, to a lower revision": [
    mark(restored("b", 20, []), 30, { revision: 2, ...otherCluster }),
    mark(withoutId, 10),
  ],
  "a report of 0.16 that has lost its origin": [mark(withoutId, 20), mark(original, 10)],
};
for (const [what, [later, earlier]] of Object.entries(ordered)) {
  test(`the earlier state is covered by ${what}`, () => {
    assert.deepEqual([covers(later, earlier), covers(earlier, later)], [true, false]);
    assert.ok(covers({ ...later }, later) && covers({ ...earlier }, earlier));
    assert.equal(newestOf([earlier, later]), later);
  });
}

const unordered: Record<string, readonly [DataMark, DataMark]> = {
  "unrelated clusters": [mark({ ...emptied, lineage: "other" }, 30), mark(original, 10)],
  "an emptied cluster and the earlier one of its lineage": [mark(emptied, 30), mark(original, 10)],
  "a copy and an original that has stored since": [mark(recreated, 50), mark(original, 30)],
  "a copied disk and an original that has stored since": [mark(fork, 50), mark(original, 30)],
  "those, if a clock was once ahead in the copy's storage": [
    mark(withOrigin(recreated, lineOf("b", 9999)), 25),
    mark(original, 30),
  ],
  "a copy whose start is unknown and its original": [
    mark({ ...recreated, origin: { identity: recreated.origin.identity! } }, 50),
    mark(original, 30),
  ],
  "two restores, of which the second has a clock that is behind": [
    mark(inPlace, 30),
    mark(sibling, 5),
  ],
  "an etcd that has lost revisions and its earlier backup": [
    mark(withoutId, 30, { revision: 2 }),
    mark(withoutId, 10),
  ],
  "two clusters without IDs that share only their lineage": [
    mark(withoutId, 30, otherCluster),
    mark(withoutId, 10),
  ],
  "two states of unknown owners": [
    mark(withoutId, 30, { lineage: "" }),
    mark(withoutId, 10, { lineage: "" }),
  ],
};
for (const [what, [a, b]] of Object.entries(unordered)) {
  test(`neither covers the other: ${what}`, () => {
    assert.deepEqual([covers(a, b), covers(b, a), newestOf([a, b])], [false, false, undefined]);
  });
}

test("a report that must shrink keeps the mark of its backup", () => {
  const names = (count: number): string[] =>
    Array.from({ length: count }, (_, at) => String(at).padStart(32, "0"));
  const origin = {
    sequence: 1,
    site: "here",
    entry: { index: 9, term: 1 },
    parents: names(8),
    identity: { id: "b", parents: ["a", ...names(15)], parentRevision: 1 },
    line: { id: "b", since: msOf(20), replaces: names(40) },
  };
  const manifest = madeManifest(msOf(30), { origin, ancestors: names(16) });
  const message = "x".repeat(reportBytesMax);
  const text = encodeReport({ outcome: "Succeeded", message, manifest, seconds: {} });
  assert.ok(Buffer.byteLength(text) <= reportBytesMax);
  const short = parseJobReport(text)!.manifest!;
  assert.deepEqual(markOf(short), { ...markOf(manifest), parents: ["a"], ancestors: names(1) });
  assert.equal(short.origin?.site, "here");
});
