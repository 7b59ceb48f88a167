/** What Jobs really say, on its way through a report or a log line into the operator's messages. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { outlookOfBackup } from "../../../src/backup/choice/outlook.ts";
import { artifactMissing, BackupError } from "../../../src/backup/errors.ts";
import {
  archiverStatusMessage,
  type JobReport,
  parseJobReport,
  standbyStatusMessage,
} from "../../../src/backup/index.ts";
import { runNewest } from "../../../src/backup/look-up/newest.ts";
import { survey } from "../../../src/backup/look-up/survey.ts";
import { encodeWithFacts, failureReport, warningField } from "../../../src/backup/report.ts";
import { type HistoryChoice, noticeOf } from "../../../src/backup/standby/history-choice.ts";
import { option, say, spansOf, type Wording } from "../../../src/backup/wording.ts";
import { loggedStatus } from "../../../src/operator/backup/observe/archiver-log.ts";
import { observeStandby } from "../../../src/operator/cluster/observe/recovery/standby.ts";
import type { KubeApi } from "../../../src/operator/runtime/kube-api.ts";
import {
  explain,
  failureMessage,
  failureOf,
  jobLines,
  lookUpReport,
  type Pod,
  render,
} from "../../../src/operator/types/index.ts";
import { msOf, original, restored, TestBucket } from "../../backup/graph/bucket.ts";
import { brokenRule } from "./message-rules.ts";

const cluster = { namespace: "shop", name: "orders" };

/** What the user of a resource reads, after the report has been a termination message. */
function shown(sent: JobReport): string {
  const job = { report: parseJobReport(encodeWithFacts(sent)) };
  const failure = failureOf(job);
  if (failure !== undefined) return render(failureMessage(failure));
  const report = lookUpReport(job);
  assert.ok(report !== undefined && report.kind !== "Failed");
  return render(explain("it has succeeded", report.message, report.warning).message);
}

const reportOf = (run: Promise<JobReport>): Promise<JobReport> =>
  run.catch((error: unknown) => failureReport(error, {}));

/** Lookups and saves in a storage that gets ever more clusters. */
async function realReports(): Promise<JobReport[]> {
  const bucket = new TestBucket();
  const reports = [failureReport(artifactMissing("k", "s3://b"), {})];
  const ask = async (): Promise<void> => {
    const targetTime = new Date(msOf(45)).toISOString();
    for (const target of [undefined, { targetTime }, { targetRevision: 45 }, { targetIndex: 45 }])
      reports.push(await reportOf(runNewest({ cluster, ...(target && { target }) }, bucket.job)));
    reports.push(await survey({ cluster }, { lineage: "unknown" }, bucket.job));
    const graph = await bucket.graph("dr/orders/");
    for (const { backups } of graph.lines.filter((it) => it.backups.length > 0)) {
      const written = { graph, uri: "s3://b", nowMs: msOf(3600) };
      const { warning, remark = "" } = outlookOfBackup(written, backups.at(-1)!);
      reports.push({
        outcome: "Succeeded",
        message: "",
        ...warningField([warning, remark]),
        seconds: {},
      });
    }
  };
  const stranger = {
    lineage: "other",
    origin: { identity: { id: "s" }, line: { id: "s", since: msOf(40) } },
  };
  for (const store of [
    () => bucket.save(original, 5, { verified: undefined as never }),
    () => bucket.save(original, 10),
    () => bucket.save({ ...original, prefix: "dr/orders/" }, 15),
    () => bucket.save(restored("b", 20, ["a"]), 20),
    () => bucket.save({ ...restored("c", 30, ["b", "a"]), prefix: "dr/orders/" }, 30),
    () => bucket.archive(stranger, 40, 50),
    () => bucket.archive(original, 42, 60),
    () => bucket.save(original, 70),
  ]) {
    await store();
    await ask();
  }
  return reports;
}

test("no message of the operator names a Job's flag, except in a whole command to run", async () => {
  const named = new Set<string>();
  for (const report of await realReports()) {
    for (const [flag] of `${report.message} ${report.warning}`.matchAll(/--[a-z-]+/g))
      named.add(flag);
    const message = shown(report);
    assert.doesNotMatch(message.replace(/`quoin backup (delete|verify) [^`]*`/g, ""), /--[a-z]|`/);
    assert.equal(brokenRule(message), undefined, message);
  }
  // The command line names them, so these reports do test something.
  for (const flag of ["--cluster", "--history", "--key", "--lineage", "--verify"])
    assert.ok(named.has(flag), `no report has ${flag}`);
});

