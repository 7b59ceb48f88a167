// A quiet client beside an abuser, and one offender in a crowd.

import { setTimeout as delay } from "node:timers/promises";
import {
  type Abuser,
  abuserFlags,
  begun,
  enableAuth,
  finish,
  lowestPriority,
  password,
  startLoad,
} from "../../rigs/load.ts";
import type { Member } from "../../rigs/members/member.ts";
import { Client } from "../../src/client/index.ts";
import { ClientsClient } from "../../src/client/noisy-clients/index.ts";
import { ratesOf, type TopQuery } from "../../src/commands/top/rates.ts";
import { periodMs } from "../../src/core/usage/index.ts";
import { leaderOf } from "../cluster.ts";
import { type Outcome, type QuietRequest, quietFiguresOf } from "./figures.ts";
import { type NoisySetup, type NoisyStage, places } from "./stage.ts";

export interface Offender extends Abuser {
  readonly paceMs?: number;
}

export const offenders: readonly Offender[] = [
  { name: "offender: a lister", abuse: "lists", atOnce: 1 },
  { name: "offender: a hot key", abuse: "hot", atOnce: 1 },
  { name: "offender: a leak of leases", abuse: "leases", atOnce: 1, paceMs: 10 },
];

const warmUpMs = 1000;
const searchMs = 15_000;

const query: TopQuery = {
  by: "connection",
  client: "",
  sort: "load",
  spanMs: periodMs,
  agoMs: 0,
  rowsMax: 20,
};

/** Waits until every member has applied what came before. */
async function placesOf(
  { members }: NoisyStage,
  { place, count }: NoisySetup,
): Promise<Record<"abuser" | "quiet", readonly Member[]>> {
  await Promise.all(members.map((member) => member.ready()));
  const leader = await leaderOf(members);
  const ordered = [leader, ...members.filter((member) => member !== leader)];
  const { abuser, quiet } = places[count === 1 ? "same" : place];
  return { abuser: abuser.map((i) => ordered[i]!), quiet: quiet.map((i) => ordered[i]!) };
}

export async function beside(
  stage: NoisyStage,
  setup: NoisySetup,
  abuser: Abuser | undefined,
): Promise<Outcome> {
  await using stack = new AsyncDisposableStack();
  const at = await placesOf(stage, setup);
  const logsIn = abuser?.abuse === "logins";
  if (logsIn && !setup.isSecure) {
    const user = { name: "root", password };
    const endpoints = [at.quiet[0]!.endpoint];
    const root = stack.use(new Client({ endpoints, user, requestTimeoutMs: 60_000 }));
    await enableAuth(at.quiet[0]!, "quiet", "abuser");
    stack.defer(async () => void (await root.auth.disable()));
  }
  const command = (who: "abuser" | "quiet"): string[] =>
    stage.command(at[who], logsIn || setup.isSecure ? who : undefined);
  const drain = `-drain=${5 * setup.seconds}s`;
  const abuse = async (it: Abuser, forMs: number, priority: readonly string[]) => {
    const load = startLoad([...priority, ...command("abuser"), ...abuserFlags(it), drain], stack);
    await begun(load);
    const fromMs = Date.now() + warmUpMs;
    // The large puts end by themselves when they have written enough.
    await Promise.race([load.ended, delay(forMs, undefined, { ref: false })]);
    return { span: { fromMs, toMs: Date.now() }, ...(await finish(load)) };
  };
  const alone = abuser?.abuse === "compares" && (await abuse({ ...abuser, atOnce: 1 }, 1500, []));
  const quiet = startLoad([...command("quiet"), "-workload=quiet", `-logins=${logsIn}`], stack);
  await begun(quiet);
  const forMs = warmUpMs + 1000 * setup.seconds;
  const fromMs = Date.now() + warmUpMs;
  const abused = await (abuser ? abuse(abuser, forMs, lowestPriority) : delay(forMs, undefined));
  const span = abused?.span ?? { fromMs, toMs: Date.now() };
  await finish(quiet);
  if (abused?.lastError) console.error(`  the abuser's last error: ${abused.lastError}`);
  return {
    ...quietFiguresOf(quiet.lines.slice(1, -1) as QuietRequest[], span),
    ...(abused && { rate: abused.rate, abuserFailures: abused.errors }),
    ...(alone && { aloneMs: alone.p50Ms }),
  };
}

/** The seconds until the offender's connection is the first row at its member. Infinity if it never is. */
export async function secondsToTop(
  stage: NoisyStage,
  setup: NoisySetup,
  offender: Offender,
): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const member = (await placesOf(stage, setup)).abuser[0]!;
  const crowdFlags = ["-workload=crowd", "-light", "-clients=1000", "-conns=1000", "-warmup=0s"];
  const crowd = startLoad([...stage.command(stage.members), ...crowdFlags], stack);
  await begun(crowd);
  // The default report covers up to two periods. After them, it has the crowd and nothing earlier.
  await delay(2 * periodMs);
  const command = stage.command([member], setup.isSecure ? "abuser" : undefined);
  const flags = [...abuserFlags(offender), `-pace=${offender.paceMs ?? 0}ms`];
  const address = await begun(startLoad([...command, ...flags], stack));
  const begunMs = performance.now();
  using client = member.client();
  for (; ; await delay(250)) {
    const usage = await new ClientsClient(client).top(member.endpoint, {});
    const clients = ratesOf([{ name: member.name, usage }], query);
    const tookMs = performance.now() - begunMs;
    const rank = clients.findIndex((row) => row.address === address);
    if (rank !== 0 && tookMs < searchMs) continue;
    if (rank !== 0)
      console.error("  the first row:", clients[0], `row ${rank + 1}:`, clients[rank]);
    const { errors, lastError } = await finish(crowd);
    if (errors > 0) console.error(`  ${errors} requests of the crowd failed: ${lastError}`);
    return rank === 0 ? tookMs / 1000 : Infinity;
  }
}
