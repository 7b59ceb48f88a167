// Tests a handover and the switch back against a real API server. The members and Jobs are simulated.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  condition,
  edit,
  etcd,
  getCluster,
  make,
  noElection,
  owned,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { endings } from "../../../rigs/kube/kubelet.ts";
import { until } from "../../../rigs/until.ts";
import {
  type CronJob,
  type EtcdClusterStatus,
  type EtcdRestore,
  type Pod,
  resources,
} from "../../../src/operator/types/index.ts";
import { says } from "../rig/backup-jobs.ts";
import { makeRestore, makeSchedule, s3 } from "../rig/objects.ts";
import "../rig/server.ts";

const name = "moving";
const handover = { id: "x", standby: "west/moving" };
const restoreWith = (standby: object) => ({
  bootstrap: { restore: { source: { location: { s3 } }, standby } },
});
const taken = (id: string) =>
  ({
    outcome: "Succeeded",
    message: "Done.",
    seconds: {},
    handover: { id, outcome: "Taken", revision: 7 },
  }) as const;

const statusOnce = (what: string, holds: (status: EtcdClusterStatus) => boolean) =>
  until(what, async () => {
    const { status = {} } = await getCluster(name);
    return holds(status) && status;
  });

test("senseless handovers and takeovers are refused", { skip }, async () => {
  for (const [spec, message] of [
    [{ handover: { ...handover, id: "a/b" } }, /handover.id/],
    [{ handover: { ...handover, standby: "moving" } }, /handover.standby/],
    [restoreWith({ takeOver: "a b" }), /takeOver/],
    [restoreWith({ takeOver: "x", promote: "Force" }), /remove promote or takeOver/],
    [restoreWith({ replaces: "moving" }), /replaces/],
  ] as const) {
    await assert.rejects(api.create(resources.etcdClusters, make("bad", spec)), message);
  }
});

test("a cluster hands over, becomes a standby and takes over again", { skip }, async () => {
  await using _operator = startOperator([noElection]);
  // An earlier file of this process may have left seed Jobs that never end.
  endings.delete("seed-job");
  const clusterRef = { name };
  await api.create(resources.etcdClusters, make(name, {}));
  await api.create(
    resources.etcdBackupSchedules,
    makeSchedule(name, { clusterRef, continuous: {} }),
  );
  const { clusterToken: token = "" } = (await settled(name, 1)).status ?? {};
  endings.set("backup-archiver", () => undefined);
  endings.set("handover-job", () => {
    etcd.records.set(token, { ...handover, phase: "Closed", index: 9, revision: 7 });
    return says(taken("x"));
  });
  await edit(name, { handover });
  await assert.rejects(edit(name, { handover: { standby: "east/moving" } }), /a new id/);
  await until(
    "the handover",
    async () => condition(await getCluster(name), "Ready") === "True Closed",
  );
  const isSuspended = async () =>
    (await api.get<CronJob>(resources.cronJobs, "default", `${name}-backup`)).spec?.suspend;
  await until("a suspended CronJob", isSuspended);
  await api.create(resources.etcdRestores, makeRestore(name, { clusterRef }));
  await until("a rejected restore", async () => {
    const { status } = await api.get<EtcdRestore>(resources.etcdRestores, "default", name);
    return status?.phase === "Rejected" && status.message?.includes("is closed");
  });

  endings.set("seed-job", (pod: Pod) =>
    pod.metadata.annotations?.["quoin.dev/promote"] === `TakeOver y default/${name}`
      ? says(taken("y"))
      : undefined,
  );
  await edit(name, restoreWith({ replaces: (await getCluster(name)).status?.clusterID }));
  const standby = await statusOnce("a standby", (it) => it.standby !== undefined);
  assert.deepEqual(
    [standby.handedOverToken, standby.handover, standby.members],
    [token, undefined, []],
  );
  await edit(name, restoreWith({ takeOver: "y" }));
  const { status } = await settled(name, 1);
  endings.delete("seed-job");
  assert.deepEqual([status?.usedHandovers, status?.handover], [["takeOver/y", "x"], undefined]);
  assert.equal((await owned(resources.volumes, name)).length, 1);
  await until("a resumed CronJob", async () => !(await isSuspended()));
});
