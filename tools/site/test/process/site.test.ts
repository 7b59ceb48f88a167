// Builds the site of the checkout, and that of a small manual. The first test installs the generator.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { globSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { root } from "../../../../rigs/checkout.ts";
import { Shell } from "../../../../rigs/manual-page.ts";
import { until } from "../../../../rigs/until.ts";

const cli = join(root, "tools/site/cli.ts");

function smallManual(page: string) {
  const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-manual-"));
  const files = {
    "README.md": "# Home",
    "docs/README.md": "# Manual\n\n## Start\n\n| Page |\n| --- |\n| [First](a.md) |",
    "docs/a.md": page,
    "charts/values.txt": "<b>{{ .Values }}",
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), text);
  }
  return folder;
}

test("the manual builds without a dead link, and its pages are in the search index", async () => {
  using shell = new Shell({});
  await shell.run("npm run site");
  const index = readFileSync(join(root, ".out/site/pagefind/pagefind-entry.json"), "utf8");
  assert.ok(
    JSON.parse(index).languages.en.page_count > globSync("docs/**/*.md", { cwd: root }).length,
  );
});

/** What a reader types, and the page of docs/ that must come first. */
const searches = {
  "disk full": "runbooks/space-low",
  "database is full": "runbooks/alarm",
  "deleted keys by accident": "undo",
  "backup now": "backup-and-disaster",
  "rate limit": "noisy-clients",
  "encrypt backups": "backup-protection",
  "point in time": "restore",
  "lost quorum": "runbooks/quorum-lost",
  upgrade: "upgrade",
  "tenant quota": "tenants",
  restore: "restore",
  switchover: "switchover",
  grafana: "monitoring",
  EtcdBackupSchedule: "api/etcdbackupschedule",
};

interface Pagefind {
  options(options: { basePath: string; baseUrl: string }): Promise<void>;
  search(words: string): Promise<{ results: { data(): Promise<{ url: string }> }[] }>;
}

test("usual searches give the fitting page first", async (t) => {
  // This is the script that a browser loads. It fetches the index, and Node fetches no files.
  const basePath = pathToFileURL(join(root, ".out/site/pagefind/")).href;
  t.mock.method(
    globalThis,
    "fetch",
    async (url: string) => new Response(readFileSync(new URL(url))),
  );
  const pagefind: Pagefind = await import(`${basePath}pagefind.js`);
  await pagefind.options({ basePath, baseUrl: "/" });
  const found: Record<string, string | undefined> = {};
  for (const words of Object.keys(searches)) {
    const { results } = await pagefind.search(words);
    found[words] = (await results[0]?.data())?.url.replace(/^\/docs\/|\.md\/$/g, "");
  }
  assert.deepEqual(found, searches);
});

test("a dead link, anchor or image fails the build", () => {
  using manual = smallManual("# A\n\n[a](gone.md) [b](../README.md#gone) ![c](gone.svg)");
  const { status, stderr } = spawnSync(process.execPath, [cli], {
    cwd: manual.path,
    encoding: "utf8",
  });
  assert.equal(status, 1);
  assert.match(stderr, /gone.md\/ has no file\n.*#gone has no such anchor\n.*gone.svg has no file/);
});

test("a page is served at its file's path, with its text, GitHub's anchors and linked sources", async () => {
  using manual = smallManual(
    "# 1. Don't `--x_y`\n\n## A\n\n## A\n\nSee {{ a }} {% b %} <name><br>[source](../charts/)",
  );
  using server = spawn(process.execPath, [cli, "--serve", "--port=0"], { cwd: manual.path });
  let output = "";
  server.stdout.on("data", (data) => {
    output += data;
  });
  const site = await until("the server", () => /http:\S+\//.exec(output)?.[0], 120);
  const get = async (path: string): Promise<string> => (await fetch(site + path)).text();
  const page = await get("docs/a.md");
  assert.deepEqual(page.match(/(?<= id=")[^"]+/g), ["1-dont---x_y", "a", "a-1"]);
  assert.match(page, /See {{ a }} {% b %} &lt;name&gt;<br>/);
  assert.match(page, /<b>Start<\/b>\s+<a [^>]+ aria-current="page">First</);
  assert.match(await get("charts/values.txt"), /&lt;b&gt;{{ .Values }}/);
});
