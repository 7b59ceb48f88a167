// Draws chains, names and files, and compares Quoin's handshakes with those of Go and of the last release
// that left them to OpenSSL. TLS_CASES sets the number of drawn cases, and FUZZ_SEED the first seed.
// TLS_CASE runs one case, by the name that a failure prints.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../../../rigs/checkout.ts";
import { caseNamed, drawCase } from "./cases.ts";
import { differences } from "./differences.ts";
import { assertAgreement, needsOracles } from "./rig.ts";

const named = process.env["TLS_CASE"];
const firstSeed = Number(process.env["FUZZ_SEED"] ?? 0);
const length = Number(process.env["TLS_CASES"] ?? 300);

test("drawn handshakes end as with Go or with the release", needsOracles, (t) => {
  const cases = named
    ? [caseNamed(named)]
    : Array.from({ length }, (_, n) => drawCase(firstSeed + n));
  return assertAgreement(t, cases);
});

test("the manual lists each difference that the comparison excuses", () => {
  const page = readFileSync(join(root, "docs/differences.md"), "utf8");
  const missing = Object.values(differences).filter(({ row }) => !page.includes(`\n| ${row}`));
  assert.deepEqual(missing, []);
});
