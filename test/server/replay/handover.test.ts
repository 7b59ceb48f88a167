// What becomes of a handover in a replay, a restore and a recovery.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { quoinpb } from "../../../src/proto/index.ts";
import { forceNew, type Member } from "../../../src/server/index.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { restoreSnapshot } from "../../../src/storage/snapshot/index.ts";
import { answer } from "../cluster.ts";
import { memberOptions, memberPorts, put, startMember, tempDir } from "../rig.ts";
import { booted, identity } from "./new-member.ts";
import { assertAt, load, momentOf } from "./rig.ts";

const { CLOSED, REOPENED } = quoinpb.HandoverPhase;

const set = (member: Member, phase: quoinpb.HandoverPhase, revisionBump = 0) =>
  answer<quoinpb.Handover>((reply) => {
    const request = { set: quoinpb.newHandover({ phase }), after: member.state.handover.index };
    member.handovers.request({ ...request, revisionBump }, reply);
  });

const formatOf = async ({ state }: Member): Promise<number | undefined> =>
  (await Array.fromAsync(state.backend.scan("meta")))
    .flat()
    .find(([key]) => Buffer.from(key).toString() === "quoin_format")?.[1][0];

test("a replay follows a bump, and refuses a revision that it skips", async () => {
  await using dir = await tempDir();
  const options = memberOptions(join(dir.path, "source"), { v2: { compacts: false } });
  let member = await startMember({ ...options, checkpointRows: 1 });
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  const v2Index = (): Promise<number> =>
    new Promise((resolve) => {
      const write = { action: "set", path: "/keys/n", value: Buffer.from("v") } as const;
      member.v2.write(write, ({ index }) => resolve(index));
    });
  const { applied } = await member.archive.keep(quoinpb.newKeepRequest({ history: "h" }));
  const base = await momentOf(member);
  const before = await v2Index();
  await put(member, "k", "1");
  const { revision } = await set(member, CLOSED);
  assert.equal(await formatOf(member), 3);
  await set(member, REOPENED, 10);
  assert.equal(await formatOf(member), 1);
  const bumped = await momentOf(member);
  await put(member, "k", "2");
  const next = await momentOf(member);
  assert.equal(await v2Index(), before + 11);
  for (let i = 0; i < 20; i++) await put(member, "k", "3");
  const last = await momentOf(member);
  const request = quoinpb.newFollowRequest({ after: applied });
  const stream = member.archive.follow(request, new AbortController().signal);
  // Without marks, only the target limits how many entries are applied at once.
  const batch = { ...(await stream.next()).value, marks: [] };
  await stream.return(undefined);

  await using replay = await load(base, { ...memberPorts(), dir: join(dir.path, "replay") });
  await assert.rejects(replay.apply(batch, { revision: revision + 9 }), /never had revision/);
  assert.deepEqual([replay.position.revision, replay.state.handover.phase], [revision, CLOSED]);
  await using again = await load(base, { ...memberPorts(), dir: join(dir.path, "again") });
  await again.apply(batch, { revision: next.revision });
  await assertAt(again, next);
  await replay.apply(batch, { revision: revision + 10 });
  await assertAt(replay, bumped);

  await member.stop();
  member = await startMember({ ...options, checkpointRows: 1 });
  const { backend } = member.state;
  await until("the compaction", () => backend.meta.finishedCompactRevision === revision + 10);
  assert.equal((await member.reads.hashKv(last.revision)).hash, last.hashKv);
});

test("a base and a recovery keep the record, and a promotion and a restore drop it", async () => {
  await using dir = await tempDir();
  const at = (name: string): string => join(dir.path, name);
  const member = await startMember(memberOptions(at("source")));
  await put(member, "k", "v");
  const closed = await set(member, CLOSED);
  const base = await momentOf(member);
  await member.stop();

  await using replay = await load(base, { ...memberPorts(), dir: at("standby") });
  assert.deepEqual(replay.state.handover, closed);
  await replay.finish({ ...identity, dataDir: at("promoted") });
  await writeFile(at("snapshot"), base.snapshot);
  const restored = { dataDir: at("restored"), path: at("snapshot"), initialClusterToken: "t" };
  await restoreSnapshot({ ...memberPorts(), ...identity, ...restored });
  for (const name of ["promoted", "restored"]) {
    const { meta, revision } = await booted(at(name));
    assert.deepEqual([meta.handover, revision], [undefined, closed.revision]);
  }

  const forced = await startMember(memberOptions(at("source"), { forceNewCluster: true }));
  await forced.stop();
  const peerUrls = ["http://127.0.0.1:3"];
  const renamed = { dataDir: at("source"), name: "m2", initialClusterToken: "other" };
  const openEngineReadOnly = (path: string) => openRocksEngine(path, { readOnly: true });
  await forceNew(
    { ...renamed, peerUrls, revisionBump: 5 },
    { ...memberPorts(), openEngineReadOnly },
  );
  const options = { ...renamed, initialAdvertisePeerUrls: peerUrls };
  const recovered = await startMember(memberOptions(at("source"), options));
  await recovered.stop();
  assert.deepEqual([forced.state.handover, recovered.state.handover], [closed, closed]);
});
