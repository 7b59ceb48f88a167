// A lock of 30 days at the default interval keeps 259,000 segments from being merged.

import assert from "node:assert/strict";
import { test } from "node:test";
import { newSegmentKey } from "../../src/backup/archive/names.ts";
import { readCatalog } from "../../src/backup/catalog/catalog.ts";
import { ArchiveView } from "../../src/backup/standby/view.ts";
import { MadeArchiver, storeOn } from "./archive/made-log.ts";
import { ListedBucket, type ListedObject, remoteKinds } from "./listed-bucket.ts";
import { prefix } from "./made-manifest.ts";
import { MemoryDestination } from "./memory-destination.ts";

const count = 259_000;
const memory = new MemoryDestination();
const archiver = await MadeArchiver.begin(storeOn(memory), {}, 0, 10_000);
const base = await archiver.base(0);
const records = [...memory.objects].map(([key, { bytes }]) => ({ key, bytes }));
const bytes = new Uint8Array(300);

function segment(last: number): ListedObject {
  const endMs = archiver.timeOf(last);
  const name = { after: last - 1, last, endMs, revision: last, dueMs: endMs, level: 0 };
  return { key: newSegmentKey(prefix, archiver.history.id, name), bytes };
}

const log = Array.from({ length: count + 1 }, (_, at) => segment(at + 1));

for (const kind of remoteKinds) {
  test(`${kind}: neither a standby's poll nor the catalog lists a long log`, async () => {
    using bucket = new ListedBucket(kind);
    const destination = await bucket.open();
    const view = new ArchiveView(storeOn(destination), { cluster: base.cluster });
    // The standby's start lists everything, so the older segments are added after it.
    bucket.add([...records, log[count - 1]!]);
    await view.refresh("must");
    bucket.add(log.toSpliced(count - 1, 1));

    bucket.requests = 0;
    await view.refresh("none");
    const found = await view.poll(view.histories[0]!, count);
    assert.deepEqual(
      found.map(({ last }) => last),
      [count, count + 1],
    );
    assert.equal(bucket.requests, 2, "one for new backups, and one for new segments");

    bucket.requests = 0;
    assert.equal((await readCatalog(destination, prefix)).length, 1);
    assert.equal(bucket.requests, 2, "the backups, and the folders beside them");
  });
}
