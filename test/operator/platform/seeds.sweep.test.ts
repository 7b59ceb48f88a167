// Plays fixed seeds on a Kubernetes that says no. `npm run search -- operator` plays fresh ones.

import assert from "node:assert/strict";
import { test } from "node:test";
import { playJobSeed } from "./job-sweep.ts";
import { playSeed } from "./sweep.ts";

/** Each has broken a rule before. */
const regressions = [
  62, 63, 71, 81, 85, 87, 98, 177, 232, 328, 547, 835, 997, 649699201, 1621147832, 1795456893,
  1908450971, 1223295408, 1141402881, 1454100650, 903453545, 785620621, 2129642109, 15722739,
  2088701127, 132261488, 881967921,
];
const seeds = [...Array.from({ length: 38 }, (_, i) => i + 1), ...regressions];

test("the operator costs no member and no zone, is Ready only with writes, and explains each wait", () => {
  const met = new Set(seeds.flatMap(playSeed));
  assert.deepEqual([...met].sort(), [
    "admission",
    "alarm",
    "any",
    "driver",
    "kubelet",
    "scheduler",
  ]);
});

/** Together they meet every kind of story. */
const jobSeeds = [1, 3, 4, 5, 8, 11, 12, 16];

test("Jobs outlast dead nodes, evictions and injected containers", async () => {
  const met = new Set<string>();
  for (const seed of jobSeeds) for (const kind of await playJobSeed(seed)) met.add(kind);
  assert.deepEqual([...met].sort(), [
    "backup-copy-job bucket",
    "backup-job bucket",
    "backup-job exclusive",
    "backup-job shared",
    "backup-verify-job bucket",
    "cut reports",
    "standby",
    "whole reports",
  ]);
});
