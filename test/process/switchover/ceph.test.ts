// A pair on Ceph's S3 gateway. It enforces a write's condition only in a bucket without versions.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { lacksApt } from "../../../rigs/storage/s3-programs.ts";
import { S3Server } from "../../../rigs/storage/s3-server.ts";
import { startCluster } from "../archive/archiver-rig.ts";
import { here, keysOf, lose, Pair, reportOf, there } from "./pair-rig.ts";

describe("ceph", { skip: lacksApt() }, () => {
  let server: S3Server;
  before(async () => {
    server = await S3Server.start({ program: "ceph" });
  });
  after(() => server?.[Symbol.asyncDispose]());

  for (const objectLock of [false, true]) {
    const bucket = objectLock ? "locked" : "plain";

    test(`a pair in a ${bucket} bucket goes there and back, and a lost side is restored`, async () => {
      await server.createBucket(bucket, { objectLock });
      const flags = [`--s3-endpoint=${server.endpoint}`, `--s3-bucket=${bucket}`];
      await using pair = new Pair(await startCluster(1), { flags, env: server.env });
      assert.equal((await pair.claim(here, "first", "--revision=1")).claimed?.number, 1);
      await pair.store(pair.first, "k1");
      const second = await pair.switchOver(pair.first, "there");
      await pair.store(second, "k2");
      assert.equal(await pair.verdict(here), "follows");
      const third = await pair.switchOver(second, "back");
      await pair.store(third, "k3");

      const clusterId = (await third.client.kv.get("k1")).header?.clusterId.toString(16);
      const voiding = [...third.flags, `--cluster-id=${clusterId}`, "--only-void"];
      const { handover } = await reportOf(pair.job("reopen", ...voiding, "--id=there"));
      assert.equal(handover?.outcome, "Taken");
      assert.equal((await pair.claim(there, "late")).reason, "TurnTaken");
      await lose(third);
      assert.equal(await keysOf(await pair.recreate(here)), "k1,k2,k3");

      // The standby's writes go through a wrapper of the storage, and must vote too.
      const stored = await server.keys(bucket);
      const decided = stored.filter((key) => /(turn-\d+|\.ready|\.outcome)\.json$/.test(key));
      const voted = decided.filter((key) => stored.some((it) => it.startsWith(`${key}.vote-`)));
      assert.equal(decided.length, 7);
      assert.deepEqual(voted, decided);
    });
  }
});
