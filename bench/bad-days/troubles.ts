// Causes each kind of trouble. Nothing here knows which store runs.
// Each function resolves at the trouble's end with its evidence, and throws if the trouble had no effect.

import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { begun, finish } from "../../rigs/load.ts";
import { CpuGroups } from "../../rigs/machine/cgroups.ts";
import { threadStatesOf } from "../../rigs/machine/proc.ts";
import type { Condition } from "../../rigs/network/network.ts";
import { fillUp, limitDisks, listAtOnce, narrowLink, restartInMemory } from "./limits.ts";
import type { Row, Stutter, Trouble } from "./rows.ts";
import { gracePeriodMs, type Host, type Scene, type Stage, startAgain } from "./stage.ts";

const backlogValueBytes = 400_000;
/** Without a queue, a put takes a few milliseconds, and a login less than a tenth of a second. */
const leastFloodMeanMs = { puts: 100, logins: 500 };

async function slowDisks({ victims, durationMs }: Scene, delayMs: number): Promise<string> {
  for (const { syncs } of victims) syncs!.setDelay(delayMs);
  await delay(durationMs);
  for (const { syncs } of victims) syncs!.setDelay(0);
  const counts = victims.map(({ syncs }) => syncs!.delayed);
  assert(!counts.includes(0), "no sync of a member was delayed");
  return `delayed syncs: ${counts.join(", ")}`;
}

const halts = {
  hungDisk: {
    threadState: "D",
    begin: ({ disk }: Host) => disk.freeze(),
    end: ({ disk }: Host) => disk.thaw(),
  },
  pause: {
    threadState: "T",
    begin: async ({ member }: Host) => member.signal("SIGSTOP"),
    end: async ({ member }: Host) => member.signal("SIGCONT"),
  },
};

async function halt(
  { victims, durationMs }: Scene,
  kind: keyof typeof halts,
  { onMs, offMs }: Stutter = { onMs: durationMs, offMs: 0 },
): Promise<string> {
  const { threadState, begin, end } = halts[kind];
  const turns = Math.ceil(durationMs / (onMs + offMs));
  let caught = 0;
  for (let turn = 0; turn < turns; turn++) {
    if (turn > 0) await delay(offMs);
    await Promise.all(victims.map(begin));
    await delay(onMs);
    // If all disks hang, a member may get nothing to write. So one blocked member is enough.
    const blocked = victims.filter(({ member }) =>
      threadStatesOf(member.pid!).includes(threadState),
    );
    assert(blocked.length > 0, `no thread of a member was in state ${threadState}`);
    caught += blocked.length;
    await Promise.all(victims.map(end));
  }
  return `a thread in state ${threadState} in ${caught} of ${turns * victims.length} halts`;
}

async function hangWithBacklog(scene: Scene, leastBytes: number): Promise<string> {
  const healthy = scene.hosts.filter((host) => !scene.victims.includes(host));
  const writer = scene.load(
    healthy,
    "-workload=abuse",
    "-abuse=hot",
    "-clients=4",
    "-pace=1s",
    `-value-size=${backlogValueBytes}`,
  );
  await begun(writer);
  const evidence = await halt(scene, "hungDisk");
  const bytes = (await finish(writer)).ops * backlogValueBytes;
  assert(bytes >= leastBytes, `only ${bytes} bytes were written during the hang`);
  return `${evidence}, and ${bytes / 1e6} MB were written meanwhile`;
}

async function disturbLinks(
  { victims, network, durationMs }: Scene,
  direction: "inbound" | "outbound" | "both",
  condition: Condition,
): Promise<string> {
  const names = victims.map(({ member }) => member.name);
  using _rule = network.impose((from, to) => {
    const ends = { inbound: [to], outbound: [from], both: [from, to] }[direction];
    return ends.some((end) => names.includes(end)) ? condition : undefined;
  });
  await delay(durationMs);
  const count = network.affected[condition.kind];
  assert(count > 0, "the peers' traffic did not pass the proxies");
  return `${count} ${condition.kind === "delay" ? "delayed chunks" : "stalled connections"}`;
}

