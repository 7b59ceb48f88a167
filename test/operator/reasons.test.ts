// Tests the table of reasons against the runbooks, and that the compiler enforces it.
// REWRITE=1 updates the list in docs/runbooks/reasons.md.

import assert from "node:assert/strict";
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { stopPlan, waitPlan } from "../../src/operator/cluster/plan/facts/facts.ts";
import {
  conditionOf,
  type EtcdBackup,
  type EtcdCluster,
  hasReason,
  nextCondition,
  pageName,
  type ReasonOwner,
  type ReasonRow,
  reasons,
  runbookOf,
  summaryConditions,
} from "../../src/operator/types/index.ts";
import { describeCluster } from "../../src/plugin/status/describe.ts";
import { now, reconcile, run } from "./story.ts";
import { World } from "./world.ts";

const folder = join(import.meta.dirname, "../../docs/runbooks");

const titles: Record<ReasonOwner, string> = {
  cluster: "EtcdCluster",
  backup: "EtcdBackup",
  schedule: "EtcdBackupSchedule",
  restore: "EtcdRestore",
  user: "EtcdUser and EtcdRole",
};
const owners = Object.keys(titles) as ReasonOwner[];

const rowsOf = (owner: ReasonOwner) => Object.entries<ReasonRow>(reasons[owner]);

test("every runbook in the table exists", () => {
  const missing = owners
    .flatMap(rowsOf)
    .filter(([, { runbook }]) => runbook && !existsSync(join(folder, `${runbook}.md`)));
  assert.deepEqual(missing, []);
});

test("every problem in condition Degraded has the page that its alert names", () => {
  for (const [reason, { on, runbook }] of rowsOf("cluster")) {
    if (!on.includes("Degraded") || reason === "AsExpected") continue;
    assert.equal(runbook, pageName(reason), reason);
  }
});

function listOf(owner: ReasonOwner): string {
  const place = (it: string): string => (it === "Event" ? "Events only" : `\`${it}\``);
  const places = ([, { on }]: [string, ReasonRow]): string => on.map(place).join(", ");
  const all = rowsOf(owner).sort(([a], [b]) => a.localeCompare(b, "en"));
  const linked = all
    .filter(([, { runbook }]) => runbook)
    .map((row) => `| [${row[0]}](${row[1].runbook}.md) | ${places(row)} |\n`);
  const others = [
    ...Map.groupBy(
      all.filter(([, { runbook }]) => !runbook),
      places,
    ),
  ].map(([on, rows]) => `- ${on}: ${rows.map(([reason]) => reason).join(", ")}\n`);
  return `## ${titles[owner]}

| Reason | In |
| --- | --- |
${linked.join("")}
The others report normal work, or their message says what to do.

${others.join("")}`;
}

test("the index of the runbooks leads from every alert to its page", () => {
  const index = readFileSync(join(folder, "README.md"), "utf8");
  const alerts = globSync(join(folder, "../../charts/quoin/alerts/*.yaml")).flatMap((file) => [
    ...readFileSync(file, "utf8").matchAll(/- alert: (\w+).*?runbook: (\S+)/gs),
  ]);
  assert.ok(alerts.length > 0);
  for (const [, alert = "", page = ""] of alerts) {
    assert.ok(index.includes(page.endsWith(".md") ? `[${alert}](${page})` : alert), alert);
  }
});

test("the manual lists the table's reasons", () => {
  const file = join(folder, "reasons.md");
  const page = readFileSync(file, "utf8");
  const wanted = `${page.split("## EtcdCluster\n")[0]}${owners.map(listOf).join("\n")}`;
  if (process.env["REWRITE"]) writeFileSync(file, wanted);
  else assert.equal(page, wanted);
});

test("a reason's runbook depends on its resource, and need not have its name", () => {
  assert.equal(runbookOf("cluster", "NameConflict"), "docs/runbooks/name-conflict.md");
  assert.equal(runbookOf("schedule", "NameConflict"), "docs/runbooks/backup-cluster-not-found.md");
  assert.equal(runbookOf("schedule", "RPOExceeded"), "docs/runbooks/rpo-exceeded.md");
  assert.equal(runbookOf("schedule", "NotScheduled"), undefined);
});

test("a stored reason of another release is shown, and then replaced", () => {
  for (const [reason, page] of [
    ["FromAnotherRelease", "from-another-release"],
    ["constructor", "constructor"],
  ]) {
    const world = new World("a", { replicas: 3, storage: { size: "8Gi" } });
    run(world);
    const { status } = world.cluster;
    const conditions = status?.conditions?.map((it) => ({ ...it, status: "True", reason }));
    const problems = [{ reason, severity: "Error", message: "something is wrong" }];
    const stored = { ...status, conditions, problems };
    world.cluster = { ...world.cluster, status: stored } as EtcdCluster;
    const view = { cluster: world.cluster, schedules: [], backups: [], restores: [] };
    const shown = describeCluster(view, Date.parse(now), { output: "wide" });
    assert.match(shown, new RegExp(`docs/runbooks/${page}.md[^]*Degraded +True ${reason},`));
    reconcile(world);
    assert.equal(conditionOf(world.cluster, "Degraded")?.reason, "AsExpected");
  }
});

/** Never called. `tsc` fails if one of these lines compiles. */
export function mistakes(cluster: EtcdCluster, backup: EtcdBackup): unknown[] {
  const text = { status: "True", message: "" } as const;
  const degraded = conditionOf(cluster, "Degraded");
  return [
    // @ts-expect-error: misspelt where it is set
    waitPlan("Updatng", ""),
    // @ts-expect-error: not a reason of Degraded
    stopPlan("Updating", ""),
    // @ts-expect-error: not a reason of Available
    nextCondition(cluster, { ...text, type: "Available", reason: "MemberLost" }, now),
    // @ts-expect-error: a reason of another resource
    summaryConditions(backup, { state: "Ready", reason: "Serving", message: "" }, now),
    // @ts-expect-error: a condition of another resource
    conditionOf(backup, "Degraded"),
    // @ts-expect-error: misspelt where it is compared
    degraded?.reason === "QuorumLos",
    // @ts-expect-error: compared on a condition that never has it
    degraded?.reason === "Stable",
    // @ts-expect-error: misspelt in a list
    hasReason(backup.status, "BackupStuck", "JobRefuse"),
    // @ts-expect-error: misspelt in the plugin
    runbookOf("cluster", "DefinitionOutdate"),
  ];
}
