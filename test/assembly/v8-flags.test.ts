import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { test } from "node:test";

const flagsUrl = new URL("../../src/assembly/memory/v8-flags.ts", import.meta.url).href;
const collectorUrl = new URL("../../src/collector/index.ts", import.meta.url).href;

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

/** Compiles a function for a shape of which no object is left, and collects as a quiet member does. */
function isCodeKept(setUp: string): boolean {
  const script = `
    const { collectInSteps } = await import(${JSON.stringify(collectorUrl)});
    ${setUp};
    class Request { constructor() { this.key = 1; } }
    const keyOf = (request) => request.key;
    const serve = () => keyOf(new Request());
    globalThis.serve = serve;
    %PrepareFunctionForOptimization(keyOf);
    serve();
    %OptimizeFunctionOnNextCall(keyOf);
    serve();
    const alive = setInterval(() => undefined, 1000);
    for (let i = 0; i < 10; i++) await collectInSteps();
    clearInterval(alive);
    serve();
    console.log(%ActiveTierIsTurbofan(keyOf));`;
  const args = ["--allow-natives-syntax", "--input-type=module", "-e", script];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.equal(stderr, "", "V8 knows every flag, and Node does not warn");
  return JSON.parse(stdout);
}

test("setCollectorFlags() keeps compiled code through the collections of a quiet member", () => {
  assert.equal(isCodeKept(""), false);
  assert.equal(isCodeKept(`(await import(${JSON.stringify(flagsUrl)})).setCollectorFlags()`), true);
});
