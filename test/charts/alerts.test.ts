// Runs the chart's alert rules on made-up series, with Prometheus' promtool.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { isInPath } from "../../rigs/commands.ts";
import { noHelm, render, run } from "./helm.ts";

const skip = noHelm || (!isInPath("promtool") && "needs promtool (Debian: prometheus)");

/** One value a minute for two hours, in promtool's notation. A number is a constant. */
type Series = Readonly<Record<string, number | string>>;

interface Case {
  /** The alert fires at this minute, and not one minute earlier. */
  readonly minute: number;
  readonly bad: Series;
  /** The alert never fires for any of these. */
  readonly good: readonly Series[];
}

const cluster = 'namespace="shop", name="orders"';
const schedule = 'namespace="shop", cluster="orders", schedule="nightly"';
const pod = 'namespace="shop", quoin_dev_cluster="orders", pod="orders-a-0"';

const condition = (type: string, status: string, reason: string): Series => ({
  [`quoin_cluster_condition{${cluster}, type="${type}", status="${status}", reason="${reason}"}`]: 1,
});

const problem = (reason: string, severity = "Error", of = "Degraded"): Series => ({
  [`quoin_cluster_problem{${cluster}, reason="${reason}", severity="${severity}", condition="${of}"}`]: 1,
});

/** A case whose series differ in one value. */
const byValue = <T>(minute: number, series: (value: T) => Series, bad: T, ...good: T[]): Case => ({
  minute,
  bad: series(bad),
  good: good.map(series),
});
const one = (name: string, others: Series = {}) => {
  return (value: number | string): Series => ({ [name]: value, ...others });
};

const fsyncs = (fastPerMinute: number): Series => {
  const bucket = (le: string) => `etcd_disk_wal_fsync_duration_seconds_bucket{${pod}, le="${le}"}`;
  return {
    [bucket("0.256")]: `0+${fastPerMinute}x120`,
    [bucket("1.024")]: "0+1000x120",
    [bucket("+Inf")]: "0+1000x120",
  };
};

const archive = (values: Series): Series =>
  Object.fromEntries(
    Object.entries({ interval_seconds: 10, ...values }).map(([name, value]) => [
      `quoin_backup_archive_${name}{${schedule}}`,
      value,
    ]),
  );
const standby = (name: string, value: number | string): Series => ({
  [`quoin_cluster_standby_${name}{${cluster}}`]: value,
});

/** The members of shop/orders. Each has a leader (1), has none (0), or does not answer. */
const members = (...all: (0 | 1 | "down")[]): Series =>
  Object.fromEntries(
    all.flatMap((state, index) => {
      const labels = `{namespace="shop", quoin_dev_cluster="orders", pod="m${index}"}`;
      if (state === "down") return [[`up${labels}`, 0]];
      return [
        [`up${labels}`, 1],
        [`etcd_server_has_leader${labels}`, state],
      ];
    }),
  );

/** Neither of these may silence an alert of shop/orders. */
const neighbours: Series = {
  'quoin_cluster_available{namespace="shop", name="carts"}': 1,
  'quoin_cluster_available{namespace="bank", name="orders"}': 1,
  'quoin_server_closed{namespace="shop", quoin_dev_cluster="carts", pod="c"}': 1,
  'quoin_server_closed{namespace="bank", quoin_dev_cluster="orders", pod="b"}': 1,
};

/** The cases in which the alerts from the members' own state are silent, although `bad` holds. */
const silenced = (bad: Series): Series[] => [
  { ...bad, [`quoin_cluster_available{${cluster}}`]: 0 },
  { ...bad, [`quoin_cluster_available{${cluster}}`]: 1 },
  { ...bad, [`quoin_server_closed{${pod}}`]: 1 },
  // No member has a series, as in a hibernation. The targets are those of other programs.
  { 'up{namespace="shop", pod="web"}': 0, 'etcd_server_has_leader{job="etcd"}': 0 },
];

