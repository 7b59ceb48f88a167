// A restore reads the other names of its storage, and some of those folders are another program's.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { lastManifestIn } from "../../src/backup/look-up/last-manifest.ts";
import { artifactKey, manifestKey } from "../../src/backup/object-keys.ts";
import { openDestination } from "../../src/backup/storage/destination.ts";
import { original, restored, TestBucket } from "./graph/bucket.ts";
import { ListedBucket, remoteKinds } from "./listed-bucket.ts";

const bytes = new Uint8Array();
const secondOf = (at: number): string => new Date(Date.UTC(2025, 0, 1, 0, 0, at)).toISOString();

/** How other programs name their objects. */
const namings: Record<string, (at: number) => string> = {
  wal: (at) => at.toString(16).padStart(24, "0"),
  words: (at) => `file-${at}`,
  times: (at) => `${secondOf(at)}.log`,
  folders: (at) => `2025/${at}/data`,
  hashes: (at) => createHash("sha1").update(String(at)).digest("hex"),
};

const keysOf = (prefix: string, count: number, naming: (at: number) => string): string[] =>
  Array.from({ length: count }, (_, at) => prefix + naming(at));

for (const kind of remoteKinds) {
  test(`${kind}: a folder of 60,000 other objects costs three requests at most, and its manifest is found`, async () => {
    const made = new TestBucket();
    await made.save(original, 10);
    await made.save({ ...restored("b", 20, ["a"]), prefix: "other/times/" }, 20);
    using bucket = new ListedBucket(kind);
    bucket.add([...made.memory.objects].map(([key, kept]) => ({ key, bytes: kept.bytes })));
    const folders = Object.entries(namings);
    const foreign = folders.flatMap(([name, naming]) => keysOf(`other/${name}/`, 60_000, naming));
    bucket.add(foreign.map((key) => ({ key, bytes })));
    const destination = await bucket.open();
    for (const [name] of folders) {
      bucket.requests = 0;
      const found = await lastManifestIn({ destination, prefix: `other/${name}/` });
      assert.equal(found !== undefined, name === "times");
      assert.ok(bucket.requests <= 3, `${bucket.requests} requests for ${name}`);
    }
  });
}

test("no objects of other programs hide a successor that shares their folder", async () => {
  for (const naming of [...Object.values(namings), (at: number) => `2é${at}`]) {
    const bucket = new TestBucket();
    await bucket.save(original, 10);
    await bucket.save({ ...restored("b", 20, ["a"]), prefix: "dr/orders/" }, 20);
    for (const key of keysOf("dr/orders/", 2500, naming)) bucket.memory.plant(key, bytes);
    bucket.memory.plant("dr/orders/2100.manifest.json", bytes);
    await assert.rejects(bucket.newest(), { code: "AmbiguousSource", message: /dr\/orders/ });
  }
});

test("a volume gives the last manifest after several pages, whatever the writer's clock showed", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "other-programs-"));
  const destination = await openDestination({ kind: "directory", directory: folder.path });
  const plant = (key: string): void => {
    mkdirSync(dirname(join(folder.path, key)), { recursive: true });
    writeFileSync(join(folder.path, key), bytes);
  };
  for (const key of keysOf("a/b/", 1100, (at) => `${secondOf(at)}.log`)) plant(key);
  for (const year of [1970, 2025, 2262]) {
    const name = { namespace: "a", cluster: "b", compression: "none" } as const;
    const key = artifactKey({ ...name, timeMs: Date.UTC(year, 0) });
    plant(manifestKey(key));
    assert.equal((await lastManifestIn({ destination, prefix: "a/b/" }))?.artifact, key);
  }
});
