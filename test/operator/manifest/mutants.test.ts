// Puts known bugs into the product, and expects the model to find each.

import assert from "node:assert/strict";
import { test } from "node:test";
import { mutants } from "./mutants.ts";
import { Model } from "./search.ts";

for (const mutant of mutants) {
  test(`the checks kill the mutant ${mutant.name}`, async () => {
    await using model = new Model(mutant);
    const { failure = "nothing" } = await model.run(mutant.seed);
    assert.match(failure, mutant.diesOf, `${failure} was noticed, and not: ${mutant.breaks}`);
  });
}
