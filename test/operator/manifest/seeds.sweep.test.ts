// Plays fixed seeds. `npm run search -- manifests` plays fresh ones.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Model, report } from "./search.ts";

/** Each has broken a rule before. */
const regressions = [
  16, 25, 29, 36, 44, 315665002, 298858937, 1747064234, 93350200, 1244749819, 731934036, 1242713077,
  1424737884, 465674900, 43540255, 822090189, 538199059, 1130903859, 259845649, 644955167,
  569933858, 418753300, 97795743, 1432078996, 1432079060, 1030377973, 1892524532, 1892524693,
  1892524786, 697680401, 697680418, 697680491, 697680495, 1272713001, 1013856487, 1179087092,
  1179087111, 599231649, 2102842328, 495719026,
];
const seeds = [...Array.from({ length: 12 }, (_, at) => at + 1), ...regressions];

const model = new Model();
after(() => model[Symbol.asyncDispose]());

for (const seed of seeds) {
  test(`the same files bring back the newest data or stop, as the status has said (seed ${seed})`, async () => {
    const outcome = await model.run(`${seed}`);
    assert.ok(outcome.failure === undefined, report(outcome));
  });
}
