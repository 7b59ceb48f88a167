// The stored log archive on a real S3 server, versitygw.

import assert from "node:assert/strict";
import { test } from "node:test";
import { S3Server } from "../../../rigs/s3-server.ts";
import { mergeSegments, pollSegments } from "../../../src/backup/archive/store/index.ts";
import { readCatalog } from "../../../src/backup/catalog/catalog.ts";
import { prune } from "../../../src/backup/retention/prune.ts";
import { openDestination } from "../../../src/backup/storage/destination.ts";
import {
  dayMs,
  iso,
  MadeArchiver,
  minuteMs,
  reach,
  startMs,
  storeOn,
} from "../../backup/archive-store/made-log.ts";
import { lineage, prefix, schedule } from "../../backup/made-manifest.ts";

test("a log is stored, polled, merged, read and expired", async (t) => {
  await using server = await S3Server.start();
  await server.createBucket("backups");
  const options = {
    kind: "s3",
    bucket: "backups",
    prefix: "in/here",
    endpoint: server.endpoint,
  } as const;
  const destination = await openDestination(options, undefined, server.env);
  t.after(() => destination.close());
  const store = storeOn(destination);
  const archiver = await MadeArchiver.begin(store, {}, 0, minuteMs);
  const { history } = archiver;
  for (const index of [0, 70, 130]) await archiver.base(index);
  for (let end = 10; end < 140; end += 10) await archiver.write(end);
  const [known, next] = [await archiver.write(140), await archiver.write(150)];
  assert.deepEqual(
    (await pollSegments(store, history.id, known)).map(({ key }) => key),
    [next.key],
  );

  assert.deepEqual(await mergeSegments(store, history, { nowMs: startMs + dayMs }), {
    written: 3,
    deleted: 14,
  });
  assert.equal(await reach(store, { targetTime: iso(archiver.timeOf(33)) }), 33);

  const scope = { prefix, lineage, schedule, windowMs: 60 * minuteMs };
  assert.equal((await prune(destination, scope, { keepLast: 1 }, archiver.timeOf(150))).deleted, 1);
  assert.equal((await readCatalog(destination, prefix)).length, 2);
  assert.equal((await pollSegments(store, history.id))[0]?.after, 50);
  assert.equal(await reach(store, { targetRevision: 90 }), 90);
  assert.equal(await reach(store), 150);
});
