// Runs the commands of docs/switchover.md that need no Kubernetes.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Page, Shell } from "../../../rigs/manual-page.ts";
import { createMembers, quoin } from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { Archiver, startCluster } from "../archive/archiver-rig.ts";

test("the page's commands hand a cluster over, and reopen it", async () => {
  const page = new Page("docs/switchover.md");
  await using cluster = await startCluster(1);
  const { folder, client, members } = cluster;
  const ENDPOINTS = members[0]!.endpoint;
  const place = [`--directory=${join(folder, "backups")}`, "--cluster=default/etcd"];
  await using archiver = new Archiver([`--endpoints=${ENDPOINTS}`, ...place]);
  const { revision } = (await client.kv.put("key", "moved")).header!;
  await archiver.complete();
  await using seed = (await createMembers(quoin, join(folder, "seed"), 1))[0]!;
  const PATH = `${launchers}:${process.env["PATH"]}`;
  using shell = new Shell({ PATH, ENDPOINTS, PEER: seed.peerUrl });
  const follow = (heading: string): Promise<string> =>
    shell.run(`cd ${folder}\n${page.commands(heading)}`);

  assert.match(await follow("Without Kubernetes"), /Handed over.* m1/);
  seed.start({ flags: [`--data-dir=${join(folder, "standby")}`] });
  await seed.ready();
  using moved = seed.client();
  assert.equal((await moved.kv.put("key", "changed")).header?.revision, revision + 1);
  const reopen = page.commands("Reopen").trim();
  assert.match(await shell.run(`${reopen} || echo refused`), /stays closed.*--force.*refused/s);
  await seed.stop();
  assert.match(await shell.run(`${reopen} --force`), /2000000000 added/);
  assert.equal(await client.kv.getText("key"), "moved");
});
