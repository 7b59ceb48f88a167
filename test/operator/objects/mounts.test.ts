// Tests how Events explain a pod whose volumes do not mount.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withMountWarnings } from "../../../src/operator/cluster/observe/workloads/mounts.ts";
import { stuckReason } from "../../../src/operator/cluster/observe/workloads/reduce.ts";
import { KubeError, type KubeList } from "../../../src/operator/runtime/index.ts";
import type { KubeObject, Pod } from "../../../src/operator/types/index.ts";

const nowMs = Date.parse("2026-01-01T12:00:00Z");
const ago = (seconds: number): string => new Date(nowMs - seconds * 1000).toISOString();

/** A pod that was scheduled `seconds` ago and whose container waits with `reason`. */
function pod(seconds: number, reason = "ContainerCreating"): Pod {
  const container = { name: "quoin", image: "x", imageID: "x", ready: false, restartCount: 0 };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "save-1", namespace: "shop", uid: "u1" },
    status: {
      phase: "Pending",
      // As it is in JSON.
      conditions: [
        { type: "PodScheduled", status: "True", lastTransitionTime: ago(seconds) as never },
      ],
      containerStatuses: [{ ...container, state: { waiting: { reason } } }],
    },
  };
}

const event = (type: string, reason: string, note: string, seconds: number) => ({
  type,
  reason,
  note,
  deprecatedLastTimestamp: ago(seconds),
  eventTime: null,
});
const missing = 'MountVolume.SetUp failed for volume "ca" : secret "s3-ca" not found';

/** Returns the pod's stuck reason given these Events, and how often Events were listed. */
async function told(given: Pod, events: object[] | Error): Promise<[string | undefined, number]> {
  let asked = 0;
  const list = async <T extends KubeObject>(): Promise<KubeList<T>> => {
    asked += 1;
    if (events instanceof Error) throw events;
    return { resourceVersion: "1", items: events as T[] };
  };
  const [same] = await withMountWarnings([given], nowMs, { api: { list } });
  assert.ok(same);
  return [stuckReason(same, nowMs), asked];
}

test("withMountWarnings() reports the last warning of a pod that waits for its volumes", async () => {
  const events = [
    event("Warning", "FailedMount", missing, 5),
    event("Normal", "Scheduled", "assigned", 60),
  ];
  assert.deepEqual(await told(pod(60), events), [`FailedMount: ${missing}`, 1]);
});

test("withMountWarnings() ignores a warning that a later Event follows", async () => {
  const events = [
    event("Warning", "FailedMount", "not yet", 50),
    event("Normal", "Pulling", "Pulling image", 20),
  ];
  assert.deepEqual(await told(pod(60), events), [undefined, 1]);
  assert.deepEqual(await told(pod(60), []), [undefined, 1]);
});

test("withMountWarnings() reads Events only for pods that have waited long without a known cause", async () => {
  const events = [event("Warning", "FailedMount", missing, 5)];
  assert.deepEqual(await told(pod(10), events), [undefined, 0]);
  assert.deepEqual(await told(pod(60, "ImagePullBackOff"), events), ["ImagePullBackOff", 0]);
});

test("withMountWarnings() lets a pod wait when Events may not be read", async () => {
  const refused = new KubeError(403, "Forbidden", "events is forbidden");
  assert.deepEqual(await told(pod(60), refused), [undefined, 1]);
});
