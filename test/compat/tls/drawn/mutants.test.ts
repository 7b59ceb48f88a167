// Removes each check of src/trust in turn, and expects a test to fail.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { execute } from "../../../../rigs/commands.ts";
import { caseNamed } from "./cases.ts";
import { type TrustMutant, trustMutants } from "./mutants.ts";
import { assertAgreement, needsOracles } from "./rig.ts";

const needsCase = ({ killedBy }: TrustMutant): boolean => !killedBy.endsWith(".test.ts");

test("without a mutant, the cases that kill them pass", needsOracles, (t) =>
  assertAgreement(
    t,
    trustMutants.filter(needsCase).map(({ killedBy }) => caseNamed(killedBy)),
  ),
);

for (const mutant of trustMutants) {
  test(`a test notices that ${mutant.name}`, needsOracles, async () => {
    const file = needsCase(mutant)
      ? join(import.meta.dirname, "handshakes.test.ts")
      : mutant.killedBy;
    const mutate = `--import=${join(import.meta.dirname, "mutate.ts")}`;
    const { stdout, output } = await execute(
      [process.execPath, mutate, "--test-reporter=tap", "--test-force-exit", file],
      { TRUST_MUTANT: mutant.name, TLS_CASE: mutant.killedBy, NODE_TEST_CONTEXT: undefined },
    );
    // A mutant that merely cannot be loaded shows nothing.
    assert.doesNotMatch(output, /SyntaxError|ReferenceError/);
    assert.match(stdout, /^not ok/m);
  });
}
