// `cp SNAPSHOT member/snap/db` stops the start, and other stray files do not.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, etcd, type Member, quoin } from "../../../rigs/members/member.ts";
import { quoinEntry } from "../../../rigs/programs.ts";
import { until } from "../../../rigs/until.ts";
import { tempDir } from "../../server/rig.ts";

/** The name of an engine after an installed snapshot. */
const installed = "db.0000000000000001";

test("a copied snapshot stops the start and changes nothing, and the advice works", async () => {
  await using dir = await tempDir();
  await using member = (await createMembers(quoin, dir.path, 1))[0] as Member;
  const snap = join(member.dataDir, "member", "snap");
  const sh = (script: string): string =>
    execFileSync("sh", ["-ec", script], { cwd: dir.path, encoding: "utf8", stdio: "pipe" });
  const tool = (words: string) => sh(`${quoin.command[0]} ${quoinEntry} ${words}`);
  const served = async (): Promise<string | undefined> => {
    member.start();
    await member.ready();
    using client = member.client();
    const value = await client.kv.getText("key");
    await member.stop();
    return value;
  };
  const refused = async (source: string, copy: string): Promise<void> => {
    sh(`cp ${source} ${snap}/db`);
    const files = (): string => sh(`find ${member.dataDir}/member -printf '%P %s %T@\n'`);
    const before = files();
    member.start();
    await until("the exit", () => !member.running);
    assert.equal(await member.ended(), 73, member.logTail());
    assert.ok(member.logTail(3).includes(`${snap}/${copy} is a snapshot`), member.logTail());
    assert.equal(files(), before);
    fs.renameSync(join(snap, copy), join(dir.path, "taken-out"));
  };
  member.start();
  await member.ready();
  {
    using client = member.client();
    await client.kv.put("key", "saved");
    await client.kv.put("large", "0123456789".repeat(100_000));
    tool(`ctl --endpoints=${member.endpoint} snapshot save saved`);
    await client.kv.put("key", "newest");
  }
  await member.stop();
  sh("gzip -k saved; head -c -32 saved >unhashed");
  for (const name of ["saved", "saved.gz"]) await refused(name, `db/${name}`);

  sh(`cp saved ${snap}/db.bak; cd ${snap}/db; gzip -k LOG; head -c 20 LOG.gz >cut.gz`);
  sh(`cd ${snap}/db; touch empty; echo a >note.db; mkdir folder; mkfifo pipe; ln -s gone link`);
  assert.equal(await served(), "newest");

  sh(`mv ${snap}/db engine`);
  await refused("saved", "db");
  sh(`mv engine ${snap}/${installed}; echo ${installed} >${snap}/CURRENT`);
  for (const name of ["unhashed", "saved"]) await refused(name, "db");
  assert.equal(await served(), "newest");

  sh(`mv ${member.dataDir} aside`);
  const cluster = `--initial-cluster=m1=${member.peerUrl} --initial-advertise-peer-urls=${member.peerUrl}`;
  tool(`util snapshot restore taken-out --data-dir ${member.dataDir} --name=m1 ${cluster}`);
  assert.equal(await served(), "saved");
});

const real = etcd();
const needsEtcd = { skip: real === undefined && "needs Go" };

test("the database that a failed start of etcd leaves is no snapshot", needsEtcd, async () => {
  await using dir = await tempDir();
  await using member = (
    await createMembers(quoin, dir.path, 1, ["--snapshot-count=5", "--snapshot-catchup-entries=2"])
  )[0] as Member;
  const snap = join(member.dataDir, "member", "snap");
  member.start();
  await member.ready();
  using client = member.client();
  // etcd could replay a log that has no snapshot.
  await until("a snapshot of the log", async () => {
    await client.kv.put("key", "value");
    return fs.globSync(`${snap}/*.snap`).length > 0;
  });
  await member.stop();
  fs.renameSync(join(snap, "db"), join(snap, installed));
  fs.writeFileSync(join(snap, "CURRENT"), installed);
  member.start({ program: real! });
  await until("etcd's exit", () => !member.running);
  assert.ok(fs.statSync(join(snap, "db")).isFile());
  member.start();
  await member.ready();
});
