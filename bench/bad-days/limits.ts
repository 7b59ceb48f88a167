// Causes the troubles that limit bytes: a disk's rate, its space, a link's rate, and memory.
// As in troubles.ts, each function resolves with its evidence, and throws if the trouble had no effect.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { statfsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { begun, finish, fleetFlags } from "../../rigs/load.ts";
import type { WriteLimit } from "../../rigs/machine/cgroups.ts";
import type { Member } from "../../rigs/members/member.ts";
import { fillDisk } from "../../rigs/members/small-disks.ts";
import type { Condition } from "../../rigs/network/network.ts";
import { memoryBytesOf } from "../processes.ts";
import { putAll } from "./puts.ts";
import type { Puts, Trouble } from "./rows.ts";
import { gracePeriodMs, type Host, type Scene, startAgain } from "./stage.ts";

const run = promisify(execFile);
const megabytes = (bytes: number): number => Math.round(bytes / 1e6);
const mebibytes = (bytes: number): number => Math.round(bytes / 2 ** 20);

/** The probe must end before the clients begin, which is a second after the trouble. */
const probeMs = 500;
/** More than ext4 keeps for itself. That depends on the kernel: 16 and 34 MiB were seen. */
const writtenBallastBytes = 128 << 20;
const linkValueBytes = 100_000;
const burstWriters = 20;
/** A follower has caught up if it lacks no more revisions, which is less than a second of the load. */
const lagMax = 10;

/** Times direct writes in the member's group, for which the limit allows `probeMs`. */
async function probe({ member, diskGroup }: Host, { of, perSecond }: WriteLimit): Promise<number> {
  const blockBytes = of === "bytes" ? 256 << 10 : 4096;
  const blocksPerSecond = of === "bytes" ? perSecond / blockBytes : perSecond;
  const [file, ...words] = diskGroup!.wrap([
    "dd",
    "if=/dev/zero",
    `of=${join(member.dataDir, "probe")}`,
    "oflag=direct",
    `bs=${blockBytes}`,
    `count=${Math.ceil((blocksPerSecond * probeMs) / 1000)}`,
  ]);
  // dd's own clock leaves out its start, which is slow on a busy machine.
  const { stderr } = await run(file, words, { env: { ...process.env, LC_ALL: "C" } });
  return Math.round(1000 * Number(/copied, (\S+) s/.exec(stderr)?.[1]));
}

export async function limitDisks(
  { victims, durationMs }: Scene,
  limit: WriteLimit,
): Promise<string> {
  using limits = new DisposableStack();
  for (const { diskGroup } of victims) limits.use(diskGroup!.limit(limit));
  const timesMs = await Promise.all(victims.map((host) => probe(host, limit)));
  assert(Math.min(...timesMs) >= probeMs / 2, `a probe escaped the limit: ${timesMs} ms`);
  const before = victims.map(({ disk }) => disk.writtenBytes());
  await delay(durationMs);
  const written = victims.map(({ disk }, i) => megabytes(disk.writtenBytes() - before[i]!));
  return `probes took ${timesMs.join(", ")} ms, and the disks then wrote ${written.join(", ")} MB`;
}

export async function fillUp({ victims, durationMs }: Scene, puts: Puts): Promise<string> {
  const { member } = victims[0]!;
  // This takes most of the space without writing it. It includes root's reserve, which the members could use.
  const { bfree, bsize } = statfsSync(member.dataDir);
  await run("fallocate", [
    "-l",
    `${bfree * bsize - writtenBallastBytes}`,
    join(member.dataDir, "ballast"),
  ]);
  // It ends only when a write has failed for lack of space.
  const free = fillDisk(member, 0);
  const done = await putAll(member, puts, durationMs);
  free();
  return `another writer got ENOSPC, and the member then took ${done} of ${puts.count} large puts`;
}

async function revisionOf(member: Member): Promise<number> {
  using client = member.client();
  const status = await client.maintenance.status(member.endpoint).catch(() => undefined);
  return status?.header?.revision ?? Number.NaN;
}