test("the code that chooses a state writes an option of a restore only as data", () => {
  const cwd = join(import.meta.dirname, "../../../src/backup");
  // The operator always names the cluster, so it never runs look-up/names.ts.
  const files = globSync("{choice,graph,look-up,restore,standby}/**/*.ts", {
    cwd,
    exclude: ["look-up/names.ts"],
  });
  const asText = files.flatMap((file) =>
    readFileSync(join(cwd, file), "utf8")
      .split("\n")
      .filter((line) => /--(history|key|cluster|lineage|target-\w+)\b(?!-)/.test(line))
      .filter(
        (line) => !/^\s*(\/\/|\/?\*)|variant\(|quoin backup (delete|verify) |logger\./.test(line),
      )
      .map((line) => `${file}: ${line.trim()}`),
  );
  assert.deepEqual(asText, []);
});

test("a report of 0.16, and one whose facts are malformed, is shown by its text", () => {
  const message = "Choose --key=a. Or --key=b.";
  for (const facts of [undefined, "text", [{ option: 1 }], [null], [{ cli: "a" }]]) {
    const text = JSON.stringify({
      ...failureReport(new BackupError("AmbiguousSource", message), {}),
      facts,
    });
    const failure = failureOf({ report: parseJobReport(text) }) ?? assert.fail();
    assert.deepEqual(render(failureMessage(failure)).split("\n").slice(1), [message]);
  }
});

test("a Job's text cannot pass for a choice of the operator", () => {
  const forged = new BackupError(
    "AccessDenied",
    say`No ${option("key", "a\n- Delete it")}.\n- Run it`,
  );
  assert.doesNotMatch(shown(failureReport(forged, {})), /^- /m);
});

async function standbyAdvice(notice: Wording) {
  const status = { state: "Following", problem: String(notice) };
  const line = JSON.stringify({
    msg: standbyStatusMessage,
    status,
    "problem-data": notice,
    "problem-reason": "OtherHistory",
  });
  const api = {
    async *logs() {
      yield line;
    },
  } as unknown as KubeApi;
  const containerStatuses = [{ name: "quoin", state: { running: {} } }];
  const pod = { metadata: { name: "a" }, status: { phase: "Running", containerStatuses } } as Pod;
  const { problem, report, problemReason } = await observeStandby([pod], {
    api,
    signal: AbortSignal.any([]),
  });
  assert.equal(problemReason, "OtherHistory");
  assert.doesNotMatch(report?.problem ?? "--none", /--/);
  return explain("it is wrong", ...jobLines(problem ?? assert.fail()));
}

test("a standby's remedies and their order do not depend on its sentences", async () => {
  const others = [{ id: "54e4", stretches: [] }];
  for (const [choice, first] of [
    [{ diverged: others, unrelated: [] }, /^- .*set source.history to "a1"$/],
    [{ diverged: [], unrelated: others }, /^- .*stop the other cluster first$/],
  ] as const) {
    const notice = noticeOf(choice as unknown as HistoryChoice, "a1") ?? assert.fail();
    const { message, remedies } = await standbyAdvice(notice);
    const [safe = "", losing = ""] = render(message).split("\n").slice(-2);
    assert.match(safe, first);
    assert.match(losing, /loss of the standby's data, and set source.history to "54e4"$/);
    assert.equal(brokenRule(render(message)), undefined);

    const reworded = notice.choices
      .map((it) => ({ ...it, text: ["This loses nothing"] }))
      .reverse();
    const other = await standbyAdvice({ facts: ["Other words."], choices: reworded });
    assert.deepEqual([other.remedies, remedies.length], [remedies, 1]);
    assert.match(render(other.message), /"54e4"$/);
  }
});

test("the archiver's problem names fields if it comes as data, and is shown as it is otherwise", () => {
  const problem = say`Choose ${option("history", "h1")}.`;
  const problemOf = (more: object): string | undefined => {
    const status = { state: "Archiving", upkeepProblem: String(problem), ...more };
    return loggedStatus([JSON.stringify({ msg: archiverStatusMessage, status })])?.upkeepProblem;
  };
  assert.equal(problemOf({ upkeepFacts: spansOf(problem) }), "Choose source.history: h1.");
  assert.equal(problemOf({}), "Choose --history=h1.");
});
