import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

const flagsUrl = new URL("../../src/assembly/v8-flags.ts", import.meta.url).href;

/** Lets rows survive collections, and then asks V8 in which generation it makes the next row. */
function isNextRowYoung(setUp: string): boolean {
  const script = `
    ${setUp};
    const row = (key) => ({ key });
    %PrepareFunctionForOptimization(row);
    const kept = [];
    for (let round = 0; round < 5; round++) {
      for (let key = 0; key < 1000; key++) kept.push(row(key));
      gc({ type: "minor" });
    }
    %OptimizeFunctionOnNextCall(row);
    console.log(%InYoungGeneration(row(0)));`;
  const flags = [
    "--allow-natives-syntax",
    "--expose-gc",
    "--min-semi-space-size=16",
    "--max-semi-space-size=16",
    "--no-maglev",
    "--input-type=module",
  ];
  return JSON.parse(execFileSync(process.execPath, [...flags, "-e", script], { encoding: "utf8" }));
}

test("setCollectorFlags() keeps new rows young after earlier ones have survived", () => {
  assert.equal(isNextRowYoung(""), false);
  assert.equal(
    isNextRowYoung(`(await import(${JSON.stringify(flagsUrl)})).setCollectorFlags()`),
    true,
  );
});
