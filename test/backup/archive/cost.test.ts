// The requests of a poll do not grow with the archive's age. src/backup/archive/DESIGN.md#requests-of-a-poll gives these counts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { KnownArchive, mergeSegments } from "../../../src/backup/archive/index.ts";
import { newSegmentKey } from "../../../src/backup/archive/names.ts";
import { prune } from "../../../src/backup/retention/prune.ts";
import { ArchiveView } from "../../../src/backup/standby/view.ts";
import { CountedDestination } from "../counted-destination.ts";
import { lineage, madeManifest, prefix, schedule, store } from "../made-manifest.ts";
import { dayMs, hourMs, MadeArchiver, startMs, storeOn } from "./made-log.ts";

const lockMs = 7 * dayMs;

interface Age {
  readonly backups: number;
  readonly segments: number;
  /** All but the last hour has been merged into one segment, and has left delete markers. */
  readonly isMerged?: true;
}

/** A log with a segment every ten seconds, which can only be listed, and nightly backups before it. */
async function archiveOf({ backups, segments, isMerged }: Age) {
  const destination = new CountedDestination();
  destination.nowMs = startMs;
  const archiver = await MadeArchiver.begin(storeOn(destination), {}, 0, 10_000);
  const base = await archiver.base(0);
  for (let day = 1; day < backups; day++) store(destination, madeManifest(startMs - day * dayMs));
  const bytes = new Uint8Array(300);
  const plant = (objects: typeof destination.objects, after: number, last: number): void => {
    const endMs = archiver.timeOf(last);
    const level = last - after > 1 ? 2 : 0;
    const name = { after, last, endMs, revision: last, dueMs: endMs, level };
    objects.set(newSegmentKey(prefix, archiver.history.id, name), { bytes, modifiedMs: endMs });
  };
  const merged = isMerged ? segments - 360 : 0;
  if (merged > 0) plant(destination.objects, 0, merged);
  for (let last = 1; last <= segments; last++)
    plant(last <= merged ? destination.hidden : destination.objects, last - 1, last);
  const append = (): void => plant(destination.objects, segments, segments + 1);
  return { destination, archiver, base, append, nowMs: archiver.timeOf(segments + 1) };
}

const ages = [
  { name: "a first day", backups: 1, segments: 30, hourly: { lists: 3, reads: 2 } },
  { name: "a locked week", backups: 400, segments: 60_000, hourly: { lists: 63, reads: 401 } },
  {
    name: "a week of delete markers",
    backups: 400,
    segments: 60_000,
    isMerged: true,
    hourly: { lists: 63, reads: 401 },
  },
] as const;

for (const age of ages) {
  test(`the polls of an archiver and a standby, after ${age.name}`, async (t) => {
    let elapsedMs = 0;
    t.mock.method(performance, "now", () => elapsedMs);
    const { destination, archiver, base, append, nowMs } = await archiveOf(age);
    const known = new KnownArchive(archiver.store);
    const view = new ArchiveView(archiver.store, { cluster: base.cluster });
    let end = 0;
    const upkeep = async (): Promise<void> => {
      const history = (await known.read()).histories[0]!;
      await mergeSegments(archiver.store, history, { nowMs, lockMs, log: known.logOf(history.id) });
      end = history.stretches[0]!.run.last;
    };
    const follow = async (): Promise<void> => {
      await view.refresh("none");
      end = (await view.poll(view.histories[0]!, age.segments)).at(-1)!.last;
    };
    await upkeep();
    await follow();

    append();
    assert.deepEqual(await destination.requestsOf(upkeep), { lists: 4, reads: 0 });
    assert.equal(end, age.segments + 1);
    assert.deepEqual(await destination.requestsOf(follow), { lists: 2, reads: 0 });
    assert.equal(end, age.segments + 1);

    elapsedMs += hourMs;
    assert.deepEqual(await destination.requestsOf(upkeep), age.hourly);
    const { lists, reads } = age.hourly;
    assert.deepEqual(await destination.requestsOf(follow), { lists: lists + 1, reads });

    const scope = { prefix, lineage, schedule, lockMs, windowMs: 8 * dayMs };
    const expire = () => prune(destination, scope, { keepLast: 1000 }, nowMs);
    // It lists the backups once, which takes two requests, and the log twice.
    assert.deepEqual(await destination.requestsOf(expire), { lists: 2 * lists - 2, reads: 0 });

    await archiver.base(age.segments);
    assert.deepEqual(await destination.requestsOf(follow), { lists: 6, reads: 1 });
    assert.equal(view.archiveContents.backups.length, age.backups + 1);
  });
}
