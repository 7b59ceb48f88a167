import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { poolLookups, poolReads, threadsFor } from "../../src/pool/index.ts";
import { openRocksEngine } from "../../src/storage/backend/index.ts";
import { systemResolver } from "../../src/tls/address.ts";
import { tempDir } from "./rig.ts";

test("gets, scans and lookups wait for their shares of the pool, and writes do not", async () => {
  await using dir = await tempDir();
  await using stack = new AsyncDisposableStack();
  const engine = stack.adopt(await openRocksEngine(join(dir.path, "db")), (it) => it.close());
  const key = Buffer.from("k");
  const write = () => engine.write([{ kind: "put", key, value: key }]);
  await write();
  const snapshot = stack.adopt(engine.snapshot(), (it) => it.release());
  const hang = Promise.withResolvers<void>();
  for (let i = 0; i < threadsFor("reads"); i++) void poolReads.run(() => hang.promise);
  for (let i = 0; i < threadsFor("lookups"); i++) void poolLookups.run(() => hang.promise);
  const jobs = [
    engine.getMany([key]),
    snapshot.getMany([key]),
    Array.fromAsync(snapshot.scan({ gte: key, lt: Buffer.from("l") })),
    systemResolver().forward("127.0.0.1"),
  ];
  for (let i = 0; i < 10; i++) await write();
  const first = await Promise.race([...jobs, write().then(() => "write")]);
  hang.resolve();
  assert.deepEqual(
    (await Promise.all(jobs)).map(({ length }) => length),
    [1, 1, 1, 1],
  );
  assert.equal(first, "write");
});
