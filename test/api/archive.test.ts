// Calls Follow and Keep on a member in this process, through the real client.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { test } from "node:test";
import { until } from "../../rigs/until.ts";
import {
  ArchiveClient,
  type quoinpb,
  refusalOf,
  type SnapshotPosition,
  snapshotPast,
  snapshotPosition,
  unpackEntries,
} from "../../src/client/archive/index.ts";
import { Client, isEtcdError } from "../../src/client/index.ts";
import { rpcpb } from "../../src/proto/index.ts";
import type { Member, MemberOptions } from "../../src/server/index.ts";
import { restoreSnapshot } from "../../src/storage/snapshot/index.ts";
import { memberOptions, memberPorts, put, silent, startMember, tempDir } from "../server/rig.ts";
import { Served } from "./rig.ts";

/** Raft keeps nothing in memory, so the entries come from the WAL. */
const often: Partial<MemberOptions> = {
  snapshotCount: 5,
  snapshotCatchupEntries: 1,
  recentLogBytes: 1,
};

async function serve(dataDir: string, change: Partial<MemberOptions> = {}) {
  const said: string[] = [];
  const note = (message: string): void => void said.push(message);
  const logger = { ...silent, info: note, warn: note };
  const ports = memberPorts({ logger, walSegmentBytes: 4000 });
  const member = await startMember(memberOptions(dataDir, { ...often, ...change }), ports);
  const served = await Served.of(member);
  const { endpoint } = served;
  const client = new Client({ endpoints: [endpoint] });
  const archive = new ArchiveClient(client);
  return {
    member,
    client,
    endpoint,
    said,
    keep: (request: Partial<quoinpb.KeepRequest>) => archive.keep(endpoint, request),
    follow: (request: Partial<quoinpb.FollowRequest>) =>
      archive.follow(endpoint, { periodMs: 10, ...request }),
    async [Symbol.asyncDispose]() {
      client.close();
      await served[Symbol.asyncDispose]();
      await member.stop();
    },
  };
}

type Stream = AsyncIterable<quoinpb.FollowResponse>;

/** The batches up to the one that shows that all writes before this call were sent. */
async function drain(stream: Stream): Promise<quoinpb.LogBatch[]> {
  const begunMs = Date.now();
  const batches: quoinpb.LogBatch[] = [];
  for await (const { batch } of stream) {
    batches.push(batch!);
    if (batch!.completeMs >= begunMs) break;
  }
  return batches;
}

const requestsOf = (batches: readonly quoinpb.LogBatch[]): rpcpb.InternalRaftRequest[] =>
  batches.flatMap(unpackEntries).map(({ data }) => rpcpb.decodeInternalRaftRequest(data));

const keysOf = (batches: readonly quoinpb.LogBatch[]): string[] =>
  requestsOf(batches).flatMap(({ put }) => (put ? [Buffer.from(put.key).toString()] : []));

const refusal = (stream: Stream): Promise<unknown> => drain(stream).then(() => "served", refusalOf);

async function write(member: Member, count: number, prefix = "k"): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, i) => `${prefix}${i}`);
  for (const key of keys) await put(member, key, "v".repeat(500));
  return keys;
}

async function positionOfSnapshot(client: Client) {
  let position: (SnapshotPosition & { past: string[] }) | undefined;
  const chunks = client.maintenance.snapshot({
    onTrailers: (trailers) => {
      position = { ...snapshotPosition(trailers)!, past: snapshotPast(trailers) };
    },
  });
  await Array.fromAsync(chunks);
  return position;
}

test("a held log outlasts cuts and a restart, and only times from before the restart are unknown", async () => {
  await using dir = await tempDir();
  let after: quoinpb.Position | undefined;
  let keys: string[];
  {
    await using s = await serve(dir.path);
    const kept = await s.keep({ history: "h" });
    assert.equal(kept.wasHeld, false);
    after = kept.applied;
    const begunMs = Date.now();
    keys = await write(s.member, 60);
    await until("a cut", () => s.said.includes("saved snapshot to disk"));
    const batches = await drain(s.follow({ after }));
    assert.deepEqual(keysOf(batches), keys);
    const marks = batches.flatMap((batch) => batch.marks);
    assert.ok(marks.every((m) => begunMs <= m.earliestMs && m.earliestMs <= m.latestMs));
    assert.equal(marks.at(-1)?.revision, s.member.kv.revision);
  }
  await using s = await serve(dir.path);
  keys.push(...(await write(s.member, 60, "later")));
  const batches = await drain(s.follow({ after }));
  assert.deepEqual(keysOf(batches), keys);
  const marks = batches.flatMap((batch) => batch.marks);
  assert.deepEqual([marks[0]?.earliestMs, marks.at(-1)!.earliestMs > 0], [0, true]);
  const { last } = batches.at(-1)!;
  assert.equal((await s.keep({ history: "h", index: last!.index, verify: last })).wasHeld, true);
  await until("the release", async () => (await refusal(s.follow({ after }))) === "LogCut");
  await write(s.member, 30);
  assert.equal(await refusal(s.follow({ after: last })), "served");
});

