// The ID of the data through restores and recoveries, and beside etcd and an older release.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { execute } from "../../../rigs/commands.ts";
import {
  createMembers,
  etcd,
  lacksHistory,
  type Member,
  quoin,
  released,
} from "../../../rigs/members/member.ts";
import { restoreMember, saveSnapshot } from "../../../rigs/members/snapshots.ts";
import { quoinEntry } from "../../../rigs/programs.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { until } from "../../../rigs/until.ts";
import { ArchiveClient, type quoinpb } from "../../../src/client/archive/index.ts";

const skip = lacksHistory() || (etcd() === undefined && "needs Go");
const force = { flags: ["--force-new-cluster"] };

async function setUp(t: TestContext, count: number) {
  const folder = mkdtempSync(join(tmpdir(), "quoin-identity-"));
  const members = await createMembers(quoin, folder, count);
  t.after(async () => {
    await Promise.all(members.map((it) => it[Symbol.asyncDispose]()));
    rmSync(folder, { recursive: true, force: true });
  });
  return { folder, members, member: members[0]! };
}

async function recordOf(member: Member): Promise<quoinpb.Identity> {
  await member.ready();
  using client = member.client();
  const query = { history: "none", release: true };
  const { ancestry } = await new ArchiveClient(client).keep(member.endpoint, query);
  assert.match(ancestry?.identity?.id ?? "", /^[0-9a-f]{16}$/);
  return { ...ancestry!.identity!, index: 0, isForced: false };
}

async function restart(member: Member, how?: Parameters<Member["start"]>[0]): Promise<Member> {
  await member.stop("SIGKILL");
  member.start(how);
  await member.ready();
  return member;
}

function assertChild(
  child: quoinpb.Identity,
  parent: quoinpb.Identity,
  revision: number,
  isLate = false,
): void {
  assert.notEqual(child.id, parent.id);
  assert.deepEqual(
    [child.parents, child.parentRevision, child.isLate],
    [[parent.id, ...parent.parents], revision, isLate],
  );
}

test("each recovery makes the ID a parent", { skip }, async (t) => {
  const { member } = await setUp(t, 1);
  const first = await recordOf(await restart(member));
  assert.deepEqual([first.parents, first.parentRevision, first.isLate], [[], 0, false]);
  using client = member.client();
  await client.kv.put("k", "v");
  assert.deepEqual(await recordOf(await restart(member)), first);

  const forced = await recordOf(await restart(member, force));
  assertChild(forced, first, 2);
  assert.deepEqual(await recordOf(await restart(member, force)), forced, "the flag was left set");
  assert.deepEqual(await recordOf(await restart(member)), forced);
  let parent = await recordOf(await restart(member, force));
  assertChild(parent, forced, 2);

  for (const bump of [0, 100]) {
    await member.stop("SIGKILL");
    const token = `--initial-cluster-token=bump-${bump}`;
    const { code, output } = await execute([
      quoin.command[0],
      ...[quoinEntry, "util", "force-new", `--data-dir=${member.dataDir}`, `--name=${member.name}`],
      ...[`--initial-advertise-peer-urls=${member.peerUrl}`, token],
      ...(bump > 0 ? [`--bump-revision=${bump}`, "--mark-compacted"] : []),
    ]);
    assert.equal(code, 0, output);
    const child = await recordOf(await restart(member, { flags: [token] }));
    assertChild(child, parent, 2);
    parent = child;
  }
});

test("each restore makes the ID a parent", { skip }, async (t) => {
  const { folder, member } = await setUp(t, 1);
  const first = await recordOf(await restart(member));
  using client = member.client();
  await client.kv.put("k", "v");
  const file = join(folder, "snapshot.db");
  await saveSnapshot(member, file);
  for (const [tool, etcdRuns] of [
    ["quoin", false],
    ["etcd", false],
    ["etcd", true],
  ] as const) {
    await member.stop("SIGKILL");
    rmSync(member.dataDir, { recursive: true });
    await restoreMember(member, [member], file, tool, "--bump-revision=100", "--mark-compacted");
    if (etcdRuns) await (await restart(member, { program: etcd()! })).stop();
    await restart(member, { flags: ["--quoin-convert-data-dir"] });
    assertChild(await recordOf(member), first, etcdRuns ? 0 : 2, etcdRuns);
  }
});

test("etcd and a release without IDs apply the entries, and an upgrade agrees on a late ID", {
  skip,
}, async (t) => {
  const { folder, members, member } = await setUp(t, 3);
  const alone = `--initial-cluster=${member.name}=${member.peerUrl}`;
  await restart(member, { flags: [alone] });
  const forced = await recordOf(await restart(member, force));
  using client = member.client();
  const programs = [released(folder, commitOf["0.9"]), etcd()!];
  for (const [i, program] of programs.entries()) {
    const joiner = members[i + 1]!;
    await until("the member to be added", () => client.cluster.memberAdd([joiner.peerUrl]));
    const urls = members.slice(0, i + 2).map((it) => `${it.name}=${it.peerUrl}`);
    const flags = [`--initial-cluster=${urls}`, "--initial-cluster-state=existing"];
    await restart(joiner, { program, flags });
  }
  assert.deepEqual(await recordOf(member), forced);
  await members[1]!.stop();
  const { id } = await recordOf(await restart(members[1]!));
  assert.deepEqual(await recordOf(member), { ...forced, id, isLate: true });
});
