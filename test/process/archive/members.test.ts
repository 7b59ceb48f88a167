// An archiver beside members that are upgraded, and a held log on a disk that fills up.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { obstacle } from "../../../rigs/machine/loop-disk.ts";
import {
  createMembers,
  lacksHistory,
  type Member,
  quoin,
  released,
} from "../../../rigs/members/member.ts";
import { fillDisk, membersOnDisks, putRandom } from "../../../rigs/members/small-disks.ts";
import { until } from "../../../rigs/until.ts";
import { ArchiveClient } from "../../../src/client/archive/index.ts";
import { Client } from "../../../src/client/index.ts";
import { tempDir } from "../backup/backup-rig.ts";
import { Archiver, archivedWrites, storeIn } from "./archiver-rig.ts";

const mib = 2 ** 20;

test("one history lasts from the first upgraded leader, through old leaders and the upgrade", {
  skip: lacksHistory(),
}, async () => {
  await using stack = new AsyncDisposableStack();
  const { path: folder } = stack.use(await tempDir());
  const flags = ["--snapshot-count=20", "--snapshot-catchup-entries=5"];
  const old = released(folder);
  const members = (await createMembers(old, folder, 3, flags)).map((it) => stack.use(it));
  const [first, second, third] = members as [Member, Member, Member];
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready()));
  const endpoints = members.map((member) => member.endpoint);
  using client = new Client({ endpoints });
  const directory = join(folder, "shelf");
  mkdirSync(directory);
  await using archiver = new Archiver([`--endpoints=${endpoints}`, `--directory=${directory}`]);
  await archiver.says("old members", (it) => it.state === "Unsupported");

  const replace = async (member: Member): Promise<void> => {
    await member.stop();
    member.start({ program: quoin });
    await member.ready();
  };
  await replace(first);
  await first.lead(members);
  const { history } = await archiver.complete();
  const written: number[] = [];
  for (const step of [
    () => second.lead(members),
    () => replace(first),
    () => replace(second),
    () => replace(third),
    () => first.lead(members),
  ]) {
    await step();
    for (let left = 50; left > 0; left--) {
      await until("a write", () => client.kv.put("k", `<write ${written.length}>`));
      written.push(written.length);
    }
    const status = await archiver.complete();
    assert.deepEqual([status.history, status.gaps], [history, undefined]);
  }
  assert.deepEqual([...new Set(await archivedWrites(await storeIn(directory)))], written);
});

test("a member gives up a held log before its disk is full", { skip: obstacle() }, async () => {
  await using stack = new AsyncDisposableStack();
  const flags = [`--quota-backend-bytes=${25 * mib}`];
  const [member] = (await membersOnDisks(stack, 1, 100 * mib, flags)) as [Member];
  member.start();
  await member.ready();
  using client = member.client();
  const archive = new ArchiveClient(client);
  const isHeld = async (): Promise<boolean> =>
    /^quoin_archive_kept_log_bytes [1-9]/m.test(
      await (await fetch(`${member.endpoint}/metrics`)).text(),
    );
  const wal = join(member.dataDir, "member", "wal");
  const logBytes = (): number =>
    readdirSync(wal)
      .map((name) => statSync(join(wal, name), { throwIfNoEntry: false })?.size ?? 0)
      .reduce((sum, it) => sum + it, 0);
  const overwrite = async (totalMiB: number): Promise<void> => {
    for (let left = totalMiB; left > 0; left--) {
      assert.notEqual(await putRandom(client, "key", mib), "full");
      await client.kv.compact((await client.kv.put("key", "")).header!.revision);
    }
  };

  // The archiver never comes back, and clients write more than the disk has.
  await archive.keep(member.endpoint, { history: "first" });
  await overwrite(120);
  assert.equal(await isHeld(), false);

  // Something else fills the disk, under the running member and then under the stopped one.
  for (const isStopped of [false, true]) {
    // The member reads the free space only once a second, and a start forgets the last reading.
    await member.stop();
    member.start();
    await member.ready();
    await archive.keep(member.endpoint, { history: `later-${isStopped}` });
    await overwrite(16);
    assert.equal(await isHeld(), true);
    assert.ok(logBytes() >= 16 * mib);
    if (isStopped) await member.stop();
    // That is less than the held log, and enough for the engine, which rewrites its files at a start.
    const makeRoom = fillDisk(member, 11 * mib);
    if (isStopped) member.start();
    // Free space would not show it: the engine may take several MiB of that.
    await until("the log's space", () => logBytes() < 8 * mib);
    await member.ready();
    assert.equal(await isHeld(), false);
    makeRoom();
  }
});