test("Follow and Keep refuse a position that the member's log does not have", async () => {
  await using dir = await tempDir();
  await using s = await serve(dir.path);
  const at = (await s.keep({ history: "h" })).applied!;
  const other = { ...at, checksum: (at.checksum ^ 1) >>> 0 };
  assert.equal(await refusal(s.follow({ after: other })), "LogDiffers");
  assert.equal(await refusal(s.follow({ after: other, ignoreChecksum: true })), "served");
  assert.equal(await refusal(s.follow({ after: { ...at, term: at.term + 1 } })), "LogDiffers");
  assert.equal(await refusal(s.follow({ after: { ...at, index: at.index + 9 } })), "LogNotApplied");
  const keeping = s.keep({ history: "x", index: at.index, verify: other });
  assert.equal(await keeping.catch(refusalOf), "LogDiffers");
  await assert.rejects(s.keep({ history: "../x" }), (e) => isEtcdError(e, "InvalidHistory"));
  // A member cannot know that a history whose end it has not reached is its own.
  await s.keep({ history: "ahead", index: at.index + 9 });
  await s.keep({ history: "unshown", index: at.index });
  const begunMs = Date.now();
  const { timeMs, ...position } = (await positionOfSnapshot(s.client))!;
  const { index, term, checksum } = (await s.keep({ history: "h" })).applied!;
  assert.deepEqual(position, { index, term, checksum, histories: ["h"], past: [] });
  assert.ok(begunMs <= timeMs! && timeMs! <= Date.now());
  await s.keep({ history: "h", release: true });
  assert.deepEqual((await positionOfSnapshot(s.client))?.histories, []);
});

test("an entry without data is named by the one before it, and a hold that differs is remembered", async () => {
  await using dir = await tempDir();
  let end: quoinpb.Position;
  {
    await using s = await serve(dir.path, { snapshotCount: 1000 });
    await write(s.member, 1);
    end = (await s.keep({ history: "h" })).applied!;
    assert.equal(end.prior, 0);
  }
  {
    await using s = await serve(dir.path, { snapshotCount: 1000 });
    const begunMs = Date.now();
    await write(s.member, 1);
    const batches = await drain(s.follow({ after: end }));
    assert.ok(batches.every((it) => it.wallMs >= begunMs && it.monotonicMs > 0));
    const blanks = batches.flatMap((batch) => batch.blanks);
    const empty = batches.flatMap(unpackEntries).filter(({ data }) => data.length === 0);
    assert.deepEqual(
      blanks.map(({ index }) => index),
      empty.map(({ index }) => index),
    );
    // The new leader's entry, and the member's attributes.
    const [noOp, attributes] = blanks as [quoinpb.Position, quoinpb.Position];
    assert.deepEqual([noOp.checksum, noOp.prior], [1, end.checksum]);
    assert.deepEqual([attributes.checksum > 1, attributes.prior], [true, 0]);

    const other = { ...noOp, prior: (noOp.prior ^ 1) >>> 0 };
    assert.equal(await refusal(s.follow({ after: other })), "LogDiffers");
    assert.equal(await refusal(s.follow({ after: other, ignoreChecksum: true })), "served");
    assert.equal(await refusal(s.follow({ after: { ...noOp, prior: 0 } })), "served");
    const kept = await s.keep({ history: "h", index: noOp.index, verify: noOp });
    assert.deepEqual(
      [kept.ancestry?.held, kept.ancestry?.past, kept.timedAfter],
      [["h"], [], end.index],
    );
    assert.ok(kept.wallMs >= begunMs);
    await assert.rejects(s.keep({ history: "h", index: noOp.index, verify: other }));
  }
  await using s = await serve(dir.path);
  const { ancestry } = await s.keep({ history: "new" });
  assert.deepEqual([ancestry?.held, ancestry?.past], [["new"], ["h"]]);
});

test("a restore leaves no hold, and its log can be followed from the very start", async () => {
  await using dir = await tempDir();
  const snapshotPath = `${dir.path}/backup.db`;
  const dataDir = `${dir.path}/restored`;
  await using old = await serve(`${dir.path}/old`);
  const end = (await old.keep({ history: "h" })).applied;
  const chunks = await Array.fromAsync(old.client.maintenance.snapshot());
  await writeFile(snapshotPath, Buffer.concat(chunks.map(({ blob }) => blob)));
  const { name, initialClusterToken, initialAdvertisePeerUrls: peerUrls } = old.member.options;
  const initialCluster = `${name}=${peerUrls[0]}`;
  const identity = { name, initialCluster, initialClusterToken, peerUrls };
  const past = ["h", "older"];
  await restoreSnapshot({ ...memberPorts(), ...identity, path: snapshotPath, dataDir, past });

  await using s = await serve(dataDir, { snapshotCount: 1000 });
  const probe = () => s.keep({ history: "h", release: true });
  const { wasHeld, ancestry } = await probe();
  assert.deepEqual([wasHeld, ancestry?.held, ancestry?.past], [false, [], past]);
  const keys = await write(s.member, 3);
  assert.equal((await probe()).timedAfter, s.member.appliedIndex, "a probe starts no marks");
  assert.deepEqual((await positionOfSnapshot(s.client))?.past, past);
  const start = { index: 1, term: 1, checksum: 0, prior: 0 };
  assert.deepEqual(keysOf(await drain(s.follow({ after: start }))), keys);
  assert.equal(await refusal(s.follow({ after: end })), "LogDiffers");
});