const cases: Record<string, Case> = {
  QuoinClusterUnavailable: byValue(
    3,
    one(`quoin_cluster_available{${cluster}}`),
    0,
    1,
    "0 0 1x118",
  ),
  QuoinClusterDegraded: {
    minute: 10,
    bad: problem("FinalBackupFailed"),
    good: [problem("MajorityInZone", "Warning", "Concentrated")],
  },
  QuoinClusterAtRisk: {
    minute: 1,
    bad: problem("QuorumAtRisk", "Critical"),
    good: [problem("MemberUnhealthy")],
  },
  QuoinWritesRefused: {
    minute: 2,
    bad: problem("Alarm", "Critical"),
    good: [problem("DatabaseNearQuota", "Warning"), problem("QuorumAtRisk", "Critical")],
  },
  QuoinMembersMissing: byValue(
    20,
    one(`quoin_cluster_healthy_members{${cluster}}`, {
      [`quoin_cluster_wanted_members{${cluster}}`]: 3,
    }),
    2,
    3,
    4,
  ),
  QuoinVolumeSpaceLow: byValue(
    2,
    (reason: string) => condition("StorageReady", "False", reason),
    "SpaceLow",
    "DatabaseNearQuota",
    "Alarm",
  ),
  QuoinDefinitionOutdated: byValue(
    2,
    one(`quoin_cluster_definition_outdated{${cluster}, definition="etcdclusters.quoin.dev"}`),
    1,
    0,
  ),
  QuoinBackupTooOld: {
    minute: 5,
    bad: {
      [`quoin_backup_age_seconds{${schedule}}`]: 3601,
      [`quoin_backup_rpo_seconds{${schedule}}`]: 3600,
    },
    good: [
      {
        [`quoin_backup_age_seconds{${schedule}}`]: 3600,
        [`quoin_backup_rpo_seconds{${schedule}}`]: 3600,
      },
      { [`quoin_backup_age_seconds{${schedule}}`]: 999_999 },
      // An archiver that restarts misses an objective of 30 s for a moment.
      {
        [`quoin_backup_age_seconds{${schedule}}`]: "12 19 45 105 8 20x115",
        [`quoin_backup_rpo_seconds{${schedule}}`]: 30,
      },
    ],
  },
  QuoinBackupNotReady: {
    minute: 60,
    bad: { [`quoin_backup_ready{${schedule}}`]: 0 },
    good: [
      { [`quoin_backup_ready{${schedule}}`]: 1 },
      { [`quoin_backup_ready{${schedule}}`]: 0, ...archive({ up: 0 }) },
    ],
  },
  QuoinBackupFailing: byValue(1, one(`quoin_backup_consecutive_failures{${schedule}}`), 2, 1),
  QuoinBackupDamaged: byValue(1, one(`quoin_backup_damaged{${schedule}}`), 1, 0),
  QuoinBackupCheckFailing: byValue(15, one(`quoin_backup_check_failing{${schedule}}`), 1, 0),
  QuoinBackupCopyFailing: byValue(
    15,
    one(`quoin_backup_copy_consecutive_failures{${schedule}}`),
    1,
    0,
    "1 2 3 3 0x116",
  ),
  QuoinArchiveBehind: {
    minute: 5,
    bad: archive({ up: 0, lag_seconds: 71 }),
    good: [
      archive({ up: 1, lag_seconds: 70 }),
      archive({ up: 1, lag_seconds: 310, interval_seconds: 300 }),
      // Suspended.
      archive({ lag_seconds: 9999 }),
    ],
  },
  QuoinArchiveStopped: {
    minute: 30,
    bad: archive({ up: 0 }),
    good: [archive({ up: 1 }), archive({ up: 0, lag_seconds: 9999 })],
  },
  QuoinArchiveGap: {
    minute: 1,
    bad: archive({ missing_gaps: 0, last_gap_timestamp_seconds: -3000 }),
    good: [archive({ missing_gaps: 0, last_gap_timestamp_seconds: -3600 })],
  },
  QuoinArchiveProofFailed: byValue(1, (proof_failed: number) => archive({ proof_failed }), 1, 0),
  QuoinArchiveUpkeepFailing: {
    minute: 30,
    bad: archive({ up: 1, upkeep_failing: 1 }),
    good: [archive({ up: 1, upkeep_failing: 0 }), archive({ upkeep_failing: 1 })],
  },
  QuoinStandbyBehind: {
    minute: 10,
    bad: standby("lag_seconds", 121),
    good: [standby("lag_seconds", 120), standby("replayed_timestamp_seconds", "-300+60x120")],
  },
  QuoinNobodyServes: {
    minute: 1,
    bad: { ...problem("NobodyServes", "Critical"), [`quoin_cluster_closed{${cluster}}`]: 1 },
    good: [problem("QuorumAtRisk", "Critical")],
  },
  QuoinClusterSuperseded: {
    minute: 1,
    bad: { [`quoin_cluster_superseded{${cluster}}`]: 1 },
    good: [
      { [`quoin_cluster_superseded{${cluster}}`]: 0 },
      { [`quoin_cluster_superseded{${cluster}}`]: 1, [`quoin_cluster_closed{${cluster}}`]: 1 },
    ],
  },
  QuoinNoLeader: {
    minute: 1,
    bad: { ...members(0, "down", "down"), ...neighbours },
    good: [members(1, 1, "down"), members(1, 1, 0), ...silenced(members(0, "down", "down"))],
  },
  QuoinMemberDown: {
    minute: 5,
    bad: { ...members(1, 1, "down"), ...neighbours },
    good: [members(0, 0, 0), { [`up{${pod}}`]: "0 0 0 1x117" }, ...silenced(members(1, 1, "down"))],
  },
  QuoinDatabaseNearQuota: byValue(
    10,
    one(`etcd_mvcc_db_total_size_in_bytes{${pod}}`, {
      [`etcd_server_quota_backend_bytes{${pod}}`]: 100,
    }),
    81,
    80,
  ),
  QuoinPrefixNearQuota: byValue(
    5,
    one(`quoin_prefix_quota_used{${pod}, prefix="/a/", resource="bytes"}`, {
      [`quoin_prefix_quota_limit{${pod}, prefix="/a/", resource="bytes"}`]: 100,
      [`quoin_prefix_quota_limit{${pod}, prefix="/a/", resource="keys"}`]: 10,
      [`quoin_prefix_quota_limit{${pod}, prefix="/b/", resource="bytes"}`]: 10,
    }),
    81,
    80,
  ),
  // A member without a memory limit has a budget of 0.
  QuoinMemoryNearLimit: byValue(
    5,
    one(`quoin_state_memory_budget_bytes{${pod}}`, { [`quoin_state_memory_bytes{${pod}}`]: 81 }),
    100,
    200,
    0,
  ),
  // A rate needs two samples, so these start one minute later.
  QuoinMemberSick: byValue(
    2,
    one(`quoin_member_sick{${pod}, cause="DiskHung"}`),
    1,
    0,
    "1 1 0x118",
  ),
  QuoinDiskSlow: byValue(11, fsyncs, 900, 995),
  QuoinOperatorFailing: byValue(
    16,
    one('quoin_operator_passes_total{result="error"}', {
      'quoin_operator_passes_total{result="wait"}': "0+10x120",
    }),
    "0+11x120",
    "0+9x120",
  ),
  QuoinLeaderChangesOften: byValue(
    9,
    one(`etcd_server_leader_changes_seen_total{${pod}}`),
    "1+1x120",
    1,
    // A rolling restart: the leader moves, and the member starts to count again.
    "7 7 8 8 0 1 1 2x113",
  ),
  QuoinOperatorNotLeading: {
    minute: 5,
    bad: {},
    good: [{ 'quoin_operator_leader{pod="a"}': 0, 'quoin_operator_leader{pod="b"}': 1 }],
  },
};

