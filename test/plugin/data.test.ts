// Tests what `kubectl quoin status` says about the origin of the data, and about a loss.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  dataOriginOf,
  type EtcdClusterStatus,
  type Transition,
} from "../../src/operator/types/index.ts";
import { describeLoss, describeOrigin } from "../../src/plugin/status/data.ts";
import { describeCluster } from "../../src/plugin/status/describe.ts";
import { ago, cluster, manifest, schedule } from "../operator/backup/records.ts";
import { run } from "../operator/story.ts";
import { World } from "../operator/world.ts";

const { key } = manifest();
const s3 = { bucket: "b" };
const reached = { history: "h", index: 9, revision: 8, time: ago(3) };
const restore = { source: { location: { s3, key } } };

const completed = (token: string, more: Partial<Transition>): EtcdClusterStatus => ({
  clusterToken: token,
  transition: {
    kind: "Restore",
    request: "r",
    phase: "Completed",
    token,
    seed: "demo-a",
    phases: [{ phase: "Growing", startTime: ago(1) }],
    ...more,
  },
});

const originOf = (status: EtcdClusterStatus): string =>
  describeOrigin(cluster({ clusterToken: "lin", seed: "demo-a", ...status }));

test("each origin of the data has its line, which a later transition that fails does not change", () => {
  const standby = { standby: {}, source: { location: { s3, cluster: "far/demo" } } };
  const lost = { data: { uri: "u", site: "Lost" } } as const;
  const cases: [EtcdClusterStatus, string][] = [
    [{ firstStart: { time: ago(9) } }, `an empty start at ${ago(9)}`],
    [
      { import: { phase: "Completed", since: ago(1), sourceVersion: "3.5.9" } },
      "an import of etcd 3.5.9",
    ],
    [
      completed("lin", { restore }),
      `a restore at ${ago(1)} of the backup ${key}, with the state of ${ago(24)}`,
    ],
    [
      { ...completed("lin", { restore, reached }), firstStart: lost },
      `a restore at ${ago(1)} of the archive of shop/demo, with the state of ${ago(3)}; another Kubernetes wrote it, and was declared lost`,
    ],
    [
      { ...completed("next", { restore }), firstStart: lost },
      `a restore in place at ${ago(1)} of the backup ${key}, with the state of ${ago(24)}`,
    ],
    [
      completed("lin", { restore: standby, reached }),
      `a promotion at ${ago(1)} as the standby of far/demo, with the state of ${ago(3)}`,
    ],
    [
      completed("next", { kind: "Recovery", survivor: "demo-b" }),
      `a quorum recovery at ${ago(1)} from the disk of demo-b`,
    ],
    [{ clusterToken: "next", firstStart: { time: ago(9) } }, "an earlier restore or recovery"],
  ];
  for (const [status, expected] of cases) {
    const line = `  Data from    ${expected}\n`;
    assert.equal(originOf(status), line);
    const dataOrigin = dataOriginOf({ status });
    const { transition } = completed("failed", { restore, phase: "Failed", phases: [] });
    assert.equal(
      originOf({ ...status, ...(dataOrigin && { dataOrigin }), ...(transition && { transition }) }),
      line,
    );
  }
  assert.match(describeOrigin(cluster({ clusterToken: "lin" })), /the volumes of an earlier/);
});

test("the line for a loss has the time of the newest state in the predicted folder", () => {
  const afterLoss = { outcome: "Newest", folder: "f", message: "it comes back" } as const;
  const backups = schedule({}, { stored: { folder: "f", time: ago(5) } });
  const archive = schedule({}, { stored: { folder: "f" }, archive: { completeTime: ago(2) } });
  const other = schedule({}, { stored: { folder: "g", time: ago(1) } });
  assert.ok(describeLoss(cluster({ afterLoss }), [other, backups]).includes(ago(5)));
  assert.ok(describeLoss(cluster({ afterLoss }), [other, backups, archive]).includes(ago(2)));
  const waits = cluster({ afterLoss: { outcome: "Waits", message: "it waits" } });
  assert.equal(describeLoss(waits, [backups, schedule()]), "  After a loss it waits\n");
});

test("a new cluster without a schedule shows both lines", () => {
  const world = new World("a", { replicas: 1, storage: { size: "1Gi" } });
  run(world);
  const text = describeCluster(
    { cluster: world.cluster, schedules: [], backups: [], restores: [] },
    0,
  );
  assert.match(text, /Data from +an empty start/);
  assert.match(text, /After a loss the cluster would start empty, because it has no schedule/);
});