test("a log above its limit is released with a warning, also if the hold is renewed", async () => {
  await using dir = await tempDir();
  await using s = await serve(dir.path, { keptLogBytes: 1 });
  const after = (await s.keep({ history: "h" })).applied!;
  await until("the release", async () => {
    // Grants and revocations fill the log, while the state and with it the limit stay small.
    await s.client.lease.revoke((await s.client.lease.grant(60)).id);
    await s.keep({ history: "h", index: after.index });
    return (await refusal(s.follow({ after }))) === "LogCut";
  });
  assert.ok(s.said.some((line) => line.startsWith("too much of the log is kept for an archiver")));
  assert.ok(s.member.archive.holds.givenUp > 0);
});

test("only root follows, and gets neither tokens nor passwords", async () => {
  await using dir = await tempDir();
  await using s = await serve(dir.path);
  const { endpoint } = s;
  const after = (await s.keep({ history: "h" })).applied;
  const anonymous = s.follow({ after });
  await anonymous.next();
  for (const name of ["root", "user"]) await s.client.auth.userAdd(name, "secret");
  await s.client.auth.userGrantRole("root", "root");
  // As an old etcd member logs it.
  const old = { name: "user", password: "plain secret", hashedPassword: btoa("hash") };
  await new Promise((done) => s.member.proposals.auth({ authUserChangePassword: old }, done));
  await s.client.auth.userChangePassword("user", "secret");
  await s.client.auth.enable();
  await assert.rejects(Array.fromAsync(anonymous), (e) => isEtcdError(e, "UserEmpty"));

  using user = new Client({ endpoints: [endpoint], user: { name: "user", password: "secret" } });
  const isDenied = (error: unknown): boolean => isEtcdError(error, "PermissionDenied");
  await assert.rejects(new ArchiveClient(user).keep(endpoint, { history: "h" }), isDenied);
  await assert.rejects(drain(new ArchiveClient(user).follow(endpoint, { after })), isDenied);

  using root = new Client({ endpoints: [endpoint], user: { name: "root", password: "secret" } });
  const batches = await drain(new ArchiveClient(root).follow(endpoint, { after, periodMs: 10 }));
  assert.ok(batches.every(({ entries }) => !Buffer.from(entries).includes("secret")));
  const requests = requestsOf(batches);
  assert.equal(requests.length, s.member.appliedIndex - after!.index);
  assert.ok(requests.every(({ authenticate }) => authenticate === undefined));
  const changes = requests.flatMap((r) => r.authUserChangePassword ?? []);
  assert.deepEqual(changes[0], { ...old, password: "" });
});

test("an idle member that stops sends a last complete batch, and waits only briefly for a stalled reader", async () => {
  await using dir = await tempDir();
  await using s = await serve(dir.path);
  const { applied: after } = await s.keep({ history: "h" });
  const stream = s.follow({ after, periodMs: 10_000 });
  const request = { after, periodMs: 0, ignoreChecksum: false, format: 0 };
  const stalled = s.member.archive.follow(request, new AbortController().signal);
  await Promise.all([stream.next(), stalled.next()]);
  const stoppedMs = Date.now();
  await s.member.stop();
  const { batch } = (await stream.next()).value as quoinpb.FollowResponse;
  assert.ok(batch!.completeMs >= stoppedMs);
  await assert.rejects(stream.next(), (e) => isEtcdError(e, "Stopped"));
  await assert.rejects(stalled.next(), { code: "Stopped" });
});

test("a reader that stalls delays no write, and the number of streams is limited", async () => {
  await using dir = await tempDir();
  await using s = await serve(dir.path);
  const after = (await s.keep({ history: "h" })).applied;
  const streams = Array.from({ length: 8 }, () => s.follow({ after }));
  await Promise.all(streams.map((stream) => stream.next()));
  const isTooMany = (error: unknown): boolean => isEtcdError(error, "RequestTooManyRequests");
  await assert.rejects(drain(s.follow({ after })), isTooMany);
  const keys = Array.from({ length: 12 }, (_, i) => `large${i}`);
  for (const key of keys) await put(s.member, key, "v".repeat(500_000));
  await Promise.all(streams.slice(1).map((stream) => stream.return(undefined)));
  assert.deepEqual(keysOf(await drain(streams[0]!)), keys);
  await until("the streams to end", () => s.member.archive.streams === 0);
});
