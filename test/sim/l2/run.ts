// Runs one seed of the full-member simulation (level 2).

import * as realModule from "../../../src/server/index.ts";
import type { RunOutcome } from "../l1/run.ts";
import { calmNetwork } from "../ports/network.ts";
import { Violation, World } from "../world.ts";
import { Archiver } from "./archiver.ts";
import { startAuthAdmin } from "./auth-admin.ts";
import { Backups } from "./backups.ts";
import { Budgets } from "./budgets.ts";
import { startBulkClient } from "./bulk-client.ts";
import { Clients } from "./clients.ts";
import { type ServerModule, World2 } from "./cluster.ts";
import { allKeys, differs } from "./compare.ts";
import { countSlots } from "./cuts.ts";
import { damageDisks } from "./damage.ts";
import { DiskTrouble } from "./disk-trouble.ts";
import { startLeaseHolders } from "./lease-holders.ts";
import { troubleLogReads } from "./log-reads.ts";
import { troubleMachines } from "./machine-trouble.ts";
import { MemberNemesis } from "./nemesis.ts";
import { countCrossings } from "./old-age.ts";
import { pauseWhenOutrun } from "./outrun.ts";
import { crashBeforeCut, missNewPassword } from "./scenes.ts";
import { hangForGood } from "./sick-disks.ts";
import {
  type MemberFault,
  type MemberSwarm,
  memberSwarmOf,
  namedSwarm,
  sourceOf,
} from "./swarm.ts";
import { startTenants } from "./tenants/tenants.ts";
import { Threads } from "./threads.ts";
import { TokenClients } from "./token-clients.ts";
import { V2Clients } from "./v2-clients.ts";
import { Watcher } from "./watchers.ts";

/** Adds counts of what the members did. */
export interface MemberOutcome extends RunOutcome {
  readonly deeds: {
    readonly watched: number;
    readonly expired: number;
    readonly installs: number;
    readonly cuts: number;
    readonly segments: number;
    readonly boots: number;
    /** Failed syncs and writes of a log. */
    readonly diskFaults: number;
  };
  /** How often each trouble of the seed's families happened. */
  readonly troubles: Readonly<Record<string, number>>;
}

export interface MemberRunOptions {
  readonly module?: ServerModule;
  readonly untilMs?: number;
  readonly without?: readonly MemberFault[];
}

/** Runs the safety phase (faults and load), then the liveness phase (the cluster must converge). */
export async function runMembers(
  seed: string,
  options: MemberRunOptions = {},
): Promise<MemberOutcome> {
  const world = new World(`l2/${sourceOf(seed)}`);
  const drawn = memberSwarmOf(world.random.fork("swarm"));
  const swarm = narrowed(namedSwarm(seed, drawn), options.without);
  const rejections = catchRejections();
  let w: World2 | undefined;
  let error: string | undefined;
  let watchers: Watcher[] = [];
  try {
    w = new World2(world, swarm, options.module ?? realModule);
    const limitUs = (options.untilMs ?? Number.MAX_SAFE_INTEGER / 1000) * 1000;
    rejections.onFirst = (text) => w?.fail(text);
    const clients = new Clients(w);
    const v2 = swarm.faults.has("v2") ? new V2Clients(w) : undefined;
    const budgets = swarm.faults.has("budgets") ? new Budgets(w) : undefined;
    if (budgets !== undefined) startBulkClient(w);
    if (swarm.faults.has("small")) pauseWhenOutrun(w, () => budgets?.restartCatchUp());
    if (swarm.faults.has("checkpoints")) startLeaseHolders(w);
    if (swarm.faults.has("quotas")) startTenants(w);
    const auth = swarm.faults.has("auth") ? startAuthAdmin(w) : undefined;
    const threads = swarm.faults.has("threads") ? new Threads(w) : undefined;
    const tokens =
      auth && swarm.faults.has("tokens") ? new TokenClients(w, auth, threads) : undefined;
    const count = swarm.faults.has("watch") || threads !== undefined ? 4 : 0;
    // Watchers have no token, so under authentication they bypass the API.
    const via = auth === undefined ? threads : undefined;
    watchers = Array.from(
      { length: count },
      (_, i) => new Watcher(w as World2, i + 1, budgets, via),
    );
    const backups = swarm.faults.has("backup") ? new Backups(w) : undefined;
    const archiver = swarm.faults.has("archive") ? new Archiver(w) : undefined;
    const nemesis = new MemberNemesis(w);
    const disks = swarm.faults.has("disk") ? new DiskTrouble(w) : undefined;
    troubleMachines(w);
    if (swarm.faults.has("reread")) troubleLogReads(w);
    if (swarm.faults.has("rota")) countSlots(w);
    await world.runAsync(
      Math.min(swarm.safetyUs, limitUs),
      () => world.events > swarm.safetyEvents,
    );
    nemesis.stop();
    disks?.stop();
    if (world.nowUs < limitUs)
      await liveness(w, { clients, v2, tokens, watchers, backups, archiver, budgets }, limitUs);
  } catch (e) {
    if (!(e instanceof Error)) throw e;
    error = e instanceof Violation ? e.message : `${e.name}: ${e.message}\n${e.stack}`;
  } finally {
    // Stop all simulated processes.
    for (const h of w?.list ?? []) world.end(h.actor);
    w?.connections?.close();
    await new Promise<void>((resolve) => setImmediate(resolve));
    rejections.dispose();
  }
  w?.happened("duplicated message", w.network.duplicated);
  const witness = w?.witness;
  return {
    seed,
    ok: error === undefined,
    error,
    traceHash: world.traceHash,
    events: world.events,
    virtualMs: Math.floor(world.nowUs / 1000),
    elections: witness?.elections ?? 0,
    committed: witness?.lastIndex ?? 0,
    writes: witness?.writes ?? 0,
    reads: witness?.reads ?? 0,
    deeds: deedsOf(w),
    troubles: Object.fromEntries(w?.troubles ?? []),
    members:
      error === undefined
        ? []
        : [...(w?.list.map((h) => h.describe()) ?? []), ...watchers.map((x) => x.describe())],
    history: error === undefined ? [] : world.history(),
  };
}

