// Logins, leases, hash checks and backups while etcd 3.5 or 3.6 and Quoin share a cluster.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { ArchiveClient, unpackEntries } from "../../../src/client/archive/index.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import { contents, filesBelow, runJob } from "../backup/backup-rig.ts";
import { MixedCluster, releases, rootUser, needsGo as skip } from "./rig.ts";

for (const [tool, version] of releases.slice(0, -1)) {
  test(`${tool}: JWTs beside simple tokens, and leases under either leader`, {
    skip,
  }, async (t) => {
    const cluster = new MixedCluster(t, tool);
    const key = join(cluster.folder, "jwt.pem");
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    writeFileSync(key, privateKey.export({ type: "pkcs1", format: "pem" }));
    const jwt = `--auth-token=jwt,priv-key=${key},sign-method=RS256,ttl=10m`;
    const [old] = (await cluster.form(1, [jwt])) as [Member];
    await cluster.enableAuth();
    const signing = await cluster.add(quoin, true, [jwt]);
    await cluster.promote(signing, old);
    const simple = await cluster.add(quoin);
    await cluster.promote(simple, old);
    assert.equal(await putWithTokenOf(old, signing), 200);
    assert.equal(await putWithTokenOf(signing, old), 200);
    assert.equal(await putWithTokenOf(old, simple), 401);

    await outliveUnrenewedLease(cluster, simple);
    await cluster.lead(simple);
    await outliveUnrenewedLease(cluster, old);
    await cluster.assertAgreement();
  });

  test(`${tool}: backups of either side restore, and the log can be archived`, {
    skip,
  }, async (t) => {
    const cluster = new MixedCluster(t, tool);
    const [old] = (await cluster.form(1)) as [Member];
    const q = await cluster.add(quoin);
    await cluster.promote(q, old);
    await cluster.at(q, async (client) => {
      const archive = new ArchiveClient(client);
      const after = (await archive.keep(q.endpoint, { history: "h" })).applied!;
      await old.stop("SIGKILL");
      old.start();
      await cluster.retry("a write", old, (c) => c.kv.put("after", "the restart"));
      for await (const { batch } of archive.follow(q.endpoint, { after, periodMs: 10 })) {
        const sent = unpackEntries(batch!).find(({ data }) => data.length > 0);
        if (sent === undefined) continue;
        assert.ok(rpcpb.decodeInternalRaftRequest(sent.data).put, "only the put is replayed");
        break;
      }
    });
    await cluster.dropLog();
    assert.equal(await cluster.version(), version);
    for (const source of [old, q])
      await backUpAndRestore(source, join(cluster.folder, source.name));
  });
}

for (const [check, line] of [
  ["corrupt-check", "finished peer corruption check"],
  ["compact-hash-check", "starting compact hash check"],
] as const) {
  test(`the ${check} of either leader raises no alarm with etcd 3.5`, { skip }, async (t) => {
    const cluster = new MixedCluster(t, "etcd35-early");
    const time = `${check}-time=200ms`;
    const theirs = [time, "compact-hash-check-enabled"].map((flag) => `--experimental-${flag}`);
    const [old] = (await cluster.form(1, theirs)) as [Member];
    // At a revision without keys, etcd 3.5.5 answers the periodic check with hashes that differ
    // from each other.
    if (check === "corrupt-check") await cluster.at(old, ({ kv }) => kv.put("lasting", ""));
    const q = await cluster.add(quoin, true, [
      `--${time}`,
      "--feature-gates=CompactHashCheck=true",
    ]);
    await cluster.promote(q, old);
    for (const leader of [old, q]) {
      await cluster.lead(leader);
      // The two sides would hash the second compaction differently if it leaves no key.
      await cluster.at(leader, async ({ kv }) => {
        await kv.compact((await kv.put("k", "v")).header!.revision, { physical: true });
        const { header } = await kv.delete("k");
        await kv.put("k", "again");
        await kv.compact(header!.revision, { physical: true });
      });
      const before = leader.log().split(line).length;
      await until(line, () => leader.log().split(line).length > before + 3);
      const { errors } = await cluster.at(q, (c) => c.maintenance.status(q.endpoint));
      assert.deepEqual(errors, []);
    }
  });
}

/** Returns the HTTP status. */
async function putWithTokenOf(issuer: Member, asked: Member): Promise<number> {
  const post = (url: string, body: unknown, headers = {}) =>
    fetch(url, { method: "POST", body: JSON.stringify(body), headers });
  const login = await post(`${issuer.endpoint}/v3/auth/authenticate`, rootUser);
  const { token } = (await login.json()) as { token: string };
  const put = await post(`${asked.endpoint}/v3/kv/put`, { key: "aw==" }, { authorization: token });
  return put.status;
}

/** Renews a lease through a follower until a longer one has expired. */
async function outliveUnrenewedLease(cluster: MixedCluster, follower: Member): Promise<void> {
  await cluster.revision(follower);
  await cluster.at(follower, async ({ kv, lease }) => {
    const { id } = await lease.grant(5);
    await kv.put("unrenewed", "x", { lease: (await lease.grant(7)).id });
    await until("the other lease to expire", async () => {
      await lease.keepAliveOnce(id);
      return (await kv.get("unrenewed")).count === 0;
    });
    assert.ok((await lease.timeToLive(id)).ttl > 0);
  });
}

async function backUpAndRestore(source: Member, folder: string): Promise<void> {
  const directory = join(folder, "backups");
  const saved = await runJob(
    ...["save", "--cluster=ns/c", "--lineage=l", "--backup=ns/b", `--directory=${directory}`],
    ...[`--scratch-dir=${folder}/scratch`, `--endpoints=${source.endpoint}`, "--verify=Restore"],
  );
  assert.equal(saved.report?.manifest?.verified?.kind, "Restore", saved.log);
  await using member = (await createMembers(quoin, folder, 1))[0]!;
  const key = filesBelow(directory).find((name) => /\.db(\.zst|\.gz)?$/.test(name));
  const restored = await runJob(
    ...["restore", `--directory=${directory}`, `--key=${key}`, `--data-dir=${member.dataDir}`],
    ...["--name=m1", `--initial-cluster=m1=${member.peerUrl}`, "--initial-cluster-token=new"],
    ...[`--initial-advertise-peer-urls=${member.peerUrl}`, "--bump-revision=0"],
  );
  assert.equal(restored.code, 0, restored.log);
  member.start();
  await member.ready();
  assert.deepEqual(await contents(member.endpoint), await contents(source.endpoint));
}
