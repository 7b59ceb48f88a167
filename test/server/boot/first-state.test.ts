import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { makeBolt } from "../../../rigs/storage/made-snapshot.ts";
import { encodeKeyValue } from "../../../src/core/mvcc/index.ts";
import type { LeaseId } from "../../../src/core/types.ts";
import type { Row } from "../../../src/ports/index.ts";
import { authpb, leasepb, quotapb } from "../../../src/proto/index.ts";
import { boot } from "../../../src/server/index.ts";
import { encodeRevisionKey } from "../../../src/storage/backend/index.ts";
import { restoreSnapshot } from "../../../src/storage/snapshot/index.ts";
import { memberOptions, memberPorts, tempDir } from "../rig.ts";

const folder = await tempDir();
after(() => folder[Symbol.asyncDispose]());
let count = 0;
const newPath = (): string => join(folder.path, String(count++));

const bytes = (text: string): Buffer => Buffer.from(text, "latin1");
const at = (revision: number): Uint8Array => encodeRevisionKey(revision, 0, false);
const put = (revision: number, value: string): Row => [
  at(revision),
  encodeKeyValue(bytes("k"), 2, revision, revision - 1, bytes(value), 0n as LeaseId),
];
const user = (password: string, ...roles: string[]): Row => [
  bytes("u"),
  authpb.encodeUser(authpb.newUser({ name: bytes("u"), password: bytes(password), roles })),
];
const lease = (ttl: number, remainingTtl = 0): Row => [
  bytes("1"),
  leasepb.encodeLease({ id: 1n as LeaseId, ttl, remainingTtl }),
];
const rules = [quotapb.newRule({ prefix: bytes("/t/"), keys: 1 })];
const quotas = (stamp: number): Row => [
  bytes("quoin_quotas"),
  Buffer.concat([Buffer.alloc(16, stamp), quotapb.encodeStored({ rules, reserveStarts: [] })]),
];
const compaction: Row = [bytes("scheduledCompactRev"), at(3)];

type Buckets = Record<string, Row[]>;
const base: Buckets = {
  alarm: [[bytes("\x08\x01\x10\x01"), bytes("")]],
  auth: [],
  authRoles: [],
  authUsers: [user("secret")],
  cluster: [[bytes("clusterVersion"), bytes("3.7.0")]],
  key: [put(2, "old"), put(3, "new")],
  lease: [lease(60)],
  meta: [quotas(0), compaction],
};

async function firstStateIn(dataDir: string): Promise<string | undefined> {
  const { wal, state } = await boot(memberOptions(dataDir), memberPorts());
  await wal.close();
  await state.backend.close();
  return state.backend.meta.firstState;
}

async function restored(buckets: Buckets, warn = (_: string): void => undefined) {
  const path = newPath();
  const dataDir = newPath();
  const ports = memberPorts();
  writeFileSync(path, await makeBolt(Object.entries(buckets)));
  await restoreSnapshot({
    ...ports,
    logger: { ...ports.logger, warn },
    path,
    dataDir,
    skipHashCheck: true,
    keepsAlarms: true,
    name: "m1",
    initialClusterToken: "test",
    initialCluster: "m1=http://127.0.0.1:1,m2=http://127.0.0.1:2",
    peerUrls: ["http://127.0.0.1:1"],
  });
  return await firstStateIn(dataDir);
}

/** Members of later versions compare their checksums with stored ones, so these must never change. */
const ofBase =
  "keys=795a5534&compaction=4&leases=5907cdbf&auth=409117d4&alarms=d6ccc8dd&quotas=6b090d1&version=224aad94";

for (const [what, parts, change] of [
  ["nothing", [], {}],
  ["a value", ["keys"], { key: [put(2, "old"), put(3, "NEW")] }],
  ["the progress of a compaction", [], { key: [put(3, "new")] }],
  ["the compact revision", ["compaction"], { meta: [quotas(0), [compaction[0], at(2)]] }],
  ["a TTL", ["leases"], { lease: [lease(61)] }],
  ["a lease's checkpoint", [], { lease: [lease(60, 30)] }],
  ["a user's role", ["auth"], { authUsers: [user("secret", "root")] }],
  ["a password's salt", [], { authUsers: [user("salted")] }],
  ["a role", ["auth"], { authRoles: [[bytes("r"), bytes("\x0a\x01r")]] }],
  ["authentication", ["auth"], { auth: [[bytes("authEnabled"), bytes("\x01")]] }],
  ["the users' revision", ["auth"], { auth: [[bytes("authRevision"), at(9).subarray(0, 8)]] }],
  ["an alarm", ["alarms"], { alarm: [] }],
  ["a quota", ["quotas"], { meta: [compaction] }],
  ["the cluster's version", ["version"], { cluster: [] }],
] as [string, string[], Buckets][]) {
  test(`a change of ${what} shows in the parts [${parts}] of the first state`, async () => {
    const found = new URLSearchParams(await restored({ ...base, ...change }));
    const changed = [...new URLSearchParams(ofBase)].filter(
      ([name, sum]) => found.get(name) !== sum,
    );
    assert.deepEqual(
      changed.map(([name]) => name),
      parts,
      String(found),
    );
  });
}

test("a new member has the first state of an empty snapshot", async () => {
  const ofNew = await firstStateIn(newPath());
  assert.match(ofNew!, /keys=0/);
  assert.equal(await restored({ key: [], meta: [] }), ofNew);
});

test("a restore warns of quotas that it drops, because etcd has run without them", async () => {
  const warnings: string[] = [];
  const warn = (text: string): void => void warnings.push(text);
  await restored(base, warn);
  assert.equal(warnings.length, 0);
  assert.match((await restored({ ...base, meta: [quotas(1)] }, warn))!, /quotas=0&/);
  assert.match(warnings.join(), /quoin quota set/);
});