async function throttle({ victims, durationMs }: Scene, coreShare: number): Promise<string> {
  using groups = new CpuGroups(victims.map(({ member }) => member.pid!));
  groups.limit(coreShare);
  await delay(durationMs);
  const periods = groups.throttledPeriods();
  assert(periods > 0, "the member never reached its CPU limit");
  return `throttled in ${periods} periods of 100 ms`;
}

async function flood(
  { victims, load, durationMs }: Scene,
  { of, atOnce, connections }: Extract<Trouble, { kind: "flood" }>,
): Promise<string> {
  const crowd = load(
    victims,
    "-workload=abuse",
    `-abuse=${of}`,
    `-clients=${atOnce}`,
    `-conns=${connections}`,
  );
  await begun(crowd);
  await delay(durationMs);
  const { ops, errors, p50Ms } = await finish(crowd);
  const evidence = `${ops} ${of} took ${Math.round(p50Ms)} ms in the median, and ${errors} failed or were given up`;
  // Little's law. The median hides a queue that serves its newest request first.
  const meanMs = (atOnce * durationMs) / (ops + errors);
  assert(meanMs >= leastFloodMeanMs[of], `the flood met no queue: ${evidence}`);
  return evidence;
}

/** The leader restarts last. The row's time is divided among the pauses between the restarts. */
async function restart({ victims, durationMs }: Scene): Promise<string> {
  const timesMs: number[] = [];
  for (const { member, start } of victims.toReversed()) {
    if (timesMs.length > 0) await delay(durationMs / (victims.length - 1));
    const oldPid = member.pid;
    const stoppedMs = Date.now();
    await member.stop("SIGTERM", gracePeriodMs);
    start();
    await member.ready();
    assert(member.pid !== oldPid, "a member kept its process");
    timesMs.push(Date.now() - stoppedMs);
  }
  return `new processes served ${timesMs.join(", ")} ms after SIGTERM`;
}

async function stopDuringWrites(
  { victims, network, durationMs }: Scene,
  delayMs: number,
): Promise<string> {
  const host = victims[0]!;
  const { member } = host;
  const timeOf = async (work: () => Promise<unknown>): Promise<number> => {
    const fromMs = Date.now();
    await work();
    return Date.now() - fromMs;
  };
  using rule = network.impose((...ends) =>
    ends.includes(member.name) ? { kind: "delay", ms: delayMs } : undefined,
  );
  await delay(durationMs);
  const putMs = await timeOf(async () => {
    using client = member.client();
    await client.kv.put("/probe", "");
  });
  assert(putMs >= 2 * delayMs, `a put at the member took only ${putMs} ms`);
  const stopMs = await timeOf(() => member.stop("SIGTERM", gracePeriodMs));
  rule[Symbol.dispose]();
  await startAgain(host);
  return `a put at the member took ${putMs} ms just before SIGTERM, and the stop ${stopMs} ms`;
}

export function cause({ trouble, victims, seconds }: Row, stage: Stage): Promise<string> {
  const { hosts } = stage;
  const chosen = { leader: hosts.slice(0, 1), follower: hosts.slice(1, 2), all: hosts }[victims];
  const scene = { ...stage, victims: chosen, durationMs: 1000 * seconds };
  switch (trouble.kind) {
    case "slowDisk":
      return slowDisks(scene, trouble.delayMs);
    case "hungDisk":
    case "pause":
      return halt(scene, trouble.kind, trouble.stutter);
    case "hungDiskWithBacklog":
      return hangWithBacklog(scene, trouble.leastBytes);
    case "slowLinks":
      return disturbLinks(scene, "both", { kind: "delay", ms: trouble.delayMs });
    case "oneWayLinks":
      return disturbLinks(scene, trouble.blocked, { kind: "stall" });
    case "throttle":
      return throttle(scene, trouble.coreShare);
    case "flood":
      return flood(scene, trouble);
    case "restart":
      return restart(scene);
    case "limitedDisk":
      return limitDisks(scene, trouble.limit);
    case "fullDisk":
      return fillUp(scene, trouble.puts);
    case "narrowLink":
      return narrowLink(scene, trouble);
    case "littleMemory":
      return restartInMemory(scene, trouble);
    case "fleet":
      return listAtOnce(scene, trouble);
    case "stopDuringWrites":
      return stopDuringWrites(scene, trouble.delayMs);
  }
}
