// Follows progress from a Job's log to the status of a backup and of a restore, and to `--wait`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { Steps } from "../../../src/backup/job.ts";
import { createLogger } from "../../../src/io/index.ts";
import { ClusterController } from "../../../src/operator/cluster/controller.ts";
import { readJobProgress } from "../../../src/operator/cluster/observe/index.ts";
import { progressIn } from "../../../src/operator/cluster/observe/workloads/job-progress.ts";
import type { KubeApi } from "../../../src/operator/runtime/index.ts";
import {
  apiVersion,
  type EtcdBackup,
  type EtcdRestore,
  type EtcdRestoreStatus,
  measuredProgress,
  type Pod,
  progressText,
  resources,
} from "../../../src/operator/types/index.ts";
import type { CommandContext } from "../../../src/plugin/context.ts";
import { follow, Output } from "../../../src/plugin/follow.ts";
import { ManualClock } from "../runtime/manual-clock.ts";
import { planBackup, planRestore } from "../status/checked-plans.ts";
import * as records from "./records.ts";

const mebibyte = 2 ** 20;
const status = { containerStatuses: [{ name: "quoin", state: { running: {} } }] };
const pod = { metadata: { name: "p" }, status } as unknown as Pod;

function progressOf(lines: readonly string[], error?: Error) {
  async function* logs(): AsyncGenerator<string> {
    yield* lines;
    if (error) throw error;
  }
  return readJobProgress([pod], {
    api: { logs } as unknown as KubeApi,
    signal: new AbortController().signal,
  });
}

test("the operator reads the step, the bytes and an estimate from what a Job logs", async () => {
  const lines: string[] = [];
  const clock = new ManualClock();
  const steps = new Steps(createLogger({ write: (line) => void lines.push(line) }), () =>
    clock.nowMs(),
  );
  await steps.run("upload", async () => {
    assert.deepEqual(await progressOf(lines), { step: "upload" });
    const count = steps.progress("upload", 400 * mebibyte);
    clock.advance(10_000);
    count(100 * mebibyte);
    assert.deepEqual(await progressOf([...lines, "a line of another program"]), {
      step: "upload",
      doneBytes: 100 * mebibyte,
      totalBytes: 400 * mebibyte,
      remainingSeconds: 30,
    });
    assert.equal(await progressOf(lines, new Error("forbidden")), undefined);
  });
  assert.equal(await progressOf(lines), undefined);
});

test("the first bytes give no estimate, unless they have taken half a minute", () => {
  const textAfter = (seconds: number): string =>
    progressText(measuredProgress("upload", mebibyte, 401 * mebibyte, seconds));
  assert.equal(textAfter(4), "upload: 1.0 MiB of 401.0 MiB, 0 %");
  assert.equal(textAfter(30), "upload: 1.0 MiB of 401.0 MiB, 0 %, about 200 min left");
});

function runningBackup(doneMebibytes: number, stuck?: string): EtcdBackup {
  const bytes = { doneBytes: doneMebibytes * mebibyte, totalBytes: 400 * mebibyte };
  const progress = { step: "upload", ...bytes, remainingSeconds: 30 };
  const job = records.job(stuck ? { stuck } : { progress });
  const annotations = { "quoin.dev/requested-by": "shop/undo/u" };
  const backup = records.backup({}, undefined, { annotations });
  return {
    ...backup,
    status: planBackup({ backup, job, defaultImage: "", nowMs: records.nowMs }).status,
  };
}

test("a backup whose bytes stand still for three minutes says so, until they advance", () => {
  const backup = runningBackup(100);
  const after = (seconds: number, doneMebibytes: number) => {
    const progress = {
      step: "upload",
      ...backup.status?.progress,
      doneBytes: doneMebibytes * mebibyte,
    };
    const nowMs = records.nowMs + seconds * 1000;
    return planBackup({ backup, job: records.job({ progress }), defaultImage: "", nowMs });
  };
  assert.equal(after(179, 100).status.reason, "Running");
  assert.equal(after(181, 101).status.reason, "Running");
  const { status, notice } = after(181, 100);
  assert.deepEqual([status.reason, notice?.reason], ["NoProgress", "NoProgress"]);
  assert.match(status.message ?? "", /^no progress since .* 25 %\)$/);
});

test("a restore's copy of the progress does not wake the cluster that reported it", () => {
  const restore = (status: EtcdRestoreStatus) =>
    ({
      kind: "EtcdRestore",
      metadata: {},
      spec: { clusterRef: { name: "demo" } },
      status,
    }) as EtcdRestore;
  const controller = new ClusterController({} as never);
  const before = restore({ phase: "Growing", message: "1 %" });
  assert.deepEqual(controller.concerns(restore({ phase: "Growing", message: "2 %" }), before), []);
  assert.deepEqual(controller.concerns(restore({ phase: "Completed" }), before), ["demo"]);
  assert.deepEqual(controller.concerns(before), ["demo"]);
});