/** Limits the bytes towards the follower, and lets it fall behind by a burst. Ends early if it catches up. */
export async function narrowLink(
  { hosts, victims, network, load, durationMs }: Scene,
  { bytesPerSecond, missedBytes }: Extract<Trouble, { kind: "narrowLink" }>,
): Promise<string> {
  const leader = hosts[0]!;
  const follower = victims[0]!.member;
  const count = missedBytes / linkValueBytes;
  const lag = async (): Promise<number> => {
    const [ahead, behind] = await Promise.all([revisionOf(leader.member), revisionOf(follower)]);
    return ahead - behind;
  };
  const narrow: Condition = { kind: "rate", bytesPerSecond };
  using _rule = network.impose((_, to) => (to === follower.name ? narrow : undefined));
  const fromMs = Date.now();
  const share = { count: count / burstWriters, valueBytes: linkValueBytes, keys: 1 };
  const done = await Promise.all(
    Array.from({ length: burstWriters }, () => putAll(leader.member, share)),
  );
  const lackedBytes =
    linkValueBytes * done.reduce((sum, puts) => sum + puts) - network.affected.rate;
  assert(lackedBytes >= missedBytes / 2, `the follower lacked only ${lackedBytes} bytes`);
  // Its puts take up to half of the link.
  const writer = load(
    [leader],
    "-workload=abuse",
    "-abuse=hot",
    `-pace=${(2 * linkValueBytes) / bytesPerSecond}s`,
    `-value-size=${linkValueBytes}`,
  );
  await begun(writer);
  // NaN while one of the two does not answer.
  let lacking: number;
  do {
    await delay(1000);
    lacking = await lag();
  } while (!(lacking <= lagMax) && Date.now() < fromMs + durationMs);
  const seconds = (Date.now() - fromMs) / 1000;
  const carried = network.affected.rate;
  await finish(writer);
  assert(carried > 0, "the peers' traffic did not pass the proxies");
  assert(
    !(lacking <= lagMax) || seconds >= missedBytes / bytesPerSecond,
    `the follower escaped the limit, and caught up in ${seconds} s`,
  );
  const result = lacking <= lagMax ? "had caught up" : `lacked ${lacking} revisions`;
  return `the follower lacked ${megabytes(lackedBytes)} MB. After ${Math.round(seconds)} s, the link had carried ${megabytes(carried)} MB, and it ${result}`;
}

export async function restartInMemory(
  { victims, durationMs }: Scene,
  { limitBytes, puts }: Extract<Trouble, { kind: "littleMemory" }>,
): Promise<string> {
  const host = victims[0]!;
  const { member, memoryGroup } = host;
  const done = await putAll(member, puts, durationMs);
  // A killed process may not have been reaped yet.
  const hasSurvived = member.running && memoryGroup!.kills() === 0;
  if (hasSurvived) {
    // A watch resumes after its last event. Without one since the last compaction, it would be refused.
    await delay(2000);
    await member.stop("SIGTERM", gracePeriodMs);
    await startAgain(host);
  }
  const peakBytes = memoryGroup!.peakBytes();
  assert(peakBytes >= 0.95 * limitBytes, `the member used only ${mebibytes(peakBytes)} MiB`);
  const start = member.running ? "served again" : "did not start again";
  const fate = hasSurvived ? start : "ended before its stop";
  return `the member reached its limit, took ${done} of ${puts.count} large puts and ${fate}; kills for memory: ${memoryGroup!.kills()}`;
}

/** The agents' own requests are not among the row's figures, so the evidence counts their failures. */
export async function listAtOnce(
  { victims, load }: Scene,
  { agents, mbit }: Extract<Trouble, { kind: "fleet" }>,
): Promise<string> {
  const { member, memoryGroup } = victims[0]!;
  const fromMs = Date.now();
  const served = finish(load(victims, ...fleetFlags("fleetlists", agents), `-mbit=${mbit}`));
  // Agents would wait minutes for a member that has ended.
  const result = await Promise.race([served, member.ended().then(() => undefined)]);
  const seconds = Math.round((Date.now() - fromMs) / 1000);
  if (result === undefined)
    return `the member ended after ${seconds} s; kills for memory: ${memoryGroup!.kills()}`;
  const peak = mebibytes(memoryBytesOf(member.pid!, "VmHWM"));
  return `${result.ops} agents were served in ${seconds} s and ${result.errors} failed, at a peak of ${peak} MiB`;
}
