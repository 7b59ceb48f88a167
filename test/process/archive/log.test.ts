// Real members keep their log for an archiver that is away while they are killed one by one.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { ArchiveClient, type quoinpb, unpackEntries } from "../../../src/client/archive/index.ts";
import { Client } from "../../../src/client/index.ts";
import { rpcpb } from "../../../src/proto/index.ts";

const flags = ["--snapshot-count=20", "--snapshot-catchup-entries=5", "--quoin-client-threads=1"];
const history = "h";

test("a rolling restart with SIGKILL leaves no gap, and --force-new-cluster leaves no hold", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-archive-log-"));
  const members = await createMembers(quoin, folder, 3, flags);
  t.after(async () => {
    await Promise.all(members.map((m) => m[Symbol.asyncDispose]()));
    rmSync(folder, { recursive: true, force: true });
  });
  for (const m of members) m.start();
  await Promise.all(members.map((m) => m.ready()));
  using client = new Client({ endpoints: members.map((m) => m.endpoint) });
  const archive = new ArchiveClient(client);
  const [first] = members as [Member];
  const after = (await archive.keep(first.endpoint, { history })).applied as quoinpb.Position;
  for (const m of members) {
    await m.ready();
    await archive.keep(m.endpoint, { history, index: after.index, verify: after });
  }

  const keys: string[] = [];
  for (const m of members) {
    using own = m.client();
    const cuts = (): number => m.log().split("saved snapshot to disk").length;
    const cutsBefore = cuts();
    await until(`two cuts of ${m.name}`, async () => {
      const key = `k${keys.length}`;
      await own.kv.put(key, "v");
      keys.push(key);
      return cuts() >= cutsBefore + 2;
    });
    await m.stop("SIGKILL");
    m.start();
    await Promise.all(members.map((other) => other.ready()));
  }

  for (const { endpoint } of members) {
    const nowMs = Date.now();
    const found = new Set<string>();
    for await (const { batch } of archive.follow(endpoint, { after, periodMs: 10 })) {
      for (const { data } of unpackEntries(batch!)) {
        const { put } = rpcpb.decodeInternalRaftRequest(data);
        if (put !== undefined) found.add(Buffer.from(put.key).toString());
      }
      if (batch!.completeMs >= nowMs) break;
    }
    assert.deepEqual([...found], keys);
    await until("the stream to end", async () => {
      const page = await (await fetch(`${endpoint}/metrics`)).text();
      return /^quoin_archive_streams 0$/m.test(page);
    });
  }

  // A member that starts without a quorum is never ready, but it serves its log.
  await Promise.all(members.map((m) => m.stop("SIGKILL")));
  first.start();
  const kept = await until("an answer", () =>
    archive.keep(first.endpoint, { history, index: after.index }),
  );
  assert.equal(kept.wasHeld, true);
  const stream = archive.follow(first.endpoint, { after });
  const { batch } = (await stream.next()).value as quoinpb.FollowResponse;
  assert.deepEqual([batch?.firstIndex, batch?.completeMs], [after.index + 1, 0]);
  await first.stop();
  await assert.rejects(Array.fromAsync(stream), { code: "Unavailable" });

  first.start({ flags: [...flags, "--force-new-cluster"] });
  await first.ready();
  const { wasHeld, ancestry } = await archive.keep(first.endpoint, { history });
  assert.deepEqual([wasHeld, ancestry?.past], [false, [history]]);
});