test("a restore shows how far its safety backup is, or why that is stuck", () => {
  const source = {
    location: { s3: { bucket: "b" }, key: "shop/demo/1.db" },
    uri: "s3://b/shop/demo/1.db",
  };
  const restore: EtcdRestore = {
    apiVersion,
    kind: "EtcdRestore",
    metadata: { name: "undo", namespace: "shop", uid: "u" },
    spec: { mode: "InPlace", clusterRef: { name: "demo" }, source },
    status: { phase: "SafetyBackup", source, targetUID: "c-uid" },
  };
  const cluster = records.cluster({ conditions: [{ type: "Available", status: "True" } as never] });
  const seen = { restore, cluster, now: records.ago(0) };
  const { status } = planRestore({ ...seen, safety: runningBackup(100) });
  assert.match(status.message ?? "", /upload: 100.0 MiB of 400.0 MiB, 25 %, about 30 s left/);
  assert.equal(status.progress?.doneBytes, 100 * mebibyte);
  const safety = runningBackup(0, "must specify limits.cpu");
  const stuck = planRestore({ ...seen, restore: { ...restore, status }, safety }).status;
  assert.match(stuck.message ?? "", /must specify limits\.cpu/);
  assert.equal(stuck.progress, undefined);

  const job = { resources: { limits: { cpu: "1" } } };
  const sourceObject = records.backup({ job });
  assert.deepEqual((planRestore({ ...seen, sourceObject }).make as EtcdBackup).spec.job, job);
});

/** The output of a wait during which a backup advances by 20 MiB a second, and then gets stuck. */
async function waited(isTerminal: boolean): Promise<string> {
  const clock = new ManualClock();
  const parts: string[] = [];
  const get = async () =>
    runningBackup(20 + clock.nowMs() / 50, clock.nowMs() > 14_000 ? "Evicted" : undefined);
  const stdout = (more: string): void => void parts.push(more);
  const context = { api: { get }, clock, stdout, isTerminal, signal: new AbortController().signal };
  const story = { lines: (it: EtcdBackup) => [it.status?.message ?? ""], end: () => undefined };
  const ended = follow(
    resources.etcdBackups,
    "one",
    story,
    16_000,
    context as unknown as CommandContext,
  );
  for (let second = 0; second < 17; second++) {
    await turn();
    clock.advance(1_000);
  }
  assert.equal(await ended, 1);
  const text = parts.join("");
  return text.slice(0, text.lastIndexOf("+16s"));
}

test("--wait prints the figures every ten seconds, and each reason once", async () => {
  assert.deepEqual((await waited(false)).trimEnd().split("\n"), [
    "+0s     the Job is running (upload: 20.0 MiB of 400.0 MiB, 5 %, about 30 s left)",
    "+10s    the Job is running (upload: 220.0 MiB of 400.0 MiB, 55 %, about 30 s left)",
    "+15s    the Job's pod does not start",
    "        Cause: Evicted.",
  ]);
});

test("--wait asks whether the operator runs if the object gets no status", async () => {
  const clock = new ManualClock();
  let text = "";
  const get = async () => records.backup();
  const stdout = (more: string): void => {
    text += more;
  };
  const context = { api: { get }, clock, signal: new AbortController().signal, stdout };
  const story = { lines: () => [], end: () => undefined };
  const ended = follow(resources.etcdBackups, "b", story, 12_000, context as never);
  for (let second = 0; second < 13; second++) {
    await turn();
    clock.advance(1_000);
  }
  assert.equal(await ended, 1);
  assert.match(text, /^\+10s .*operator .*EtcdBackup.*\n/);
});

test("--wait draws a bar on a terminal, and leaves only the lines behind", async () => {
  const text = await waited(true);
  assert.ok(text.includes("[#####-----] upload: 220.0 MiB of 400.0 MiB"));
  const left = text.split("\n").map((line) => line.split("\r\x1b[K").at(-1));
  assert.deepEqual(left, [
    "+0s     the Job is running (upload: 20.0 MiB of 400.0 MiB, 5 %, about 30 s left)",
    "+15s    the Job's pod does not start",
    "        Cause: Evicted.",
    "",
  ]);
});

test("a replay's progress counts entries", () => {
  const line = { msg: "step in progress", step: "replay", phase: "entries", seconds: 5 };
  const progress = progressIn([JSON.stringify({ ...line, bytes: 2900, of: 10_000 })]);
  assert.equal(
    progress && progressText(progress),
    "replay: 2900 of 10000 entries, 29 %, about 13 s left",
  );
});

test("--wait draws no bar for a step without figures, and holds back none of its lines", () => {
  let text = "";
  const stdout = (more: string) => (text += more);
  const output = new Output({ clock: new ManualClock(), stdout, isTerminal: true } as never);
  output.status(["one"], { step: "sweep" });
  output.bar({ step: "sweep" });
  output.status(["two"], { step: "sweep" });
  assert.equal(text, "+0s     one\n+0s     two\n");
});
