/** A scenario in which a member joins under continuous writes. */
import { rpcpb } from "../../../src/proto/index.ts";
import * as realModule from "../../../src/server/index.ts";
import { calmNetwork } from "../ports/network.ts";
import { Violation, World } from "../world.ts";
import { type ServerModule, World2 } from "./cluster.ts";
import type { MemberSwarm } from "./swarm.ts";
import { urlOf } from "./transport.ts";

export interface NewcomerOutcome {
  /** The new member is at most one second behind the leader. */
  readonly inStep: boolean;
  /** Snapshots that it has installed. */
  readonly snapshots: number;
}

/** Raft keeps only a few entries in memory, and hundreds are written during a snapshot transfer. */
const swarm: MemberSwarm = {
  voters: 1,
  faults: new Set(),
  network: { ...calmNetwork, fifo: true, delayMinUs: 250_000 },
  heartbeatMs: 50,
  electionMs: 500,
  snapshotCount: 20,
  catchupEntries: 1,
  tierBytes: 1 << 20,
  walSegmentBytes: 5_000,
  recentLogBytes: 2_000,
  syncUs: 200,
  engineUs: 5_000,
  strict: false,
  compaction: { batch: 1000, sleepMs: 0 },
  clients: 0,
  keys: 0,
  valueBytes: 0,
  maxRequestBytes: 1_572_864,
  thinkUs: 0,
  calmThinkUs: 0,
  nemesisUs: 0,
  safetyUs: 0,
  safetyEvents: 0,
  livenessUs: 0,
};

/** Returns the new member's state after five seconds. */
export async function joinUnderLoad(
  seed: string,
  module: ServerModule = realModule,
): Promise<NewcomerOutcome> {
  const world = new World(`newcomer/${seed}`);
  const w = new World2(world, swarm, module);
  const run = async (ms: number, what: string, done: () => boolean): Promise<void> => {
    if (!(await world.runAsync(world.nowUs + ms * 1000, done))) throw new Violation(`no ${what}`);
  };
  for (let i = 0; i < 5; i++) write(w, i);
  try {
    await run(10_000, "leader that has cut its log", () => {
      return w.leader() !== undefined && (w.witness.said.get("saved snapshot to disk") ?? 0) > 2;
    });
    w.leader()?.member?.membership.add([urlOf(2)], true, (error) => {
      const cluster = w.initialClusterFor(2);
      if (error !== undefined || cluster === undefined) w.fail(`m2 is not taken in: ${error}`);
      else w.addHost(2, { state: "existing", cluster });
    });
    await world.runAsync(world.nowUs + 4_000_000);
    const goal = w.leader()?.member?.appliedIndex ?? Number.POSITIVE_INFINITY;
    await world.runAsync(world.nowUs + 1_000_000);
    const inStep = (w.hosts.get(2)?.member?.appliedIndex ?? 0) >= goal;
    return { inStep, snapshots: w.witness.said.get("applied snapshot") ?? 0 };
  } finally {
    for (const h of w.list) world.end(h.actor);
  }
}

/** Writes the key repeatedly until the run ends. */
function write(w: World2, key: number): void {
  const request = rpcpb.newPutRequest({ key: Buffer.from(`k${key}`), value: Buffer.alloc(100) });
  const again = () => w.world.after(2_000, undefined, "client", () => write(w, key));
  const member = w.leader()?.member;
  if (member === undefined) again();
  else member.proposals.put(request, rpcpb.encodePutRequest(request), again);
}
