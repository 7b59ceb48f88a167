// Quotas on real members: the commands, the metrics, recoveries, and a tenant whose history never ends.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Hopeless, until } from "../../../rigs/until.ts";
import { isEtcdError } from "../../../src/client/index.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import { startCluster } from "../archive/archiver-rig.ts";
import { newSeed } from "../archive/recover-rig.ts";
import { runQuoin } from "../top/rig.ts";
import { assertFull, fill, quota, restart } from "./rig.ts";

test("a quota is listed, measured and removed, and survives a kill, a restore and a recovery", async () => {
  await using cluster = await startCluster(1);
  const member = cluster.members[0]!;
  assert.match(await quota(member, "list"), /^No .*\n$/);
  await fill(member);
  assert.match(await quota(member, "remove /t/b/", 1), /each child of \/t\//);
  assert.match(
    await quota(member, "set /t/b/ --keys=1 --report-only"),
    /replaces --bytes=100.*no longer enforced/s,
  );
  await cluster.client.kv.put("/t/b/second", "");
  const records = (await quota(member, "list -o json")).trim().split("\n");
  assert.deepEqual(
    records.map((line) => JSON.parse(line)),
    [
      { prefix: "/t/b/", usedBytes: 111, usedKeys: 2, limitKeys: 1, reportOnly: true },
      {
        prefix: "/t/a/",
        childOf: "/t/",
        usedBytes: 100,
        usedKeys: 1,
        limitBytes: 100,
        reportOnly: false,
      },
      { prefix: "/t/", eachChild: true, limitBytes: 100, reportOnly: false },
    ],
  );
  const lines = [
    'used{prefix="/t/b/",resource="keys"} 2',
    'limit{prefix="/t/a/",resource="bytes"} 100',
    'exceeded_total{action="refused"} 1',
    'exceeded_total{action="reported"} 1',
  ];
  await until(
    "the metrics",
    async () => {
      const page = await (await fetch(`${member.endpoint}/metrics`)).text();
      return lines.every((line) => page.includes(`\nquoin_prefix_quota_${line}\n`));
    },
    90,
  );
  await until("the log", () =>
    /a quota has refused writes.*"prefix":"\/t\/a\/"/.test(member.log()),
  );

  await restart(member);
  await assertFull(member);
  await restart(member, { flags: ["--force-new-cluster"] });
  await assertFull(member);
  const file = join(cluster.folder, "snapshot.db");
  await runQuoin(["ctl", "snapshot", "save", file, cluster.flags[0]!], {});
  const seed = await newSeed(cluster);
  const bump = ["--bump-revision=1000", "--mark-compacted"];
  await runQuoin(["util", "snapshot", "restore", file, ...seed.flags.slice(1), ...bump], {});
  await using restored = seed.member;
  await restart(restored);
  await assertFull(restored);

  assert.match(await quota(restored, "remove /t/", 1), /add --each-child/);
  await quota(restored, "remove /t/ --each-child");
  using client = restored.client();
  await client.kv.put("/t/a/more", "");
});

const budgets = [
  {
    name: "quota",
    flag: `--quota-backend-bytes=${32 << 20}`,
    keys: 1,
    bytes: 200_000,
    writers: 64,
    // The writes under way are 38 % of this quota. Through several members, the quiet tenant is shed
    // too if one lags (src/server/space/DESIGN.md#limits-of-the-throttle). The tests in test/server/space have several.
    endpoints: 1,
  },
  {
    name: "memory",
    flag: `--quoin-key-memory-bytes=${4 << 20}`,
    keys: 128,
    bytes: 1,
    writers: 8,
    endpoints: 3,
  },
];
for (const { name, flag, keys, bytes, writers, endpoints } of budgets) {
  test(`a tenant that overwrites without end does not use up the ${name} of the others`, async (t) => {
    await using cluster = await startCluster(3, [flag, "--election-timeout=5000"]);
    const { members } = cluster;
    // This client has a long timeout. The subject is space, and a busy machine can take over 5 s.
    using client = members[0]!.client();
    await quota(members[0]!, "set /t/ --each-child --bytes=1MiB");
    const success = Array.from({ length: keys }, (_, i) =>
      rpcpb.newRequestOp({
        requestPut: rpcpb.newPutRequest({
          key: Buffer.from(`/t/a/${i}`),
          value: Buffer.alloc(bytes),
        }),
      }),
    );
    const counts = { written: 0, shed: 0, quiet: 0 };
    const logs = (): string => members.map((member) => member.log()).join("");
    const compacted = new RegExp(`compacted history that threatened the ${name}`);
    /** The flood goes on for a while after the first compaction. */
    let goal = Number.POSITIVE_INFINITY;
    using stack = new DisposableStack();
    const clients = members.map((member) => stack.use(member.client()));
    const overwrite = async (_: unknown, i: number): Promise<void> => {
      while (counts.written < goal) {
        const isWritten = () =>
          clients[i % endpoints]!.kv.txn({ success }).catch((error: unknown) => {
            if (!isEtcdError(error, "RequestTooManyRequests")) throw new Hopeless(String(error));
            counts.shed++;
            return counts.written >= goal;
          });
        await until("room for the tenant", isWritten, 300);
        counts.written++;
      }
    };
    const writeQuietly = () =>
      until(
        "the end of the flood",
        async () => {
          await client.kv
            .put("/t/b/key", "x")
            .catch((error: unknown) => Promise.reject(new Hopeless(String(error))));
          counts.quiet++;
          if (compacted.test(logs())) goal = Math.min(goal, counts.written + 5);
          return counts.written >= goal;
        },
        500,
      );
    await Promise.all([writeQuietly(), ...Array.from({ length: writers }, overwrite)]);
    t.diagnostic(JSON.stringify(counts));
    assert.doesNotMatch(logs(), /raising alarm/);
  });
}
