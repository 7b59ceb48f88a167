// Tests that a quorum recovery does not give up writes that an archive or a backup has.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Observed } from "../../../src/operator/cluster/observe/index.ts";
import type {
  ArchiveStatus,
  EtcdBackup,
  EtcdBackupSchedule,
  EtcdBackupStatus,
} from "../../../src/operator/types/index.ts";
import { backup, schedule } from "../backup/records.ts";
import { harm } from "../recovery/losses.ts";
import { playRestore } from "../recovery/restores.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";

/** Only the survivor is left. Its log ends at index 25, and its revision is 20. */
class LostQuorum extends World {
  schedules: EtcdBackupSchedule[] = [];
  backups: EtcdBackup[] = [];
  /** Entries at the end of the survivor's log that it has not applied. */
  unapplied = 0;
  readonly survivor: string;

  constructor() {
    super("a", { replicas: 3, storage: { size: "1Gi" } });
    const metadata = { ...this.cluster.metadata, creationTimestamp: this.now };
    this.cluster = { ...this.cluster, metadata };
    run(this, [], 400);
    const [survivor = "", ...gone] = this.peers.map((it) => this.nameOf(it));
    this.survivor = survivor;
    harm(this, survivor, "log", "3 25");
    for (const member of gone) harm(this, member, "volume-gone");
    this.awaitIncident();
  }

  override observe(): Observed {
    const seen = super.observe();
    const members = seen.members.map((member) => {
      const { inspect } = member;
      if (inspect?.found === undefined || "error" in inspect.found) return member;
      const appliedIndex = inspect.found.lastLogIndex - this.unapplied;
      return { ...member, inspect: { ...inspect, found: { ...inspect.found, appliedIndex } } };
    });
    return { ...seen, members, schedules: this.schedules, backups: this.backups };
  }

  archive(archive: ArchiveStatus): void {
    const status = { archive: { completeTime: this.now, ...archive } };
    this.schedules = [schedule({ continuous: {} }, status)];
  }

  backUp(revision: number, clusterID = this.cluster.status?.clusterID ?? ""): void {
    const figures = { sizeBytes: 1, checksum: "", compactRevision: 0, hashKV: 0 };
    const artifact = { uri: "s3://b/k", revision, clusterID, ...figures };
    const status: EtcdBackupStatus = { phase: "Succeeded", artifact };
    this.backups.push(backup({}, status, { name: `at-${revision}` }));
  }

  /** Returns its message. */
  awaitIncident(): string {
    run(this);
    this.nowMs += 30_000;
    run(this);
    return this.cluster.status?.incident?.message ?? assert.fail("no incident is open");
  }

  /** Returns the phase in which the recovery has ended, and all its messages. */
  recover(survivor?: string): string {
    // An incident's ID is the start of a token, and the next one must differ.
    for (let i = 0; i < 100; i++) this.next("token");
    const incident = this.cluster.status?.incident?.id ?? "";
    this.edit({ quorumRecovery: { incident, ...(survivor && { survivor }) } });
    const steps = run(this, [], 800).join("\n");
    const { phase, message } = this.cluster.status?.transition ?? {};
    return `${phase}: ${message}\n${steps}`;
  }
}

test("a recovery stops if the archive has later writes, and the restore that it offers works", () => {
  const world = new LostQuorum();
  world.archive({ lastRevision: 21 });
  const restore = /revision 21\b.* revision 20\b.*restore a --schedule=nightly --in-place/s;
  assert.match(world.awaitIncident(), restore);
  assert.match(world.recover(), /^Failed/);
  assert.match(world.cluster.status?.transition?.message ?? "", restore);
  assert.equal(world.formed, 1);

  world.awaitIncident();
  world.restoreResult = 1100;
  playRestore(world, "restore", ["r1"]);
  run(world, [], 800);
  const { kind, phase } = world.cluster.status?.transition ?? {};
  assert.deepEqual([kind, phase], ["Restore", "Completed"]);
});

test("a recovery stops if any backup has later writes, and goes on once the survivor is named", () => {
  const world = new LostQuorum();
  world.archive({ lastRevision: 22 });
  // The last backup was taken from the survivor, after the loss.
  for (const revision of [30, 20]) world.backUp(revision);
  const refusal = world.recover();
  assert.match(refusal, /^Failed: .*revision 30\b.*restore a --backup=at-30 --in-place/s);
  assert.ok(refusal.includes(`--survivor=${world.survivor}`));
  world.awaitIncident();
  assert.match(world.recover(world.survivor), /^Completed: .*revision 30\b/s);
});

test("a survivor that may have every stored write is recovered", () => {
  const cases: Record<string, (world: LostQuorum) => void> = {
    "it is at the archive's end": (world) => world.archive({ lastRevision: 20 }),
    "its last known revision is stale": (world) => {
      world.archive({ lastRevision: 30 });
      harm(world, world.survivor, "node-off", "60");
      world.tick();
      assert.match(world.awaitIncident(), /revision 30\b.* revision 20\b.* recover a /s);
      harm(world, world.survivor, "log", "3 35");
      harm(world, world.survivor, "node-on");
    },
    "the writes are in its log, and not applied": (world) => {
      world.archive({ lastRevision: 23 });
      world.unapplied = 3;
    },
    "the backup is of data that a restore has replaced": (world) => world.backUp(90, "other"),
    "the archive is of an earlier cluster of this name": (world) =>
      world.archive({ lastRevision: 90, completeTime: "2025-01-01T00:00:00Z" }),
    "the backup is damaged": (world) => {
      world.backUp(90);
      world.schedules = [schedule({}, { suspectBackups: ["at-90"] })];
    },
  };
  for (const [name, prepare] of Object.entries(cases)) {
    const world = new LostQuorum();
    prepare(world);
    assert.match(world.recover(), /^Completed/, name);
  }
});
