// The long run. docs/testing.md#the-long-run says what it checks.

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { levelsOf, type Sample } from "../../rigs/levels.ts";
import { root, TestS3, until } from "../rig/index.ts";
import { Chores } from "./chores.ts";
import { findSubjects, measure } from "./gauges.ts";
import { startKubernetesLoad } from "./kubernetes-load.ts";
import { changeLeader } from "./leaders.ts";
import { checkRestore } from "./restore.ts";
import { backups, bucket, cluster, schedule, standby, startSite, windowMinutes } from "./site.ts";
import { ports, Tally } from "./tally.ts";
import { Witness } from "./witness.ts";

const { values } = parseArgs({ options: { minutes: { type: "string", default: "100" } } });
assert.match(
  values.minutes,
  /^[1-9]\d{0,3}$/,
  `set --minutes to 1 to 9999; it is "${values.minutes}"`,
);
const lengthMs = Number(values.minutes) * 60_000;
const samplesFile = `${root}/.out/long-run.json`;
mkdirSync(`${root}/.out`, { recursive: true });

await using stack = new AsyncDisposableStack();
const s3 = stack.use(await TestS3.start([bucket]));
await startSite(s3);
const subjects = await until("all processes to run", findSubjects);

const chores = new Chores();
const witness = new Witness();
const tally = new Tally();
const samples: Sample[] = [];
let leaderChanges = 0;
stack.defer(() => chores.stop());
chores.every(30, "the application", () => witness.attend(30));
const churn = await startKubernetesLoad(stack, chores);
// A CronJob makes at most one Job a minute. Some of these run beside one of those.
chores.every(610, "a backup by hand", (round) => backups.runNow(schedule, `by-hand-${round}`));
chores.every(30, "backups", () => tally.lookAtBackups());
chores.every(30, "certificates", () => tally.lookAtCertificates());
chores.every(30, "measuring", async () => {
  samples.push(await measure(subjects, s3));
  writeFileSync(samplesFile, JSON.stringify(samples));
});
chores.every(170, "changing the leader", async (round) => {
  await changeLeader(round % 2 === 0 ? "transfer" : "election");
  leaderChanges++;
  chores.say(progress());
});

await pause(lengthMs * 0.1);
chores.say("asking for new CAs");
await cluster.kubectl("delete", "secret", ...ports.map((it) => it.authority));
await pause(lengthMs * 0.9);

await chores.attempt("the load", async () => chores.say(await churn.finish()));
await chores.stop();
chores.say(progress());
for (const check of [
  checkLevels,
  checkWrites,
  checkCounts,
  checkRotations,
  checkProofs,
  checkRestores,
]) {
  await chores.attempt(check.name, check);
}
chores.say(`${chores.failures.length} failures. The samples are in ${samplesFile}`);
process.exitCode = chores.failures.length === 0 ? 0 : 1;

function progress(): string {
  return `revision ${witness.revision}, ${tally.backups.size} backups, ${tally.renewals} renewals, ${leaderChanges} changes of leader`;
}

function checkLevels(): void {
  const levels = levelsOf(samples);
  console.log("The peak, and then the lowest value in each fifth of the run:");
  for (const { name, lows, peak } of levels) {
    console.log(name.padEnd(48), ...[peak, ...lows].map((it) => it.toFixed(1).padStart(8)));
  }
  assert.deepEqual(
    levels.filter((it) => it.grows).map((it) => it.name),
    [],
  );
}

async function checkWrites(): Promise<void> {
  const ticks = witness.ticks.map((it) => it.revision);
  const last = [...ticks, ...churn.acknowledged].reduce((a, b) => Math.max(a, b));
  await until("the last events", () => witness.attend(2).then(() => witness.revision >= last));
  witness.assertSaw("/tick", ticks);
  witness.assertSaw("/registry/configmaps/story/churn-", churn.acknowledged);
}

function checkCounts(): void {
  const isEnough = tally.backups.size >= 100 && tally.renewals >= 10 && leaderChanges >= 30;
  assert.ok(
    isEnough,
    "the run needs 100 backups, 10 renewals and 30 changes of leader: raise --minutes",
  );
}

function checkRotations(): void {
  const steps = [
    "old signs, 1 trusted",
    "old signs, 2 trusted",
    "new signs, 2 trusted",
    "new signs, 1 trusted",
  ];
  for (const { leaf } of ports) assert.deepEqual(tally.rotations.get(leaf), steps);
}

async function checkProofs(): Promise<void> {
  const sinceMs = Date.now() - windowMinutes * 60_000;
  const isRecent = (time = ""): boolean => Date.parse(time) > sinceMs;
  await cluster.reaches("Ready", "True");
  await backups.archiveShows(schedule, "a recent proof", (it) => isRecent(it.proven?.to));
  await standby.statusReaches(
    "every write and a recent proof",
    ({ standby: it }) => (it?.revision ?? 0) >= witness.revision && isRecent(it?.provenTime),
  );
}

/** They come last, because the operator restarts the archiver to keep the log that they need. */
async function checkRestores(): Promise<void> {
  const restoreFive = async (group: string): Promise<void> => {
    for (let i = 0; i < 5; i++) {
      const name = `restored-${group}${i}`;
      await chores.attempt(name, async () =>
        chores.say(await checkRestore(name, randomTime(), witness)),
      );
    }
  };
  await Promise.all(["a", "b"].map(restoreFive));
}

function randomTime(): number {
  // The window moves on until a restore has chosen its base.
  const windowStartMs = Date.now() - (windowMinutes - 1) * 60_000;
  const fromMs = Math.max(windowStartMs, (witness.ticks[0]?.doneMs ?? 0) + 2000);
  return randomInt(fromMs, witness.ticks.at(-1)?.sentMs ?? 0);
}
