// What the operator and a backup can get from a member that has restarted without a quorum.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { authority, clientTls, leaf, writeMemberTls } from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import { createClock } from "../../../src/io/index.ts";
import { ClientAdmin } from "../../../src/operator/etcd/index.ts";
import { tempDir } from "../../server/rig.ts";

test("a member without a quorum serves root's certificate Status, HashKV and Snapshot, but no keys", async () => {
  await using dir = await tempDir();
  const ca = authority("clients");
  const server = leaf(ca, { commonName: "member", hosts: ["localhost", "127.0.0.1"] });
  const { flags } = writeMemberTls(dir.path, ca, server);
  const dialAs = (commonName: string) => {
    const { cert, key } = leaf(ca, { commonName, hosts: [], usages: ["client"] });
    return { ca: ca.cert, cert, key, serverName: "localhost" };
  };
  const root = dialAs("root");
  const tls = clientTls(ca, root);
  const ports = await freePorts(4);
  const initialCluster = [0, 1].map((i) => `m${i}=https://127.0.0.1:${ports[2 + i]}`).join();
  const create = (i: number): Member =>
    new Member({
      program: quoin,
      name: `m${i}`,
      folder: dir.path,
      flags,
      initialCluster,
      tls,
      clientPort: ports[i] as number,
      peerPort: ports[2 + i] as number,
    });
  await using member = create(0);
  await using other = create(1);
  for (const m of [member, other]) m.start();
  await member.ready();
  {
    using client = member.client();
    await client.auth.userAdd("root", "secret");
    await client.auth.userGrantRole("root", "root");
    await client.auth.enable();
    await client.kv.put("k", "v");
  }
  await other.stop("SIGKILL");
  await member.stop();
  member.start();

  using stack = new DisposableStack();
  const admin = stack.adopt(new ClientAdmin(createClock()), (a) => a.close());
  const { endpoint } = member;
  const signal = AbortSignal.timeout(120_000);
  admin.secure(endpoint, root);
  const status = await until(
    "Status",
    () => admin.status(endpoint, signal).catch(() => undefined),
    60,
  );
  assert.deepEqual([status.leader, status.log?.revision], [undefined, 2]);
  assert.notEqual(await admin.hashKV(endpoint, 2, signal), 0);
  using client = member.client();
  let bytes = 0;
  for await (const { blob } of client.maintenance.snapshot({ signal })) bytes += blob.length;
  assert.ok(bytes > 0);
  await assert.rejects(client.kv.get("k", { serializable: true, timeoutMs: 500 }), /deadline/i);
  admin.secure(endpoint, dialAs("stranger"));
  await assert.rejects(
    admin.hashKV(endpoint, 2, signal),
    /etcdserver: (user name not found|permission denied)/,
  );
});
