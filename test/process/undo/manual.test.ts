// Runs the commands of docs/undo.md.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Page, Shell } from "../../../rigs/manual-page.ts";
import { quoin } from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { Site } from "./rig.ts";

test("the commands of docs/undo.md do what the page says", async () => {
  await using site = await Site.start(quoin);
  const PATH = `${launchers}:${process.env["PATH"]}`;
  using shell = new Shell({
    PATH,
    ETCDCTL_ENDPOINTS: site.member.endpoint,
    ETCDCTL_COMMAND_TIMEOUT: "60s",
  });
  const page = new Page("docs/undo.md");
  for (const heading of ["Bring back deleted keys", "Where the past comes from"]) {
    assert.match(await shell.run(page.commands(heading)), /Wrote 1 key in 1 transaction/);
    assert.deepEqual(await site.values("/"), { "/config/limit": "10" });
  }
  assert.match(await shell.run(page.commands("What fills the quota")), /^1 .* \/config\/$/m);
  assert.match(await shell.run(page.commands("Export one prefix")), /Wrote 5 versions/);
  assert.deepEqual(page.unusedHeadings(), []);
});
