// Puts known bugs into the source, and expects the simulation to find each.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { huntMutant, huntServerMutant, mutantNames, serverMutantNames } from "./suite.ts";

describe("the checkers", () => {
  for (const name of mutantNames()) {
    test(`kill the mutant ${name}`, async () => {
      const o = await huntMutant(name, 400);
      assert.ok(o !== undefined, `${name} survived 400 seeds`);
    });
  }
});

describe("the checkers of full members", () => {
  for (const name of serverMutantNames()) {
    test(`kill the mutant ${name}`, async () => {
      const o = await huntServerMutant(name, 60);
      assert.ok(o !== undefined, `${name} survived 60 seeds`);
    });
  }
});
