// Runs the trial that its argument describes, and prints the outcome. Both are JSON.
// Each trial has its own process, so that the set-up of another one cannot stall its proxies and timers.

import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { begun, finish } from "../../rigs/load.ts";
import { watchProcessors } from "../../rigs/machine/processors.ts";
import { until } from "../../rigs/until.ts";
import { leaderOf } from "../cluster.ts";
import { exitOnSignals } from "../processes.ts";
import type { Sighting, Span } from "../sick/figures.ts";
import {
  type Counts,
  countsOf,
  dueMsOf,
  isBad,
  kindOf,
  type Outcome,
  putTimesOf,
} from "./figures.ts";
import { type ClientKind, isAboutLimits, type Row, type Traffic } from "./rows.ts";
import { createStage, type Trial } from "./stage.ts";
import { cause } from "./troubles.ts";

const warmUpMs = 3000;
/** Catching up takes processor time, so the troubles of several trials must not end together. */
const staggerMs = 2500;
/** A trouble is in place after this time. */
const onsetMs = 1000;
/** The clients must be well for so long. In that time, each also learns whether its lease is left. */
const calmMs = 4000;
const recoveryMsMax = 40_000;

/** If all disks or links are slow, a faster put shows that the store's log has escaped the trouble. */
function checkNoEscape(
  { trouble, victims }: Row,
  sightings: readonly Sighting[],
  span: Span,
): void {
  if (victims !== "all" || !("delayMs" in trouble)) return;
  const fast = sightings
    .filter(({ kind, revision }) => kind === "put" && revision > 0)
    .filter(
      (put) =>
        dueMsOf(put) > span.fromMs + trouble.delayMs && put.atMs < span.toMs - trouble.delayMs,
    )
    .find(({ tookMs }) => tookMs < trouble.delayMs);
  assert(fast === undefined, `a put took only ${fast?.tookMs} ms during the trouble`);
}

/** Whether each client has lately seen events and prompt answers, and no failure. */
function areWell(sightings: readonly Sighting[], { kinds, members }: Traffic): boolean {
  const recent = sightings.filter(({ atMs }) => atMs > Date.now() - warmUpMs);
  const allSaw = (wanted: Sighting["kind"]): boolean =>
    new Set(recent.filter(({ kind }) => kind === wanted).map(({ client }) => client)).size ===
    kinds.length * members;
  return allSaw("put") && allSaw("event") && !recent.some(isBad);
}

function errorsOf(sightings: readonly Sighting[], traffic: Traffic): Outcome["errors"] {
  const errors: Record<string, number> = {};
  for (const { kind, client, error = kind === "lost" ? "its lease" : undefined } of sightings) {
    if (error === undefined) continue;
    const what = `${kindOf(traffic, client)} from member ${client % traffic.members}, ${kind}: ${error.replace(/:\d{5}\b/g, "")}`;
    errors[what] = (errors[what] ?? 0) + 1;
  }
  return errors;
}

/**
 * Waits until the trials beside this one have come as far, and returns its number among them.
 * Starting and removing a cluster would disturb their figures.
 */
async function meetOthers(): Promise<number> {
  console.log("waiting");
  return Number(String(await once(process.stdin, "data")));
}

async function run(trial: Trial): Promise<Outcome> {
  const {
    row,
    row: { traffic },
  } = trial;
  await using stack = new AsyncDisposableStack();
  const stage = await createStage(trial, stack);
  const members = stage.hosts.map(({ member }) => member);
  await delay(staggerMs * (await meetOthers()));
  const clients = stage.load(
    stage.hosts,
    "-workload=steady",
    `-kinds=${traffic.kinds.join(",")}`,
    `-puts=${traffic.putsPerSecond}`,
    `-gets=${traffic.getsPerSecond}`,
    `-value-size=${traffic.valueBytes}`,
    `-timeout=${traffic.timeoutMs}ms`,
  );
  await begun(clients);
  const sightings = clients.lines as Sighting[];
  const beginRequests = (): void => void clients.input.write("begin\n");
  if (!traffic.isIdleBefore) beginRequests();
  await delay(warmUpMs);
  if (!traffic.isIdleBefore)
    await until(
      "the clients to be well before the trouble",
      () => areWell(sightings, traffic),
      30,
      500,
    );
  assert(!sightings.some(({ kind }) => kind === "lost"), "a lease was lost before the trouble");
  if (row.victims !== "all")
    assert((await leaderOf(members)) === members[0], "the leader changed before the trouble");

  const processors = watchProcessors();
  const fromMs = Date.now();
  if (traffic.isIdleBefore) setTimeout(beginRequests, onsetMs);
  const evidence = await cause(row, stage);
  const span = { fromMs, toMs: Date.now() };

  const count = (kind: ClientKind): Counts => countsOf(sightings, traffic, kind, span, Date.now());
  // A request shows up only when it ends, which can take its whole timeout.
  for (let recoveryMs = 0; ;) {
    const leftMs =
      span.toMs + Math.min(recoveryMs + traffic.timeoutMs + calmMs, recoveryMsMax) - Date.now();
    if (leftMs <= 0) break;
    await delay(leftMs);
    recoveryMs = 1000 * Math.max(...traffic.kinds.map((kind) => count(kind).recoverySeconds));
  }
  await finish(clients);
  checkNoEscape(row, sightings, span);
  const ended = members.filter(({ running }) => !running);
  assert(isAboutLimits(row) || ended.length === 0, `a member has ended:\n${ended[0]?.logTail(5)}`);
  const counts = Object.fromEntries(traffic.kinds.map((kind) => [kind, count(kind)]));
  const idleShare = processors().idle;
  await meetOthers();
  process.stdin.destroy();
  return {
    counts,
    endedMembers: ended.length,
    ...putTimesOf(sightings, traffic, span),
    evidence,
    idleShare,
    errors: errorsOf(sightings, traffic),
  };
}

exitOnSignals();
try {
  console.log(JSON.stringify(await run(JSON.parse(process.argv[2]!))));
} catch (error) {
  console.error(error instanceof assert.AssertionError ? error.message : error);
  process.exit(1);
}
