// Checks that links in pages and references in comments lead to files and headings that exist.
// A comment refers to a heading by its path from the root: src/ctl/DESIGN.md#errors.

import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { anchorsOf, read, resolves, withoutCodeBlocks } from "./addresses.ts";

const folders = "bench,charts,crds,docs,e2e,manifests,packages,rigs,src,test,tools";

function find(...patterns: string[]): string[] {
  return globSync(patterns, { cwd: root })
    .filter((file) => !/\/(node_modules|dist|testdata)\//.test(file))
    .filter((file) => file !== relative(root, import.meta.filename));
}

const pages = find("*.md", `{${folders}}/**/*.md`);
const sources = find("Dockerfile", "bin/*", `{${folders}}/**/*.{ts,sh,go,yaml,tpl}`);

/** A pattern in a code span may look like a link. */
const withoutCode = (page: string): string => withoutCodeBlocks(page).replace(/`[^`\n]*`/g, "");

const linksOf = (text: string): string[] =>
  (withoutCode(text).match(/(?<=\]\()[^)\s]+(?=\))/g) ?? []).filter(
    (link) => !/^[a-z]+:/.test(link),
  );

function deadLinks(page: string, text: string): string[] {
  return linksOf(text).filter(
    (link) => !resolves(link.startsWith("#") ? page + link : join(dirname(page), link)),
  );
}

/** Paths of this repository's pages and programs. Paths in other projects, such as etcd's, do not match. */
const reference = new RegExp(
  String.raw`(?<![\w./$*-])(?:(?:${folders.replaceAll(",", "|")})/[\w./-]+\.(?:md|ts|sh)|[\w./-]*DESIGN\.md)\b(?:#[\w-]+)?`,
  "g",
);

/** A reference is relative to the root or to a folder that contains the file. */
function deadReferences(file: string, text: string): string[] {
  const bases = file.split("/").map((_, depth, parts) => parts.slice(0, depth).join("/"));
  return (text.match(reference) ?? []).filter(
    (target) => !bases.some((base) => resolves(join(base, target))),
  );
}

const commentsOf = (source: string): string =>
  (source.match(/(?:^| )(?:\/\/|\/\*\*?|#) .*|^ *\* .*/gm) ?? []).join("\n");

/** Citations of planning documents that are not in the repository. */
const citationsOf = (text: string): string[] =>
  text.match(
    /\b(?:STORE|OPERATOR|STYLE)(?:\.md|,? §?\d+)|\bDESIGN(?:\.md)?,? D\d+|\(D\d+\)|\bresearch\/[\w.-]*|(?:\.\.|\/work)\/shared\b/g,
  ) ?? [];

function assertNone(files: string[], check: (file: string, text: string) => string[]): void {
  const faults = files.flatMap((file) => check(file, read(file)).map((it) => `${file}: ${it}`));
  assert.ok(faults.length === 0, `\n${faults.join("\n")}`);
}

test("links in pages lead to existing files and headings", () => {
  assertNone(pages, deadLinks);
});

test("docs/README.md lists every page of the manual", () => {
  const listed = linksOf(read("docs/README.md")).map((link) => join("docs", link));
  // A reader finds a runbook by its reason's name, as docs/runbooks/README.md explains.
  const unlisted = find("docs/**/*.md")
    .filter((page) => page !== "docs/README.md" && !/^docs\/runbooks\/(?!README)/.test(page))
    .filter((page) => !listed.includes(page));
  assert.deepEqual(unlisted, []);
});

test("paths in the text of pages exist", () => {
  const prose = (text: string) => withoutCodeBlocks(text).replace(/\[[^\]]*\]\([^)]*\)/g, "");
  // In prose, a bare DESIGN.md means that of any folder.
  assertNone(pages, (page, text) =>
    deadReferences(page, prose(text)).filter((path) => path !== "DESIGN.md"),
  );
});

test("references in comments lead to existing files and headings", () => {
  assertNone(sources, (file, text) => deadReferences(file, commentsOf(text)));
});

test("nothing cites a planning document outside the repository", () => {
  assertNone([...pages, ...sources], (_, text) => citationsOf(text));
});

test("the checks report broken examples and accept valid ones", () => {
  assert.deepEqual(anchorsOf("# A `b`, c\n```\n# no\n```\n## A b c"), ["a-b-c", "a-b-c-1"]);
  const links = "[a](#errors) [b](#gone) [c](gone.md) [d](https://etcd.io/x.md)";
  assert.deepEqual(deadLinks("src/ctl/DESIGN.md", links), ["#gone", "gone.md"]);
  const source = 'f("src/x.ts"); // DESIGN.md#errors, src/ctl/DESIGN.md#gone.\n * See src/gone.ts';
  assert.deepEqual(deadReferences("src/ctl/print/json.ts", commentsOf(source)), [
    "src/ctl/DESIGN.md#gone",
    "src/gone.ts",
  ]);
  assert.equal(citationsOf("STORE 4, OPERATOR 2, DESIGN D7, research/x.md, RESTORE 1").length, 4);
});
