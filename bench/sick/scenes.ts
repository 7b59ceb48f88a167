// The scenes of a hung and of a slow disk. Each runs on a new cluster.

import { setTimeout as delay } from "node:timers/promises";
import type { Load } from "../../rigs/load.ts";
import type { Member } from "../../rigs/members/member.ts";
import { until } from "../../rigs/until.ts";
import { figuresOf, type Sighting, type Span, staleMs } from "./figures.ts";
import { createStage, type Setup, type Stage } from "./stage.ts";

export interface Cell {
  readonly text: string;
  /** Whether the figure is what Quoin promises. */
  readonly isGood: boolean;
}

export interface Scene {
  readonly name: string;
  readonly kind: keyof typeof columns;
  /** Returns a cell for each column of its kind. */
  readonly run: (setup: Setup) => Promise<Cell[]>;
}

export const columns = {
  hung: [
    "puts that fail",
    "puts/s before, of 250",
    "rate, of the rate before",
    "stale watches, of ten",
    "lost leases, of ten",
    "a new lease expires",
    "serves after the thaw, s",
  ],
  slow: ["usual p99 of puts, ms", "p99 from 15 s on, ms", "puts that fail"],
} as const;

type Role = "leader" | "follower";

const hungFromMs = 5000;
const thawMs = 20_000;
const slowSyncMs = 200;
const slowFromMs = 15_000;
const slowSpanMs = 15_000;

const cell = (text: string | number, isGood = true): Cell => ({ text: String(text), isGood });
const failures = (share: number): Cell =>
  cell(`${share === 0 ? 0 : (100 * share).toFixed(1)} %`, share === 0);

/** Starts the ten clients, and returns once they have put for a warm-up and for the span `usual`. */
async function startClients(
  stage: Stage,
  usualMs: number,
): Promise<{ load: Load; sightings: readonly Sighting[]; usual: Span }> {
  const load = stage.load("-workload=sick", "-clients=10", "-warmup=0s");
  await Promise.race([load.ended, until("the clients", () => load.lines.length > 0)]);
  load.input.write("put\n");
  await delay(3000);
  const fromMs = Date.now();
  // The puts of the span end before the trouble begins.
  await delay(usualMs + 200);
  return { load, sightings: load.lines as Sighting[], usual: { fromMs, toMs: fromMs + usualMs } };
}

/** Whether a lease that the member grants now has expired by `endMs`. */
async function leaseExpires(member: Member, endMs: number): Promise<boolean> {
  using client = member.client();
  const options = { timeoutMs: 1000 };
  let id: Awaited<ReturnType<typeof client.lease.grant>>["id"] | undefined;
  for (; Date.now() < endMs; await delay(250)) {
    try {
      id ??= (await client.lease.grant(2, options)).id;
      const { leases } = await client.lease.leases(options);
      if (!leases.some((lease) => lease.id === id)) return true;
    } catch {
      // The cluster may be without a leader for a while.
    }
  }
  return false;
}

/** With `idleMs`, the clients pause their puts before the hang, and go on so long after it. */
async function hang(setup: Setup, role: Role, idleMs?: number): Promise<Cell[]> {
  await using stack = new AsyncDisposableStack();
  const stage = await createStage(setup, stack);
  const { member, disk } = stage.hosts[role === "leader" ? 0 : 1];
  const { load, sightings, usual } = await startClients(stage, 3000);
  if (idleMs !== undefined) {
    load.input.write("pause\n");
    await delay(3000);
  }
  await disk.freeze();
  const hungMs = Date.now();
  const reach = (ms: number): Promise<void> => delay(Math.max(0, hungMs + ms - Date.now()));
  await reach(idleMs ?? 0);
  load.input.write("put\n");
  await reach(hungFromMs);
  // The last put and its event must be overdue before the thaw can rescue them.
  const span = { fromMs: Date.now(), toMs: hungMs + thawMs - 1000 - staleMs };
  const expires = await leaseExpires(stage.hosts[2].member, span.toMs);
  await reach(thawMs);
  await disk.thaw();
  const thawedMs = Date.now();
  const back = await member.ready().then(
    () => cell(((Date.now() - thawedMs) / 1000).toFixed(1)),
    () => cell("not in 60", false),
  );
  load.input.end();
  await load.ended;
  const { failedShare, putsPerSecond, staleWatches } = figuresOf(sightings, span);
  const usualRate = figuresOf(sightings, usual).putsPerSecond;
  const lost = sightings.filter(({ kind }) => kind === "lost").length;
  return [
    failures(failedShare),
    cell(Math.round(usualRate)),
    cell(`${Math.round((100 * putsPerSecond) / usualRate)} %`),
    cell(staleWatches, staleWatches === 0),
    cell(lost, lost === 0),
    cell(expires ? "yes" : "no", expires),
    back,
  ];
}

async function slowDown(setup: Setup, role: Role): Promise<Cell[]> {
  await using stack = new AsyncDisposableStack();
  const stage = await createStage(setup, stack, { canBeSlow: true });
  const { load, sightings, usual } = await startClients(stage, slowSpanMs);
  stage.hosts[role === "leader" ? 0 : 1].syncs!.setDelay(slowSyncMs);
  const fromMs = Date.now() + slowFromMs;
  await delay(slowFromMs + slowSpanMs);
  load.input.end();
  await load.ended;
  const usualMs = figuresOf(sightings, usual).p99Ms;
  const { p99Ms, failedShare } = figuresOf(sightings, { fromMs, toMs: fromMs + slowSpanMs });
  return [
    // On a machine that is slower than this, a slow disk would pass unnoticed.
    cell(usualMs.toFixed(1), 2 * usualMs < slowSyncMs),
    cell(p99Ms.toFixed(1), p99Ms <= 2 * usualMs),
    failures(failedShare),
  ];
}

export function scenesOf(idleMs: number): Scene[] {
  return (["leader", "follower"] as const).flatMap((role): Scene[] => [
    { name: `hung ${role}, idle`, kind: "hung", run: (setup) => hang(setup, role, idleMs) },
    { name: `hung ${role}, under load`, kind: "hung", run: (setup) => hang(setup, role) },
    { name: `slow ${role}`, kind: "slow", run: (setup) => slowDown(setup, role) },
  ]);
}
