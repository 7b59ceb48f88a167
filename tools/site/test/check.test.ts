import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { faultsOf } from "../check.ts";

test("the check of a site reports each kind of fault, and accepts valid links", () => {
  using site = mkdtempDisposableSync(join(tmpdir(), "quoin-site-"));
  mkdirSync(join(site.path, "a.md"));
  const files = {
    "a.md/index.html": '<h1 id="é"><a href="../"><a href="#%C3%A9"><a href="https://example.com/">',
    "index.html": `<a href="a.md/#é"><a href="a.md/#gone"><a class="x" href="b.md/"><a href="/a.md/">
      <img src="gone.svg"><script src="//example.com/a.js"><link href="site.css">`,
    "site.css": '@import "https://example.com/font.css"; a { mask: url("data:,"), url(gone.png) }',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(site.path, name), text);
  assert.deepEqual(faultsOf(site.path), [
    "index.html: a.md/#gone has no such anchor",
    "index.html: b.md/ has no file",
    "index.html: /a.md/ leaves the site",
    "index.html: gone.svg has no file",
    "index.html: //example.com/a.js loads from another host",
    "site.css: https://example.com/font.css loads from another host",
    "site.css: gone.png has no file",
  ]);
});
