// Checks CONTRIBUTING.md and docs/ARCHITECTURE.md against the code.

import assert from "node:assert/strict";
import { existsSync, globSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { Page } from "../../rigs/manual-page.ts";

const root = join(import.meta.dirname, "..", "..");
const contributing = new Page("CONTRIBUTING.md");
const architecture = new Page("docs/ARCHITECTURE.md");

const read = (path: string): string => readFileSync(join(root, path), "utf8");
const captures = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, captured = ""]) => captured);
const pathsIn = (text: string): string[] =>
  captures(text, /`((?:src|test|tools|e2e|crds|manifests)\/[\w./-]*)`/g);
const firstColumn = /^\| `(\w+)` \|/gm;

const recipes = [
  "Add a field to a resource",
  "Add an RPC",
  "Add a server flag",
  "Add a metric",
  "Add a reason with its remedy",
];

for (const heading of recipes) {
  test(`each file that "${heading}" lists contains its example`, () => {
    const section = contributing.text.split(/^#+ /m).find((it) => it.startsWith(heading)) ?? "";
    const [example] = captures(section, /^Example: `(\w+)`/gm);
    assert.ok(example, "the section names no example");
    const listed = captures(section, /^\d\. (.+?):/gm).flatMap(pathsIn);
    assert.ok(listed.length > 0, "the section lists no file");
    for (const file of listed) assert.ok(read(file).includes(example), `${file} lacks ${example}`);
  });
}

test("both pages name only paths and npm scripts that exist", () => {
  const text = contributing.text + architecture.text;
  for (const path of pathsIn(text)) assert.ok(existsSync(join(root, path)), path);
  const { scripts } = JSON.parse(read("package.json"));
  for (const name of captures(text, /npm run ([\w:]+)/g)) assert.ok(name in scripts, name);
});

test("the picture and the table have every folder, and imports point down in the picture", () => {
  const picture = architecture.blocks.find(({ heading }) => heading === "Layers")?.text ?? "";
  const rows = picture.split("\n").map((line) => captures(line, /(\w+)/g));
  const folders = readdirSync(join(root, "src")).filter((name) => !name.includes("."));
  assert.deepEqual(rows.flat().sort(), folders.sort());
  assert.deepEqual(captures(architecture.text, firstColumn).sort(), folders);

  const folderOf = (path: string): string => path.split("/")[1] ?? "";
  const rowOf = (path: string): number => rows.findIndex((row) => row.includes(folderOf(path)));
  const upward = globSync("src/*/**/*.ts", { cwd: root }).flatMap((file) =>
    captures(read(file), /(?:from |import\()"(\.[^"]+\.ts)"/g)
      .map((target) => join(dirname(file), target))
      .filter((target) => folderOf(target) !== folderOf(file) && rowOf(target) <= rowOf(file))
      .map((target) => `${file} imports ${target}`),
  );
  assert.deepEqual(upward, []);
});

for (const heading of ["A put", "A watch", "A reconcile"]) {
  test(`each file in the picture "${heading}" exports the symbol beside it`, () => {
    const picture = architecture.blocks.find((it) => it.heading === heading)?.text ?? "";
    const steps = [...picture.matchAll(/(\S+\.ts) +(\w+)/g)];
    assert.ok(steps.length > 0);
    for (const [step, file, symbol] of steps) {
      const exported = new RegExp(`^export (async )?(class|function|const) ${symbol}\\b`, "m");
      assert.ok(exported.test(read(`src/${file}`)), step);
    }
  });
}
