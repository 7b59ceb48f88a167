// Chooses default lineages for seeded stories of clusters that share a storage and cluster IDs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { seededRandom } from "../../rigs/random.ts";
import {
  chooseLineage,
  type Evidence,
  type StoredLineage,
} from "../../src/backup/lineage/choose.ts";

interface ModelCluster {
  readonly stem: string;
  readonly parent?: ModelCluster;
  lineage?: string;
}

test("a cluster keeps its lineage, shares it with no other, and names its ancestors", () => {
  for (let seed = 0; seed < 300; seed++) {
    const { below } = seededRandom(seed);
    const clusters: ModelCluster[] = [];
    let stored: StoredLineage[] = [];
    const descentOf = ({ parent }: ModelCluster): string[] =>
      parent ? [parent.lineage!, ...descentOf(parent)] : [];
    for (let step = 0; step < 12; step++) {
      const parent = below(2) ? clusters[below(clusters.length + 1)] : undefined;
      const known = clusters[below(clusters.length + 2)];
      const cluster = known ?? { stem: `id${below(2)}`, ...(parent && { parent }) };
      if (known === undefined) clusters.push(cluster);
      // Compaction may have removed the proof that it is the same cluster. Only the newest of an ID can do without.
      const newest = stored.find(({ lineage }) => lineage.startsWith(cluster.stem));
      const own: Evidence = below(2) || newest?.lineage !== cluster.lineage ? "Same" : "None";
      const evidence = new Map(
        stored.map(
          ({ lineage }) => [lineage, lineage === cluster.lineage ? own : "Other"] as const,
        ),
      );
      // A member that joined after the restore does not know the past.
      const past = known && below(2) ? [] : descentOf(cluster).slice(0, 1);
      const found = chooseLineage({ stem: cluster.stem, past, evidence }, stored);
      assert.equal(found.lineage, cluster.lineage ?? found.lineage, `seed ${seed}`);
      cluster.lineage = found.lineage;
      assert.equal(clusters.filter((it) => it.lineage === found.lineage).length, 1, `seed ${seed}`);
      assert.deepEqual(found.ancestors ?? [], descentOf(cluster), `seed ${seed}`);
      stored = [
        { ...found, ids: [found.lineage] },
        ...stored.filter((it) => it.lineage !== found.lineage),
      ];
    }
  }
});

test("without a proof, the same ID on another machine is another cluster", () => {
  const stored = [{ lineage: "id-there", ids: [] }];
  const choose = (it: Evidence): string =>
    chooseLineage({ stem: "id-here", past: [], evidence: new Map([["id-there", it]]) }, stored)
      .lineage;
  assert.deepEqual([choose("None"), choose("Same")], ["id-here", "id-there"]);
});

test("without a proof, a lineage goes on after its hold has ended, but not after a restore", () => {
  const stored = [{ lineage: "id", ids: ["backups", "history"] }];
  const choose = (...past: string[]): string =>
    chooseLineage({ stem: "id", past, evidence: new Map([["id", "None"]]) }, stored).lineage;
  assert.deepEqual([choose("history"), choose("unknown"), choose("backups")], ["id", "id", "id.2"]);
});