interface Group {
  readonly rules: readonly { readonly alert: string }[];
}

const runbookBaseUrl = "https://example.com/runbooks";
let rendered: Promise<Group[]> | undefined;

function ruleGroups(): Promise<Group[]> {
  rendered ??= render("quoin", {
    metrics: { prometheusRule: { enabled: true, runbookBaseUrl } },
  }).then((objects) => objects.get("PrometheusRule r-quoin-operator")?.spec.groups);
  return rendered;
}

async function assertPasses(tests: readonly object[]): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "quoin-alerts-"));
  try {
    const rules = join(folder, "rules.json");
    const file = join(folder, "tests.json");
    writeFileSync(rules, JSON.stringify({ groups: await ruleGroups() }));
    writeFileSync(file, JSON.stringify({ rule_files: [rules], evaluation_interval: "1m", tests }));
    const { code, text, errors } = await run("promtool", "test", "rules", file);
    assert.equal(code, 0, text + errors);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const input = (all: Series) => ({
  interval: "1m",
  input_series: Object.entries(all).map(([series, value]) => ({
    series,
    values: typeof value === "number" ? `${value}x120` : value,
  })),
});

/** Whether the alert has fired at any time up to this minute. */
const hasFired = (alert: string, minute: number, expected: boolean) => ({
  expr: `count(count_over_time(ALERTS{alertname="${alert}", alertstate="firing"}[3h]))`,
  eval_time: `${minute}m`,
  exp_samples: expected ? [{ labels: "{}", value: 1 }] : [],
});

test("every alert has a case", { skip }, async () => {
  const alerts = (await ruleGroups()).flatMap(({ rules }) => rules.map(({ alert }) => alert));
  assert.deepEqual(alerts.sort(), Object.keys(cases).sort());
});

for (const [alert, { minute, bad, good }] of Object.entries(cases)) {
  test(`${alert} fires after ${minute} minutes of its problem, and not without it`, { skip }, () =>
    assertPasses([
      {
        ...input(bad),
        promql_expr_test: [hasFired(alert, minute - 1, false), hasFired(alert, minute, true)],
      },
      ...good.map((series) => ({
        ...input(series),
        promql_expr_test: [hasFired(alert, 90, false)],
      })),
    ]),
  );
}

test("a missing segment, a silent standby and a missed objective of 30 s alert", { skip }, () => {
  const series = {
    ...archive({ missing_gaps: 1, last_gap_timestamp_seconds: -99_999 }),
    ...standby("replayed_timestamp_seconds", 0),
    [`quoin_backup_age_seconds{${schedule}}`]: 31,
    [`quoin_backup_rpo_seconds{${schedule}}`]: 30,
  };
  const fired = ["QuoinArchiveGap", "QuoinStandbyBehind", "QuoinBackupTooOld"];
  return assertPasses([
    { ...input(series), promql_expr_test: fired.map((alert) => hasFired(alert, 30, true)) },
  ]);
});

test("a cluster whose members are all down has no leader", { skip }, () =>
  assertPasses([
    { ...input(members("down")), promql_expr_test: [hasFired("QuoinNoLeader", 1, true)] },
  ]),
);

test("one member that takes the cluster for closed silences no alert", { skip }, () => {
  const series = {
    ...members(0, 0, "down"),
    [`quoin_server_closed{${pod}}`]: 1,
    [`quoin_server_closed{${pod.replace("-a-", "-b-")}}`]: 0,
  };
  const fired = ["QuoinNoLeader", "QuoinMemberDown"].map((alert) => hasFired(alert, 5, true));
  return assertPasses([{ ...input(series), promql_expr_test: fired }]);
});

test("a standby without members and backups raises no alert", { skip }, () => {
  const series = {
    ...archive({ up: 0 }),
    [`quoin_cluster_standby{${cluster}}`]: 1,
    [`quoin_cluster_available{${cluster}}`]: 0,
    [`quoin_cluster_healthy_members{${cluster}}`]: 0,
    [`quoin_cluster_wanted_members{${cluster}}`]: 3,
    [`quoin_backup_ready{${schedule}}`]: 0,
  };
  const check = { expr: 'ALERTS{namespace="shop"}', eval_time: "90m", exp_samples: [] };
  return assertPasses([{ ...input(series), promql_expr_test: [check] }]);
});

test("a closed cluster with old backups raises no alert", { skip }, () => {
  const series = {
    ...archive({ up: 0, lag_seconds: 9_000 }),
    [`quoin_cluster_closed{${cluster}}`]: 1,
    [`quoin_cluster_available{${cluster}}`]: 0,
    [`quoin_backup_ready{${schedule}}`]: 0,
    [`quoin_backup_consecutive_failures{${schedule}}`]: 2,
    [`quoin_backup_age_seconds{${schedule}}`]: 9_000,
    [`quoin_backup_rpo_seconds{${schedule}}`]: 30,
  };
  const check = { expr: 'ALERTS{namespace="shop"}', eval_time: "90m", exp_samples: [] };
  return assertPasses([{ ...input(series), promql_expr_test: [check] }]);
});

test("the alert of a degraded cluster links to the page of its reason", { skip }, () => {
  const reason = "FinalBackupFailed";
  const expected = {
    exp_labels: { severity: "warning", namespace: "shop", name: "orders", reason },
    exp_annotations: {
      summary: "EtcdCluster shop/orders is degraded (FinalBackupFailed).",
      description: "kubectl quoin -n shop status orders shows the details.",
      runbook_url: `${runbookBaseUrl}/final-backup-failed.md`,
    },
  };
  const check = { eval_time: "10m", alertname: "QuoinClusterDegraded", exp_alerts: [expected] };
  return assertPasses([{ ...input(problem(reason)), alert_rule_test: [check] }]);
});
