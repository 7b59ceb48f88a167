// Abandons a call of every method, and checks that its work ends and its memory is freed.
// Work is counted in turns and in chunks read from the engine. Memory is freed if the call is collected.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { NotYet, until } from "../../../rigs/until.ts";
import { parseInitialCluster } from "../../../src/core/membership/index.ts";
import type { RangeResult } from "../../../src/core/mvcc/index.ts";
import type { LeaseId } from "../../../src/core/types.ts";
import { loadServices, rpcpb } from "../../../src/proto/index.ts";
import { requestTimeoutMs } from "../../../src/server/index.ts";
import { answer } from "../../server/cluster.ts";
import { memberOptions, put, tempDir } from "../../server/rig.ts";
import { Scene, stepKeys } from "./scene.ts";

interface Row {
  /** The request as the gateway takes it. Empty by default. */
  readonly json?: object;
  /** The call takes more than `stepsMax` steps if its caller stays. */
  readonly isLong?: true;
  /** The call waits in a watch, and is abandoned there. */
  readonly watches?: true;
  /** Without a leader, this small request waits for the server's timeout. */
  readonly outlives?: true;
}

const keyCount = 100 * stepKeys;
/** The steps that may follow the caller's leaving. */
const stepsMax = 25;

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const all = { key: base64("k"), range_end: base64("l") };
const one = { key: base64("one") };
/** Lease 1 has all keys. Lease 2 holds the lock and leads the election of this name. */
const contended = { name: base64("taken"), lease: 1 };
const leader = { leader: { ...one, rev: 1, lease: 1 } };
const proposed: Row = { outlives: true };

const rows: Readonly<Record<string, Row>> = {
  "etcdserverpb.KV/Range": { json: all, isLong: true },
  "etcdserverpb.KV/RangeStream": { json: all, isLong: true },
  "etcdserverpb.KV/Txn": { json: { success: [{ request_range: all }] }, isLong: true },
  "etcdserverpb.KV/Put": { json: one },
  "etcdserverpb.KV/DeleteRange": { json: one },
  "etcdserverpb.KV/Compact": { json: { revision: 1, physical: true }, outlives: true },
  "etcdserverpb.Watch/Watch": { json: { create_request: all }, watches: true },
  "etcdserverpb.Lease/LeaseGrant": { json: { TTL: 600 }, outlives: true },
  "etcdserverpb.Lease/LeaseRevoke": proposed,
  "etcdserverpb.Lease/LeaseKeepAlive": { json: { ID: 1 } },
  "etcdserverpb.Lease/LeaseTimeToLive": { json: { ID: 1, keys: true }, isLong: true },
  "etcdserverpb.Lease/LeaseLeases": {},
  "etcdserverpb.Cluster/MemberAdd": {},
  "etcdserverpb.Cluster/MemberRemove": proposed,
  "etcdserverpb.Cluster/MemberUpdate": proposed,
  "etcdserverpb.Cluster/MemberList": { json: { linearizable: true } },
  "etcdserverpb.Cluster/MemberPromote": {},
  "etcdserverpb.Maintenance/Alarm": proposed,
  "etcdserverpb.Maintenance/Status": {},
  "etcdserverpb.Maintenance/Defragment": {},
  "etcdserverpb.Maintenance/Hash": { isLong: true },
  "etcdserverpb.Maintenance/HashKV": { isLong: true },
  "etcdserverpb.Maintenance/Snapshot": { isLong: true },
  "etcdserverpb.Maintenance/MoveLeader": {},
  "etcdserverpb.Maintenance/Downgrade": { json: { version: "3.6" }, outlives: true },
  "quoinpb.Clients/Top": {},
  "quoinpb.Clients/Caps": {},
  "quoinpb.Quotas/Set": {},
  "quoinpb.Quotas/List": {},
  "etcdserverpb.Auth/AuthEnable": proposed,
  "etcdserverpb.Auth/AuthDisable": proposed,
  "etcdserverpb.Auth/AuthStatus": proposed,
  "etcdserverpb.Auth/Authenticate": {},
  "etcdserverpb.Auth/UserAdd": { json: { name: "u", password: "p" }, outlives: true },
  "etcdserverpb.Auth/UserChangePassword": { json: { name: "u", password: "q" }, outlives: true },
  "etcdserverpb.Auth/UserGet": proposed,
  "etcdserverpb.Auth/UserList": proposed,
  "etcdserverpb.Auth/UserDelete": proposed,
  "etcdserverpb.Auth/UserGrantRole": proposed,
  "etcdserverpb.Auth/UserRevokeRole": proposed,
  "etcdserverpb.Auth/RoleAdd": proposed,
  "etcdserverpb.Auth/RoleGet": proposed,
  "etcdserverpb.Auth/RoleList": proposed,
  "etcdserverpb.Auth/RoleDelete": proposed,
  "etcdserverpb.Auth/RoleGrantPermission": proposed,
  "etcdserverpb.Auth/RoleRevokePermission": proposed,
  "quoinpb.Archive/Follow": { json: { period_ms: 10 } },
  "quoinpb.Archive/Keep": { json: { history: "h", release: true } },
  "quoinpb.Archive/Handover": {},
  "v3lockpb.Lock/Lock": { json: contended, watches: true },
  "v3lockpb.Lock/Unlock": { json: one },
  "v3electionpb.Election/Campaign": { json: contended, watches: true },
  "v3electionpb.Election/Proclaim": { json: leader },
  "v3electionpb.Election/Leader": { json: contended },
  "v3electionpb.Election/Observe": { json: contended, watches: true },
  "v3electionpb.Election/Resign": { json: leader },
  "grpc.health.v1.Health/Check": {},
  "grpc.health.v1.Health/List": {},
  "grpc.health.v1.Health/Watch": {},
  "grpc.reflection.v1.ServerReflection/ServerReflectionInfo": {},
  "grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo": {},
};

