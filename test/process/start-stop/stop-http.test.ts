// What HTTP clients see of a member that stops.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { tempDir } from "../backup/backup-rig.ts";

test("a stopping member closes HTTP connections in place of an error, and withdraws waiting locks", async () => {
  await using dir = await tempDir();
  const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
  const ends = { clientPort, peerPort, initialCluster: `m=http://127.0.0.1:${peerPort}` };
  await using member = new Member({
    ...ends,
    program: quoin,
    name: "m",
    folder: dir.path,
    flags: ["--enable-v2"],
  });
  member.start();
  await member.ready();
  const post = (path: string, json: object): Promise<number | "closed"> =>
    fetch(member.endpoint + path, { method: "POST", body: JSON.stringify(json) })
      .then((response) => response.text().then(() => response.status))
      .catch(() => "closed");
  const firstFailure = async (path: string, json: object): Promise<number | "closed"> => {
    for (;;) {
      const status = await post(path, json);
      if (status === "closed" || status >= 300) return status;
    }
  };
  const contenders = async (): Promise<number> => {
    using client = member.client();
    return (await client.kv.get("lock/", { prefix: true })).count;
  };
  for (const ID of [1, 2]) await post("/v3/lease/grant", { ID, TTL: 3600 });
  await post("/v3/lock/lock", { name: btoa("lock"), lease: 1 });
  const ended = Promise.all([
    post("/v3/lock/lock", { name: btoa("lock"), lease: 2 }),
    firstFailure("/v3/kv/put", { key: btoa("k") }),
    firstFailure("/v3/lease/keepalive", { ID: 1 }),
    firstFailure("/v2/keys/queue", {}),
  ]);
  await until("a second contender", async () => (await contenders()) === 2);
  await member.stop("SIGTERM");
  assert.deepEqual(await ended, ["closed", "closed", "closed", "closed"]);
  member.start();
  await member.ready();
  assert.equal(await contenders(), 1);
});