function deedsOf(w: World2 | undefined): MemberOutcome["deeds"] {
  const witness = w?.witness;
  return {
    watched: witness?.events ?? 0,
    expired: witness?.expired ?? 0,
    installs: witness?.said.get("applied snapshot") ?? 0,
    cuts: witness?.said.get("saved snapshot to disk") ?? 0,
    segments: witness?.said.get("created a new WAL segment") ?? 0,
    diskFaults: w?.list.reduce((sum, h) => sum + h.disk.faults.happened, 0) ?? 0,
    boots:
      (witness?.said.get("starting local member") ?? 0) +
      (witness?.said.get("restarting local member") ?? 0),
  };
}

function narrowed(swarm: MemberSwarm, without: readonly MemberFault[] = []): MemberSwarm {
  const faults = new Set([...swarm.faults].filter((f) => !without.includes(f)));
  const lossPercent = faults.has("loss") ? swarm.network.lossPercent : 0;
  const duplicatePercent = faults.has("dup") ? swarm.network.duplicatePercent : 0;
  return { ...swarm, faults, network: { ...swarm.network, lossPercent, duplicatePercent } };
}

/** Fails the run on an unhandled rejection, which would end the process in production. */
function catchRejections() {
  const others = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection");
  const state = {
    onFirst: (_text: string): void => undefined,
    dispose: (): void => {
      process.removeListener("unhandledRejection", listener);
      for (const l of others) process.on("unhandledRejection", l);
    },
  };
  const listener = (e: unknown): void => {
    state.onFirst(
      e instanceof Violation ? e.message : `unhandled rejection: ${(e as Error)?.stack}`,
    );
  };
  process.on("unhandledRejection", listener);
  return state;
}

/** The clients and checkers of a run. */
interface Load {
  readonly clients: Clients;
  readonly v2: V2Clients | undefined;
  readonly tokens: TokenClients | undefined;
  readonly watchers: readonly Watcher[];
  readonly backups: Backups | undefined;
  readonly archiver: Archiver | undefined;
  readonly budgets: Budgets | undefined;
}

