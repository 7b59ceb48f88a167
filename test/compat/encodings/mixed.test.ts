// Whatever encoding a client uses, Quoin and etcd apply the same request. FUZZ_SEED draws other
// requests, and FUZZ_COUNT more.

import assert from "node:assert/strict";
import { type ClientHttp2Session, connect } from "node:http2";
import { type TestContext, test } from "node:test";
import { type Member, quoin } from "../../../rigs/members/member.ts";
import type { Client } from "../../../src/client/index.ts";
import { MixedCluster, needsGo as skip } from "../../process/older-etcd/rig.ts";
import { call } from "../edges/pair.ts";
import { bytesField, tag } from "../edges/raw.ts";
import { Requests, role } from "./draw.ts";
import { malformedPuts } from "./malformed.ts";

const seed = Number(process.env["FUZZ_SEED"] ?? 1);
const count = Number(process.env["FUZZ_COUNT"] ?? 300);

/** The members keep their whole log, and a busy machine causes no election. */
const flags = ["--snapshot-count=10000000", "--election-timeout=5000"];

for (const [version, tool] of Object.entries({ "3.5": "etcd35", "3.6": "etcd36", "3.7": "etcd" })) {
  test(`Quoin and etcd ${version} apply drawn encodings alike (seed ${seed})`, {
    skip,
  }, async (t) => {
    const cluster = new MixedCluster(t, tool);
    const [theirs] = (await cluster.form(1, flags)) as [Member];
    const ours = await cluster.add(quoin, true, flags);
    await cluster.promote(ours, theirs);
    using ourClient = ours.client();
    using theirClient = theirs.client();
    await theirClient.auth.roleAdd(role);
    const toQuoin = sessionWith(t, ours);
    const toEtcd = sessionWith(t, theirs);

    const requests = new Requests(seed);
    let accepted = 0;
    for (let i = 0; i < count; i++) {
      if (i === Math.floor(count / 2)) await cluster.lead(ours);
      const { method, bytes } = requests.next();
      // etcd logs a request's unknown fields, so its entries are unusual too.
      const { code } = await call(i % 4 === 0 ? toEtcd : toQuoin, `/etcdserverpb.${method}`, bytes);
      if (code === 0) accepted++;
      const [actual, expected] = await Promise.all([ourClient, theirClient].map(stateOf));
      assert.deepEqual(
        actual,
        expected,
        `differ after request ${i}: ${method} ${bytes.toString("hex")}`,
      );
    }
    t.diagnostic(`${accepted} of ${count} requests were accepted`);
    assert.ok(accepted > count / 2);
    assert.equal((await call(toEtcd, "/etcdserverpb.KV/Put", putWithGroups(9000))).code, 0);
    for (const put of malformedPuts) {
      const { code } = await call(toEtcd, "/etcdserverpb.KV/Put", put);
      assert.equal(code === 0, version !== "3.7" || put === malformedPuts.at(-1));
      assert.deepEqual(await stateOf(ourClient), await stateOf(theirClient));
    }
    await cluster.assertAgreement();

    const replaying = await cluster.add(cluster.etcd);
    await cluster.promote(replaying, ours);
    await cluster.assertAgreement();
    assert.deepEqual(await cluster.at(replaying, stateOf), await stateOf(ourClient));
  });
}

function sessionWith(t: TestContext, member: Member): ClientHttp2Session {
  const session = connect(member.endpoint);
  // A call reports its own failure.
  session.on("error", () => undefined);
  t.after(() => session.destroy());
  return session;
}

/** The first read is linearizable, so the member has then applied the last request. */
async function stateOf(client: Client) {
  const { header, kvs } = await client.kv.get("", { fromKey: true });
  const { leases } = await client.lease.leases();
  const { perm } = await client.auth.roleGet(role);
  return {
    revision: header?.revision,
    kvs,
    leases: new Set(leases.map(({ id }) => id)),
    permissions: perm,
  };
}

/** A put with an unknown field of nested groups. */
function putWithGroups(depth: number): Buffer {
  const starts = Buffer.alloc(depth, tag(15, 3));
  const ends = Buffer.alloc(depth, tag(15, 4));
  return Buffer.concat([bytesField(1, Buffer.from("groups")), starts, ends]);
}
