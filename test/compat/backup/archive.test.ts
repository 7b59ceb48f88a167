// The stored log archive on every kind of storage: four S3 servers, Google's and Azure's emulators, and a folder.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import { lacksConda } from "../../../rigs/ready-made.ts";
import { startAzurite, startGcs } from "../../../rigs/storage/cloud-emulators.ts";
import { lacksApt } from "../../../rigs/storage/s3-programs.ts";
import { S3Server } from "../../../rigs/storage/s3-server.ts";
import { mergeSegments, pollSegments, readArchive } from "../../../src/backup/archive/index.ts";
import { readCatalog } from "../../../src/backup/catalog/catalog.ts";
import { prune } from "../../../src/backup/retention/prune.ts";
import type { Destination } from "../../../src/backup/types.ts";
import {
  dayMs,
  iso,
  MadeArchiver,
  minuteMs,
  reach,
  startMs,
  storeOn,
} from "../../backup/archive/made-log.ts";
import { lineage, prefix, schedule } from "../../backup/made-manifest.ts";
import { openByFlags } from "./contract.ts";

interface Started extends AsyncDisposable {
  readonly flags: object;
  readonly env: Readonly<Record<string, string>>;
}

async function startS3(program?: "minio" | "seaweedfs" | "ceph"): Promise<Started> {
  const server = await S3Server.start(program && { program });
  await server.createBucket("backups");
  const flags = { "s3-bucket": "backups", "s3-endpoint": server.endpoint };
  return { flags, env: server.env, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}

async function storeAndExpire(destination: Destination): Promise<void> {
  const store = storeOn(destination);
  const archiver = await MadeArchiver.begin(store, {}, 0, minuteMs);
  const { history } = archiver;
  for (const index of [0, 70, 130]) await archiver.base(index);
  for (let end = 10; end < 140; end += 10) await archiver.write(end);
  const known = await archiver.write(140);
  const next = await archiver.write(150);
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
}

async function mergeLarge(destination: Destination): Promise<void> {
  const store = storeOn(destination);
  const archiver = await MadeArchiver.begin(store);
  archiver.paddingBytes = 1 << 20;
  archiver.compression = "none";
  await archiver.base(0);
  assert.ok((await archiver.write(3, 6, 9)).sizeBytes > 8 << 20);
  for (const end of [14, 18, 19]) await archiver.write(end);
  const report = await mergeSegments(store, archiver.history, { nowMs: startMs + dayMs });
  assert.deepEqual(report, { written: 1, deleted: 3 });
  assert.equal(await reach(store), 19);
}

/** The services give 1,000 keys a page. */
async function listPages(destination: Destination): Promise<void> {
  const store = storeOn(destination);
  const archiver = await MadeArchiver.begin(store);
  const { key } = await archiver.base(0);
  const moved = key.replace(prefix, `${prefix}old/`);
  await destination.writeSmall(moved, new Uint8Array(1));
  const keys: string[] = [];
  for (let end = 1; end <= 1030; end++) keys.push((await archiver.write(end)).key);
  for (const last of [10, 1020]) {
    const known = { last, endMs: archiver.timeOf(last) };
    const found = await pollSegments(store, archiver.history.id, known);
    assert.deepEqual(
      found.map((it) => it.key),
      keys.slice(last),
    );
  }
  const { backups, histories } = await readArchive(store);
  assert.deepEqual(
    backups.map((it) => it.key),
    [key, moved],
  );
  assert.deepEqual(
    histories[0]?.runs.map((it) => [it.after, it.last]),
    [[0, 1030]],
  );
}

const checks = Object.entries({
  "a log is stored, polled, merged, read and expired": storeAndExpire,
  "segments of several parts are stored and merged": mergeLarge,
  "listings begin and end within more than a page of segments": listPages,
});

for (const [name, kind, start, skip] of [
  ["versitygw", "s3", startS3, false],
  ["minio", "s3", () => startS3("minio"), lacksConda()],
  ["seaweedfs", "s3", () => startS3("seaweedfs"), lacksConda()],
  ["ceph", "s3", () => startS3("ceph"), lacksApt()],
  ["gcs", "gcs", startGcs, false],
  ["azure", "azure", startAzurite, false],
] as const) {
  describe(name, { skip }, () => {
    let started: Started;
    before(async () => {
      started = await start();
    });
    after(() => started?.[Symbol.asyncDispose]());
    for (const [title, check] of checks) {
      test(`${name}: ${title}`, async (t: TestContext) => {
        const folder = { [`${kind}-prefix`]: `in/${randomBytes(4).toString("hex")}` };
        const destination = await openByFlags({ ...started.flags, ...folder }, started.env);
        t.after(() => destination.close());
        await check(destination);
      });
    }
  });
}

for (const [title, check] of checks) {
  test(`directory: ${title}`, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-archive-"));
    await check(await openByFlags({ directory: folder.path }, {}));
  });
}
