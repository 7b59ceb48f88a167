import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterId } from "../../../src/core/types.ts";
import { askOwnCluster } from "../../../src/server/cluster/own-cluster.ts";
import type { AskPeer } from "../../../src/server/transport.ts";

const own = clusterId(0xcafen);

/** A fake peer. `named` gives the cluster ID header for each path. Other paths return 404. */
const member =
  (named: Readonly<Record<string, string | undefined>>): AskPeer =>
  async (_url, { path }) => ({
    status: path in named ? 200 : 404,
    headers: { "x-etcd-cluster-id": named[path] },
    body: Buffer.from(path),
  });

const ask = (path: string, to: AskPeer) =>
  askOwnCluster(own, to)("http://a", { method: "GET", path, timeoutMs: 1 }).then(
    (answer) => answer.status,
    (error: Error) => error.message,
  );

test("askOwnCluster() takes only answers of its own cluster, also from etcd, which does not always say", async () => {
  const foreign = "cluster ID mismatch: http://a answers for beef, not cafe";
  assert.equal(await ask("/members/hashkv", member({ "/members/hashkv": "cafe" })), 200);
  assert.equal(await ask("/members/hashkv", member({ "/members/hashkv": "beef" })), foreign);
  const version = { "/version": undefined };
  assert.equal(await ask("/version", member({ ...version, "/members": "cafe" })), 200);
  assert.equal(await ask("/version", member({ ...version, "/members": "beef" })), foreign);
  assert.match(String(await ask("/version", member(version))), /answers for no cluster/);
  // A 404 from another cluster does not mean that the lease has expired.
  assert.equal(await ask("/leases", member({ "/members": "beef" })), foreign);
  assert.equal(await ask("/leases", member({ "/members": "cafe" })), 404);
  assert.equal(await ask("/leases", member({ "/leases": undefined })), 200);
});
