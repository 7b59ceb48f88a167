// Finds and restores the earlier data of a name, after an empty cluster has stored beside it.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, quoin } from "../../../rigs/members/member.ts";
import type { JobReport } from "../../../src/backup/index.ts";
import { type ArchivedCluster, Archiver, startCluster } from "../archive/archiver-rig.ts";
import { contents, runJob } from "./backup-rig.ts";

async function succeeded(...args: string[]): Promise<JobReport> {
  const { report } = await runJob(...args);
  assert.equal(report?.outcome, "Succeeded", report?.message);
  return report;
}

for (const writer of ["archive", "save"]) {
  test(`the search names what restores the real data, after ${writer}`, async () => {
    await using real = await startCluster(1);
    await using empty = await startCluster(1);
    const storage = `--directory=${real.directory}`;
    const name = [storage, "--cluster=ns/c"];
    const schedule = "--schedule=ns/nightly";
    const search = async (lineage: string) =>
      (await succeeded("newest", ...name, `--before-lineage=${lineage}`)).earlier;

    /** Resolves to the writer's warning. */
    async function store({ members, client }: ArchivedCluster, lineage: string) {
      const flags = [
        `--endpoints=${members[0]?.endpoint}`,
        ...name,
        schedule,
        `--lineage=${lineage}`,
      ];
      await using archiver = writer === "archive" ? new Archiver(flags) : undefined;
      await archiver?.complete();
      await client.kv.put(lineage, "1");
      if (archiver) return (await archiver.complete()).upkeepProblem;
      return (await succeeded("save", ...flags, "--verify=Checksum")).warning;
    }

    await store(real, "real");
    const before = await search("empty");
    assert.match((await store(empty, "empty")) ?? "", /restore the earlier data/);
    assert.equal((await runJob("newest", ...name)).report?.reason, "AmbiguousSource");
    const earlier = await search("empty");
    assert.deepEqual([earlier, earlier?.revision, await search("real")], [before, 2, undefined]);

    // As the Jobs of an EtcdRestore do.
    let choice = [`--key=${earlier?.key}`];
    if (writer === "archive") {
      const history = `--history=${earlier?.history}`;
      const { manifest, point } = await succeeded("newest", ...name, schedule, history);
      choice = [`--key=${manifest?.key}`, history, `--target-index=${point?.targetIndex}`];
    }
    await using member = (await createMembers(quoin, join(real.folder, "restored"), 1))[0]!;
    const { manifest } = await succeeded(
      "restore",
      storage,
      ...choice,
      `--data-dir=${member.dataDir}`,
      `--initial-cluster=${member.name}=${member.peerUrl}`,
    );
    member.start();
    await member.ready();
    assert.deepEqual(await contents(member.endpoint), await contents(real.members[0]!.endpoint));
    // This becomes the ancestor that ends the problem.
    assert.equal(manifest?.lineage, "real");
  });
}
