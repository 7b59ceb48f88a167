// Makes members that are old at their first start.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { bootstrapCluster, Cluster, parseInitialCluster } from "../../src/core/membership/index.ts";
import { emptyBoot } from "../../src/core/raft/index.ts";
import { index, noMember, revision, term } from "../../src/core/types.ts";
import { createClock, createDisk, createLogger, noFaults } from "../../src/io/index.ts";
import type { MemberOptions, MemberPorts } from "../../src/server/index.ts";
import { Backend, openRocksEngine } from "../../src/storage/backend/index.ts";
import { Wal } from "../../src/storage/wal/index.ts";
import type { Member } from "./member.ts";

export interface Age {
  readonly revision: number;
  readonly index: number;
  readonly term: number;
}

/** Writes the data of a member that has no keys, and has compacted all revisions and cut its whole log. */
export async function writeOldData(
  { name, dataDir, initialCluster }: Pick<MemberOptions, "name" | "dataDir" | "initialCluster">,
  age: Age,
  ports: Pick<MemberPorts, "disk" | "clock" | "logger" | "openEngine" | "walSegmentBytes">,
): Promise<void> {
  const { disk, clock, logger, walSegmentBytes: segmentBytes } = ports;
  const sha1 = (bytes: Uint8Array): Buffer => createHash("sha1").update(bytes).digest();
  const made = bootstrapCluster(sha1, "old", initialCluster);
  assert.ok(made.ok);
  const cluster = new Cluster(made.value.state());
  const confState = { ...emptyBoot.confState, voters: cluster.members().map(({ id }) => id) };
  const last = { index: index(age.index), term: term(age.term) };
  // The simulator may crash the machine at any step.
  const building = `${dataDir}/aging`;
  await disk.removeAll(building);
  await disk.mkdir(`${building}/snap`);

  const common = { disk, clock, logger, faults: noFaults };
  const engine = await ports.openEngine(`${building}/snap/db`);
  let failure: Error | undefined;
  const onFatal = (error: Error): void => {
    failure ??= error;
  };
  const backend = await Backend.open({ ...common, engine, onFatal });
  for (const { bucket, key, value } of cluster.rows()) backend.putRow(bucket, key, value!);
  backend.setMeta({
    appliedIndex: last.index,
    appliedTerm: last.term,
    confState,
    revision: revision(age.revision),
    scheduledCompactRevision: revision(age.revision),
    finishedCompactRevision: revision(age.revision),
  });
  backend.commit();
  await backend.fence();
  await backend.close();
  if (failure !== undefined) throw failure;

  const wal = await Wal.create(
    { ...common, nowMs: () => clock.nowMs(), ...(segmentBytes && { segmentBytes }) },
    `${building}/wal`,
    { nodeId: cluster.memberByName(name)!.id, clusterId: cluster.clusterId },
  );
  await wal.saveSnapshot({ ...last, confState });
  await wal.save({ term: last.term, vote: noMember, commit: last.index }, []);
  await wal.close();
  for (const folder of [`${building}/snap`, building]) await disk.syncDir(folder);
  await disk.rename(building, `${dataDir}/member`);
}

/** Call this before the members' first start. */
export async function makeOld(members: readonly Member[], age: Age): Promise<void> {
  const initial = parseInitialCluster(members.map((it) => `${it.name}=${it.peerUrl}`).join());
  assert.ok(initial.ok);
  const ports = {
    disk: createDisk(),
    clock: createClock(),
    logger: createLogger({ level: "error" }),
    openEngine: openRocksEngine,
  };
  for (const { name, dataDir } of members)
    await writeOldData({ name, dataDir, initialCluster: initial.value }, age, ports);
}

/** The variables of a Node process whose `performance.now()` begins at `ms`. Node's timers keep their own clock. */
export function runningSince(ms: number): Record<string, string> {
  const script = `const now = performance.now.bind(performance); performance.now = () => now() + ${ms};`;
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(script)}` };
}