async function liveness(w: World2, load: Load, limitUs: number): Promise<void> {
  const { clients, v2, tokens, watchers, backups, budgets } = load;
  const { world, network, witness } = w;
  world.note("liveness phase");
  w.calm = true;
  for (const f of w.onCalm) f();
  network.heal();
  network.faults = { ...calmNetwork, fifo: true };
  for (const h of w.list) {
    if (h.actor.paused) world.resume(h.actor);
    if (!h.running && !h.removed) h.start();
  }
  const deadline = (): number =>
    Math.min(world.nowUs + w.swarm.livenessUs + compactionUs(w), limitUs);
  let until = deadline();
  const wait = async (what: string, done: () => boolean): Promise<void> => {
    if (await world.runAsync(until, done)) return;
    if (world.nowUs < limitUs) throw new Violation(`after everything healed: no ${what}`);
  };
  const { writes, reads } = witness;
  await wait("progress", () => witness.writes > writes + 5 && witness.reads > reads + 5);
  if (w.swarm.faults.has("busy") || budgets !== undefined) {
    await wait("convergence while clients write", keepsUp(w));
    budgets?.caughtUp();
  }
  const renew = (): void => {
    until = deadline();
  };
  const allStepAside = !w.swarm.faults.has("off") && !w.swarm.faults.has("bare");
  if (w.swarm.faults.has("sick") && allStepAside) {
    await hangForGood(w, clients, wait, renew);
    renew();
  }
  if (w.swarm.faults.has("damage")) await damageDisks(w, wait, renew);
  clients.stop();
  await wait("answer to what was asked", () => clients.pending.size === 0);
  await tokens?.finish(wait);
  await v2?.finish(wait);
  await wait("convergence", () => converged(w));
  stopStrangers(w);
  await backups?.finish(wait);
  await load.archiver?.finish(wait);
  await wait("end of watchers' catching up", () => watchers.every((x) => x.caughtUp));
  if (v2 !== undefined) await wait("end of v2 watchers' catching up", () => v2.isWatchedToEnd);
  await compareAll(w, wait);
  await wait("expiry of the leases", () => !witness.hasShortLease);
  // Admission counts a lost write of a tenant or the bulk client until its timeout.
  const isIdle = (): boolean => w.serving.every((h) => h.member?.counts.proposalsPending === 0);
  if (!w.swarm.faults.has("bare")) await wait("end of the pending writes", isIdle);
  clients.checkEnd();
  countCrossings(w);
  if (w.swarm.faults.has("scenes")) {
    if (tokens !== undefined) await missNewPassword(w, wait, tokens);
    if (budgets !== undefined) await crashBeforeCut(w, wait);
  }
  if (world.nowUs < limitUs) await budgets?.atRest();
}

/** Extra time for physical compaction, which pauses between rows in "slices" runs. */
function compactionUs({ swarm, witness }: World2): number {
  if (!swarm.faults.has("slices")) return 0;
  const { batch, sleepMs } = swarm.compaction;
  const { revision, firstRevision } = witness.model;
  // A revision has about two rows at most, on average.
  return Math.ceil((2 * (revision - firstRevision + 1)) / batch) * sleepMs * 1000;
}

/**
 * Stops members that never learned of their removal, as an administrator would. As in etcd, they
 * would otherwise wait forever. Their watchers move to other members.
 */
function stopStrangers(w: World2): void {
  const slots = w.configuration().map((m) => m.slot);
  for (const h of w.list) {
    if (slots.includes(h.slot)) continue;
    h.removed = true;
    h.crash("is no member", false);
  }
}

/**
 * Returns a condition that holds once all members have applied, within a second, what the leader had
 * applied at the start of that second.
 */
function keepsUp(w: World2): () => boolean {
  let goal = Number.POSITIVE_INFINITY;
  let untilUs = 0;
  return () => {
    if (w.world.nowUs > untilUs) {
      goal = w.leader()?.member?.appliedIndex ?? Number.POSITIVE_INFINITY;
      untilUs = w.world.nowUs + 1_000_000;
      if (w.slowestIndex() + 10 < goal) w.happened("member catches up under load");
    }
    return w.slowestIndex() >= goal;
  };
}

function converged(w: World2): boolean {
  const leader = w.leader()?.member;
  if (leader === undefined || leader.commitIndex !== leader.appliedIndex) return false;
  return w.configuration().every(({ slot }) => {
    const host = w.hosts.get(slot);
    if (host === undefined) return true;
    const m = host.member;
    return m !== undefined && m.appliedIndex === leader.appliedIndex && !m.state.restoring;
  });
}

/** Every member has the witness's keys, and the same hash over its whole history. */
async function compareAll(
  w: World2,
  wait: (what: string, done: () => boolean) => Promise<void>,
): Promise<void> {
  const { witness } = w;
  const { model } = witness;
  let due = 0;
  for (const h of w.serving) {
    if (h.member === undefined) continue;
    due++;
    h.member.reads.hashKv(0).then(
      (r) => {
        due--;
        witness.hashed(h.name, r);
      },
      (e: Error) => w.fail(`${h.name} does not hash: ${e.stack}`),
    );
    due++;
    h.member.reads.range(allKeys, (error, value) => {
      due--;
      const wrong = differs(value?.kvs ?? [], model.all(value?.revision ?? 0));
      const { appliedIndex } = h.member ?? {};
      if (error !== undefined) w.fail(`${h.name} does not read: ${error.message}`);
      else if (wrong !== undefined) w.fail(`${h.name} at the end (${appliedIndex}): ${wrong}`);
    });
  }
  await wait("end of hashing", () => due === 0);
}
