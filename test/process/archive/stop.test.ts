// A member that is stopped during writes sends an open stream every write up to its last acknowledged one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { ArchiveClient, unpackEntries } from "../../../src/client/archive/index.ts";
import { isEtcdError } from "../../../src/client/index.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import { tempDir } from "../backup/backup-rig.ts";

const cases = [
  { what: "a cluster of one", size: 1, threads: 0, follows: 0 },
  { what: "a cluster of one with a client thread", size: 1, threads: 1, follows: 0 },
  { what: "three members whose leader is followed", size: 3, threads: 0, follows: 0 },
  { what: "three members of which a follower is followed", size: 3, threads: 0, follows: 1 },
];

for (const { what, size, threads, follows } of cases) {
  test(`SIGTERM of ${what} sends all writes up to the followed member's last`, async () => {
    await using stack = new AsyncDisposableStack();
    const { path } = stack.use(await tempDir());
    const flags = [`--quoin-client-threads=${threads}`];
    const members = (await createMembers(quoin, path, size, flags)).map((it) => stack.use(it));
    for (const member of members) member.start();
    await Promise.all(members.map((member) => member.ready()));
    await members[0]?.lead(members);
    // The main thread takes the first two connections, so the archiver's goes to a client thread.
    const clients = [...members, ...members].map((member) => stack.use(member.client()));
    for (const client of clients) await client.kv.get("k");
    const followed = members[follows] as Member;
    const third = stack.use(followed.client());
    // The thread starts only now.
    await third.kv.get("k", { timeoutMs: 60_000 });
    const archive = new ArchiveClient(third);
    const { applied: after } = await archive.keep(followed.endpoint, { history: "h" });
    // With this period, all writes are left for the stop.
    const stream = archive.follow(followed.endpoint, { after, periodMs: 10_000 });
    await stream.next();

    const revisionsByKey = new Map<string, number>();
    let lastOwnRevision = 0;
    let count = 0;
    let lastBegunMs = 0;
    const writers = clients.map(async (client, i) => {
      for (;;) {
        const key = `k${count++}`;
        const begunMs = Date.now();
        const { header } = await client.kv.put(key, "v".repeat(10_000), { timeoutMs: 3000 });
        const revision = header?.revision ?? 0;
        revisionsByKey.set(key, revision);
        if (i % size === follows) lastOwnRevision = Math.max(lastOwnRevision, revision);
        lastBegunMs = Math.max(lastBegunMs, begunMs);
      }
    });
    const written = Promise.allSettled(writers);
    await until("several batches of writes", () => lastOwnRevision > 250);
    const stopped = Promise.all(members.map((member) => member.stop()));
    const sent: string[] = [];
    let completeMs = 0;
    const read = async (): Promise<void> => {
      for await (const { batch } of stream) {
        completeMs = batch!.completeMs;
        for (const { data } of unpackEntries(batch!)) {
          const { put } = rpcpb.decodeInternalRaftRequest(data);
          if (put !== undefined) sent.push(Buffer.from(put.key).toString());
        }
      }
    };
    await assert.rejects(read(), (error) => isEtcdError(error, "Stopped"));
    await Promise.all([stopped, written]);
    for (const key of sent) revisionsByKey.delete(key);
    // The other two are a quorum. They may finish their requests after the followed member has ended.
    const unsent = [...revisionsByKey].filter(([, revision]) => revision <= lastOwnRevision);
    assert.deepEqual(unsent, []);
    if (size === 1) assert.ok(completeMs >= lastBegunMs);
  });
}
