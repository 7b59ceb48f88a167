// Helm's --wait on releases that rest: a cluster of the chart, with its schedules. The Jobs are simulated.

import assert from "node:assert/strict";
import { test } from "node:test";
import { admin, operatorToken } from "../../../rigs/kube/api-server.ts";
import {
  api,
  condition,
  getCluster,
  noElection,
  skip as noServer,
  server,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { endings } from "../../../rigs/kube/kubelet.ts";
import { standbyStatusMessage } from "../../../src/backup/index.ts";
import { createClock } from "../../../src/io/index.ts";
import { Operator } from "../../../src/operator/operator.ts";
import { parseOptions } from "../../../src/operator/options.ts";
import { KubeApi } from "../../../src/operator/runtime/index.ts";
import {
  type EtcdBackupSchedule,
  readyOrReconcilingCondition,
  resources,
} from "../../../src/operator/types/index.ts";
import { helm, noHelm } from "../../charts/helm.ts";
import { s3 } from "../rig/objects.ts";
import "../rig/server.ts";

const skip = noServer || noHelm;

const nightly = { schedule: "@daily", destination: { s3 }, immediate: false };
const schedules = { nightly, idle: { ...nightly, suspend: true } };

/** No kubelet serves logs here, so this gives the line of a standby that follows. */
class ApiWithLogs extends KubeApi {
  override async *logs(): AsyncGenerator<string> {
    const status = { state: "Following", revision: 7, lagSeconds: 0 };
    yield JSON.stringify({ ts: new Date().toISOString(), msg: standbyStatusMessage, status });
  }
}

async function runHelm(...args: string[]): Promise<void> {
  const access = [`--kubeconfig=${server.kubeconfig(admin)}`, "--namespace=default"];
  const { code, errors } = await helm(...args, ...access);
  assert.equal(code, 0, errors);
}

/** Returns when Helm counts every resource of the release as ready. */
function upgradeAndWait(release: string, values: object): Promise<void> {
  const chart = [release, "charts/etcd-cluster", `--set-json=${JSON.stringify(values)}`];
  return runHelm("upgrade", "--install", ...chart, "--wait", "--timeout=5m");
}

const readiness = async (name: string): Promise<string | undefined> =>
  condition(await getCluster(name), "Ready");

test("helm --wait ends for a standby and its schedules", { skip }, async () => {
  await using stack = new AsyncDisposableStack();
  const program = { Operator, parseOptions, KubeApi: ApiWithLogs };
  stack.use(startOperator([noElection], createClock(), operatorToken, undefined, program));
  endings.set("seed-job", () => undefined);
  stack.defer(() => void endings.delete("seed-job"));
  stack.defer(() => runHelm("uninstall", "follower", "--ignore-not-found"));

  const restore = { source: { location: { s3, cluster: "shop/orders" } }, standby: {} };
  await upgradeAndWait("follower", {
    spec: { bootstrap: { restore } },
    schedules: { ...schedules, nightly: { ...nightly, continuous: {} } },
  });
  assert.equal(await readiness("follower"), "True Standby");
  const kind = resources.etcdBackupSchedules;
  const summary = readyOrReconcilingCondition(
    await api.get<EtcdBackupSchedule>(kind, "default", "follower-nightly"),
  );
  assert.deepEqual([summary?.type, summary?.status], ["Reconciling", "False"]);
});

test("helm --wait ends for a cluster that serves, hibernates, is paused and wakes", {
  skip,
}, async () => {
  await using stack = new AsyncDisposableStack();
  stack.use(startOperator([noElection]));
  endings.delete("seed-job");
  // The chart's cluster looks for its data before it starts empty.
  const empty = { outcome: "Succeeded", message: "Done.", seconds: {}, empty: true };
  endings.set("look-up-job", () => ({ exitCode: 0, message: JSON.stringify(empty) }));
  stack.defer(() => void endings.delete("look-up-job"));
  stack.defer(() => runHelm("uninstall", "sleeper", "--ignore-not-found"));

  const hibernation = { enabled: true };
  const steps: [spec: object, ready: RegExp][] = [
    [{}, /^True Serving/],
    [{ hibernation }, /^True Hibernated/],
    [{ hibernation, paused: true }, /^True Paused/],
    [{}, /^True Serving/],
    [{ paused: true }, /^True /],
  ];
  for (const [spec, ready] of steps) {
    await upgradeAndWait("sleeper", { spec: { replicas: 1, ...spec }, schedules });
    assert.match((await readiness("sleeper")) ?? "", ready, JSON.stringify(spec));
  }
});
