// Tests how long the series of backups live.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BackupController } from "../../../src/operator/backup/controller.ts";
import { showEndedBackup } from "../../../src/operator/backup/metrics.ts";
import { labelSchedule } from "../../../src/operator/backup/objects/names.ts";
import { ClusterController } from "../../../src/operator/cluster/controller.ts";
import { createMetrics } from "../../../src/operator/metrics.ts";
import type { ControllerOptions } from "../../../src/operator/reconcile.ts";
import { annotationRecord, recordText } from "../../../src/operator/record.ts";
import { KubeError, type Wait } from "../../../src/operator/runtime/index.ts";
import { planBackup } from "../status/checked-plans.ts";
import { ago, backup, cluster, image, nowMs } from "./records.ts";

function rig() {
  const metrics = createMetrics(
    () => 0,
    () => new Map(),
    () => nowMs,
  );
  const existing = new Set(["demo", "nightly"]);
  const get = async (_kind: unknown, _namespace: string, name: string): Promise<object> => {
    if (!existing.has(name)) throw new KubeError(404, "NotFound", name);
    return {};
  };
  const options = {
    metrics,
    cache: { get },
    defaultImage: image,
    clock: { wallMs: () => nowMs },
  } as unknown as ControllerOptions;
  const backups = new BackupController(options);
  const checkBackup = async (labels: Record<string, string>): Promise<void> => {
    const ended = { phase: "Succeeded", startTime: ago(2), completionTime: ago(1) } as const;
    const { status } = planBackup({ backup: backup({}, ended), defaultImage: image, nowMs });
    const annotations = { [annotationRecord]: recordText(backup(), status) };
    const settled = backup({}, status, { labels, annotations });
    assert.ok(await backups.check(settled, new AbortController().signal, {} as Wait));
  };
  const series = async (): Promise<string[]> =>
    (await metrics.registry.metrics()).split("\n").filter((line) => line.includes('="shop"'));
  return { metrics, existing, options, checkBackup, series };
}

test("a deleted cluster has no series, although its backups stay", async () => {
  const { metrics, existing, options, checkBackup, series } = rig();
  metrics.cluster.show(cluster(), {});
  await checkBackup({});
  const before = await series();
  assert.ok(before.some((line) => line.startsWith("quoin_backup_last_success")));
  showEndedBackup(
    metrics.backup,
    { namespace: "shop", cluster: "demo", schedule: "" },
    { phase: "Failed" },
  );

  existing.delete("demo");
  new ClusterController(options).forget("shop", "demo");
  await checkBackup({});
  assert.deepEqual(await series(), []);

  existing.add("demo");
  metrics.cluster.show(cluster(), {});
  await checkBackup({});
  assert.deepEqual(await series(), before);
});

test("the series of scheduled backups outlive the cluster, and a deleted schedule's do not return", async () => {
  const { existing, options, checkBackup, series } = rig();
  existing.delete("nightly");
  await checkBackup({ [labelSchedule]: "nightly" });
  assert.deepEqual(await series(), []);

  existing.add("nightly");
  existing.delete("demo");
  await checkBackup({ [labelSchedule]: "nightly" });
  new ClusterController(options).forget("shop", "demo");
  assert.notDeepEqual(await series(), []);
});
