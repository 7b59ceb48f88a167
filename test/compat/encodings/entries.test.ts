// Whatever an etcd member commits, a Quoin member applies with the same effect. FUZZ_SEED draws
// other requests, and FUZZ_COUNT more.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { type ClientHttp2Session, connect } from "node:http2";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { Hopeless, until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import { bytesOfText } from "../../../src/lib/bytes/byte-text.ts";
import { toLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { leasepb, Reader, rpcpb } from "../../../src/proto/index.ts";
import { authOf, MixedCluster, rootUser, needsGo as skip } from "../../process/older-etcd/rig.ts";
import { call, type Outcome } from "../edges/pair.ts";
import { bytesField } from "../edges/raw.ts";
import { type Drawn, Entries, password } from "./draw-entries.ts";

const seed = Number(process.env["FUZZ_SEED"] ?? 1);
const count = Number(process.env["FUZZ_COUNT"] ?? 300);
const drawsPerComparison = 10;

/** etcd keeps its whole log, and a busy machine causes no election. */
const flags = ["--snapshot-count=10000000", "--election-timeout=5000"];

for (const [version, tool] of Object.entries({ "3.5": "etcd35", "3.6": "etcd36", "3.7": "etcd" })) {
  test(`Quoin applies the drawn entries of etcd ${version} (seed ${seed})`, { skip }, async (t) => {
    const { cluster, pair, session } = await formPair(t, tool);
    await cluster.enableAuth();
    const peerUrls = await oddPeerUrls(cluster.folder);
    const entries = new Entries(seed);
    const accepted = new Set<string>();
    for (const drawn of entries.first()) await callAs(session, drawn);
    let revision = 1;
    for (let i = 0; i < count; i += drawsPerComparison) {
      const sent: string[] = [];
      const send = async (drawn: Drawn): Promise<Outcome> => {
        const outcome = await callAs(session, drawn);
        if (outcome.code === 0) accepted.add(drawn.method);
        sent.push(`${drawn.method} (${outcome.code}) ${drawn.bytes.toString("hex", 0, 100)}`);
        return outcome;
      };
      for (let n = 0; n < drawsPerComparison; n++) {
        for (const drawn of entries.next({ version, revision })) await send(drawn);
      }
      // The learner never starts, and must leave before root can ask Quoin for a name that is not UTF-8.
      const [added] = (await send(entries.addLearner(peerUrls))).messages;
      if (added !== undefined) {
        const { id } = rpcpb.readMemberAddResponse(new Reader(added, "stored")).member!;
        await send(entries.changeMember(id, peerUrls));
        await same(membersOf, pair, sent.join("\n"));
        await send(entries.removeMember(id));
      }
      // HashKV is comparable only above the last compaction.
      await cluster.at(pair.theirs, (c) => c.kv.put("compared", ""));
      ({ revision } = await same(stateOf, pair, sent.join("\n")));
    }
    t.diagnostic(`accepted: ${[...accepted].sort()}`);
    assert.ok(accepted.size >= 20);

    await pair.ours.stop("SIGKILL");
    pair.ours.start();
    await same(stateOf, pair, "a restart");
  });

  test(`Quoin applies a txn of etcd ${version} that it would not take`, { skip }, async (t) => {
    const { cluster, pair, session } = await formPair(t, tool, ["--max-txn-ops=100000"]);
    // etcd's time grows with the square of the depth, so test/proto/deep-txn.test.ts goes deeper.
    const { code, text } = await call(session, "/etcdserverpb.KV/Txn", deepTxn(1001));
    assert.equal(code, 0, text);
    await cluster.assertAgreement();
    assert.equal((await cluster.at(pair.ours, (c) => c.kv.get("deep/1001"))).count, 1);
    await same(stateOf, pair, "the txn");
  });

  // etcd 3.5 logs a downgrade, but never answers the call.
  if (version === "3.5") continue;
  test(`Quoin applies the downgrades of etcd ${version} (seed ${seed})`, { skip }, async (t) => {
    const { cluster, pair, session } = await formPair(t, tool);
    await cluster.enableAuth();
    const codes: number[] = [];
    for (const drawn of new Entries(seed).downgrades(version)) {
      codes.push((await callAs(session, drawn)).code);
    }
    // etcd answers OK to every cancellation, so only the first request shows that a downgrade began.
    assert.equal(codes[0], 0, `etcd answered ${codes}`);
    await cluster.at(pair.theirs, (c) => c.kv.put("compared", ""));
    await same(stateOf, pair, "the downgrades");
  });
}

test("etcd's checkpoint of a lease is applied", { skip }, async (t) => {
  const cluster = new MixedCluster(t, "etcd36");
  const gates = "--feature-gates=LeaseCheckpoint=true,LeaseCheckpointPersist=true";
  const [theirs] = (await cluster.form(1, [gates, "--snapshot-catchup-entries=10"])) as [Member];
  const { id } = await cluster.at(theirs, (c) => c.lease.grant(9_000_000_000));
  await theirs.stop();
  // etcd logs a checkpoint after five minutes, or at the renewal of a lease that has one.
  const database = join(theirs.dataDir, "member", "snap", "db");
  const row = (ttl: number, remainingTtl: number): string =>
    toLatin1(leasepb.encodeLease({ id, ttl, remainingTtl }));
  const granted = row(9_000_000_000, 0);
  const checkpointed = row(9000, 600);
  assert.equal(checkpointed.length, granted.length);
  const rows = readFileSync(database, "latin1").split(granted);
  writeFileSync(database, rows.join(checkpointed), "latin1");
  theirs.start();
  await cluster.dropLog();
  const ours = await cluster.add(quoin, true, [gates]);
  await cluster.promote(ours, theirs);
  // A new leader starts the lease's timer from the last checkpoint.
  const leadUntilTtlIs = async (seconds: number): Promise<void> => {
    await cluster.lead(ours);
    await cluster.retry(`a TTL of about ${seconds}`, ours, async ({ lease }) => {
      return Math.abs((await lease.timeToLive(id)).ttl - seconds) < 300;
    });
  };
  await leadUntilTtlIs(600);
  await cluster.lead(theirs);
  await cluster.retry("a renewal", theirs, (c) => c.lease.keepAliveOnce(id));
  await leadUntilTtlIs(9000);
});

async function formPair(t: TestContext, tool: string, etcdFlags: readonly string[] = []) {
  const cluster = new MixedCluster(t, tool);
  const [theirs] = (await cluster.form(1, [...flags, ...etcdFlags])) as [Member];
  const ours = await cluster.add(quoin, true, ["--election-timeout=5000"]);
  await cluster.promote(ours, theirs);
  const session = connect(theirs.endpoint);
  // A call reports its own failure.
  session.on("error", () => undefined);
  t.after(() => session.destroy());
  return { cluster, pair: { theirs, ours }, session };
}

/** Go parses all of these. etcd does not check an update, and panics at any other. */
async function oddPeerUrls(folder: string): Promise<string[]> {
  const [port] = await freePorts(1);
  const host = `127.0.0.1:${port}`;
  return [
    `http://${host}`,
    ` HTTP://${host} `,
    `https://u:%ff@${host}?<&>\u2028#\udcfc`,
    `http://${host}?\udcfc"\\`,
    `unix://${folder}/\udcfc`,
    `unix://${folder}/%00`,
    `unixs://${folder}/${"long".repeat(100)}`,
  ];
}

async function callAs(
  session: ClientHttp2Session,
  { method, bytes, user }: Drawn,
): Promise<Outcome> {
  const login = [bytesField(1, bytesOfText(user)), bytesField(2, Buffer.from(password))];
  const { messages } = await call(session, "/etcdserverpb.Auth/Authenticate", Buffer.concat(login));
  const headers = messages[0] && { token: rpcpb.decodeAuthenticateResponse(messages[0]).token };
  return call(session, `/etcdserverpb.${method}`, bytes, { headers: { ...headers } });
}

/** It tries again, because a lease may expire between the two members' answers. */
function same<T>(
  read: (client: Client, member: Member) => Promise<T>,
  pair: Readonly<Record<"theirs" | "ours", Member>>,
  after: string,
): Promise<T> {
  const readAt = async (m: Member): Promise<T> => {
    if (!m.running) throw new Hopeless(`${m.name} has ended after ${after}\n${m.logTail(5)}`);
    using client = new Client({ endpoints: [m.endpoint], user: rootUser });
    return await read(client, m);
  };
  return until(`the same state after ${after}`, async () => {
    const [expected, actual] = await Promise.all([readAt(pair.theirs), readAt(pair.ours)]);
    assert.deepEqual(actual, expected);
    return expected;
  });
}

const membersOf = async ({ cluster }: Client) => (await cluster.memberList()).members;

async function stateOf(client: Client, { endpoint, peerUrl }: Member) {
  // This read is linearizable, so the member has then applied the last request.
  const { revision } = (await client.kv.get("x")).header!;
  const { hash, compactRevision } = await client.maintenance.hashKv(endpoint, revision);
  const { leases } = await client.lease.leases();
  return {
    revision,
    compactRevision,
    hash,
    leases: new Set(leases.map(({ id }) => id)),
    auth: await authOf(client),
    alarms: (await client.maintenance.alarm(rpcpb.newAlarmRequest())).alarms,
    members: await membersOf(client),
    downgrade: await (await fetch(`${peerUrl}/downgrade/enabled`)).text(),
  };
}

/** Every other level takes its failure branch. The innermost one puts a key. */
function deepTxn(depth: number): Buffer {
  const put = bytesField(2, bytesField(1, Buffer.from(`deep/${depth}`)));
  const failing = bytesField(1, rpcpb.encodeCompare(rpcpb.newCompare({ key: put, result: 1 })));
  let txn = bytesField(2, put);
  for (let level = 0; level < depth; level++) {
    const op = bytesField(4, txn);
    txn = level % 2 === 0 ? Buffer.concat([failing, bytesField(3, op)]) : bytesField(2, op);
  }
  return txn;
}