function post(path: string, json: object): string {
  const body = JSON.stringify(json);
  return `POST /v3/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}
const get = (path: string): string => `GET /v2/keys/${path} HTTP/1.1\r\nHost: a\r\n\r\n`;

const httpRows: Readonly<Record<string, Row & { readonly text: string }>> = {
  "a range as JSON": { text: post("kv/range", all) },
  "a hash as JSON": { text: post("maintenance/hash", {}) },
  "a lock as JSON": { text: post("lock/lock", contended), watches: true },
  "pipelined watches as JSON": {
    text: post("watch", { create_request: all }).repeat(3),
    watches: true,
  },
  "a v2 listing": { text: get("dir") },
  "a v2 listing with a quorum": { text: get("dir?quorum=true") },
  "pipelined v2 watches": { text: get("dir?wait=true").repeat(3), watches: true },
};

const { serviceMethods } = await loadServices();

function encoded(name: string, { json }: Row): Uint8Array {
  const method = serviceMethods.find(({ path }) => path === `/${name}`);
  return json === undefined
    ? Buffer.of()
    : (method ?? assert.fail(name)).toWire(JSON.stringify(json));
}

async function fill({ member }: Scene): Promise<void> {
  await new Promise<void>((resolve) => member.whenReady(resolve));
  const leased = async (key: string, id: bigint): Promise<unknown> => {
    const r = rpcpb.newPutRequest({ key: Buffer.from(key), lease: id as LeaseId });
    return await answer((reply) => member.proposals.put(r, rpcpb.encodePutRequest(r), reply));
  };
  const v2Set = (path: string): Promise<unknown> =>
    new Promise((done) => member.v2.write({ action: "set", path, value: Buffer.of(1) }, done));
  for (const id of [1n, 2n]) {
    await answer((reply) => member.proposals.leaseGrant(id as LeaseId, 600, reply));
  }
  await leased("taken/2", 2n);
  const numbers = Array.from({ length: keyCount }, (_, i) => i);
  await Promise.all(numbers.flatMap((i) => [leased(`k${i}`, 1n), v2Set(`/keys/dir/${i}`)]));
}

const watchers = ({ member }: Scene): number =>
  member.kv.watches.watcherCount + member.v2.stats.watchers;

const steps = ({ meter }: Scene): number => Math.max(meter.longestChain, meter.chunks);

/** Waits until nothing is left of the calls so far. */
async function freed(scene: Scene): Promise<void> {
  const { member, meter } = scene;
  const look = (): true => {
    const left = {
      turns: meter.isIdle ? 0 : 1,
      views: member.measures.openViews,
      watchers: watchers(scene),
      archivers: member.archive.streams,
    };
    if (Object.values(left).some((count) => count > 0)) throw new NotYet(JSON.stringify(left));
    // This count comes last, because it takes a full garbage collection.
    const calls = scene.retained();
    if (calls > 0) throw new NotYet(`${calls} calls are retained`);
    return true;
  };
  await until("the member to let go of the call", look, 10, 200);
}

async function abandon(
  scene: Scene,
  name: string,
  request: Uint8Array | undefined,
  how: "cancel" | "expire",
  watches = false,
): Promise<void> {
  const call = scene.open(`/${name}`, request);
  if (watches) await until("its watch", () => watchers(scene) > 0, 10);
  // By the third turn, a read has its read index and has begun.
  else for (let turn = 0; turn < 3; turn++) await nextTurn();
  call[how]();
  scene.meter.reset();
}

test("with a leader, an abandoned call stops working and is freed", async (t) => {
  await using dir = await tempDir();
  await using scene = await Scene.start(memberOptions(dir.path, { v2: { compacts: false } }));
  const paths = Object.keys(rows).map((name) => `/${name}`);
  assert.deepEqual(paths.sort(), [...scene.methods.keys()].sort(), "every method needs a row");
  await fill(scene);
  const { member, meter } = scene;
  const ended = async (): Promise<void> => {
    await freed(scene);
    assert.ok(steps(scene) <= stepsMax, `${steps(scene)} steps followed`);
    const queue = rpcpb.newRangeRequest({
      key: Buffer.from("taken/"),
      rangeEnd: Buffer.from("taken0"),
    });
    await until(
      "the caller to leave the queue",
      () => (member.kv.range(queue) as RangeResult).count === 1,
      10,
    );
  };
  t.afterEach(() => scene.forget());
  for (const [name, row] of Object.entries(rows)) {
    await t.test(name, async () => {
      const request = encoded(name, row);
      if (row.isLong) {
        meter.reset();
        await new Promise<void>((done) => scene.open(`/${name}`, request, done));
        assert.ok(steps(scene) > stepsMax, "the request is too small to show anything");
      }
      // A stream may also be abandoned before its first request.
      if (scene.methods.get(`/${name}`)?.kind === "stream")
        scene.open(`/${name}`, undefined).cancel();
      for (const how of ["cancel", "expire"] as const) {
        await abandon(scene, name, request, how, row.watches);
        await ended();
      }
    });
  }
  for (const [name, { text, watches }] of Object.entries(httpRows)) {
    await t.test(name, async () => {
      await scene.send(text).then(async (disconnect) => {
        if (watches) await until("its watch", () => watchers(scene) > 0, 10);
        await disconnect();
      });
      meter.reset();
      await ended();
    });
  }
  // A pin that is left would keep this compaction from finishing.
  const revision = await put(member, "last", "");
  member.proposals.compact(revision, false, () => undefined);
  await until("compaction", () => member.state.backend.meta.finishedCompactRevision === revision);
});

test("without a leader, an abandoned call stops waiting and is freed", async () => {
  await using dir = await tempDir();
  const two = parseInitialCluster("m1=http://127.0.0.1:1,m2=http://127.0.0.1:3");
  assert.ok(two.ok);
  const options = memberOptions(dir.path, { initialCluster: two.value });
  await using scene = await Scene.start(options);
  const abandonAll = async (outlives: true | undefined): Promise<void> => {
    for (const [name, row] of Object.entries(rows)) {
      if (row.outlives === outlives) await abandon(scene, name, encoded(name, row), "cancel");
    }
  };
  await abandonAll(undefined);
  await freed(scene);
  await abandonAll(true);
  await until("the timeouts", () => {
    scene.meter.time += requestTimeoutMs(options);
    return scene.retained() === 0;
  });
});
