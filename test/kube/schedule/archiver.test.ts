// Tests spec.continuous against a real API server. It has no kubelet, so the test supplies the pod and its log.

import assert from "node:assert/strict";
import { test } from "node:test";
import { operatorToken } from "../../../rigs/kube/api-server.ts";
import {
  api,
  noElection,
  skip,
  startOperator,
  withoutRight,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { type ArchiverStatus, archiverStatusMessage } from "../../../src/backup/index.ts";
import { Operator } from "../../../src/operator/operator.ts";
import { parseOptions } from "../../../src/operator/options.ts";
import { KubeApi } from "../../../src/operator/runtime/index.ts";
import { type Deployment, resources } from "../../../src/operator/types/index.ts";
import { aCluster, getSchedule, isGone, ready, scheduleWith } from "../rig/backups.ts";
import { makeSchedule } from "../rig/objects.ts";
import "../rig/backup-jobs.ts";
import "../rig/server.ts";

const change = (name: string, spec: object) =>
  api.patch(resources.etcdBackupSchedules, "default", name, { spec });

const archiverWith = (name: string, what: string, has: (it: Deployment) => boolean) =>
  until(what, async () => {
    const found = await api.get<Deployment>(resources.deployments, "default", `${name}-archiver`);
    return has(found) && found;
  });

const setPod = (name: string, state: object) => {
  const container = {
    name: "quoin",
    image: "x",
    imageID: "x",
    ready: true,
    restartCount: 0,
    state,
  };
  const status = { phase: "Running", containerStatuses: [container] };
  return api.patch({ ...resources.pods, subresource: "status" }, "default", name, { status });
};

let logged: ArchiverStatus = { state: "Starting" };

class WithLogs extends KubeApi {
  override async *logs(): AsyncGenerator<string> {
    const status = { completeTime: new Date().toISOString(), ...logged };
    yield JSON.stringify({ msg: archiverStatusMessage, status });
    yield "not JSON";
  }
}

test("a schedule runs, follows and removes its archiver", { skip }, async () => {
  const program = { Operator, parseOptions, KubeApi: WithLogs };
  await using _operator = startOperator([noElection], undefined, operatorToken, undefined, program);
  await aCluster();
  const name = "c".repeat(45);
  const secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "s3", namespace: "default" },
  };
  await api.create(resources.secrets, secret);
  const destination = { s3: { bucket: "backups", credentialsSecretRef: { name: "s3" } } };
  const spec = { continuous: {}, rpoSeconds: 30, destination, verify: "Restore" };
  await api.create(resources.etcdBackupSchedules, makeSchedule(name, spec));
  const first = await archiverWith(name, "the Deployment", (it) => it.spec?.replicas === 1);
  const { template } = first.spec ?? {};
  const labels = template?.metadata?.labels ?? {};
  const metadata = { name: "archiver", namespace: "default", labels };
  const pod = { apiVersion: "v1", kind: "Pod", metadata, spec: template?.spec };
  await api.create(resources.pods, pod);

  const message = 'unknown command "archive"; use save, restore';
  const exit = JSON.stringify({ outcome: "Failed", reason: "InvalidConfig", message, seconds: {} });
  await setPod("archiver", { terminated: { exitCode: 3, message: exit } });
  await scheduleWith(name, "Archiving False ImageTooOld");

  const range = { from: "2020-01-01T00:00:00.123Z", to: "2020-01-02T00:00:00Z" };
  const archive = {
    history: "h",
    firstRestorableTime: range.from,
    gaps: [{ ...range, cause: "Missing" }],
    proven: { ...range, restoreSeconds: 1.5 },
  } as const;
  logged = { state: "Archiving", ...archive };
  await setPod("archiver", { running: {} });
  const running = await scheduleWith(name, "Archiving True LogArchived");
  assert.partialDeepStrictEqual(running.status?.archive, archive);
  assert.equal(ready(running), "True UpToDate");
  await until("the Event of the gap", async () => {
    const fieldSelector = "reason=ArchiveGap";
    return (await api.list(resources.events, { namespace: "default", fieldSelector })).items[0];
  });
  await until("the next report", async () => {
    const { status } = await getSchedule(name);
    return status?.archive?.completeTime !== running.status?.archive?.completeTime;
  });
  const { generation } = (await archiverWith(name, "the Deployment", () => true)).metadata;
  assert.equal(generation, 1);

  await api.patch(resources.secrets, "default", "s3", { stringData: { AWS_ACCESS_KEY_ID: "new" } });
  await change(name, { suspend: true });
  await archiverWith(name, "a stop", (it) => it.spec?.replicas === 0);
  await change(name, { suspend: false });
  const versions = (it: Deployment) =>
    it.spec?.template.metadata?.annotations?.["quoin.dev/secret-versions"];
  const isRenewed = (it: Deployment) => it.spec?.replicas === 1 && versions(it) !== versions(first);
  await archiverWith(name, "a pod with the new Secret", isRenewed);

  await assert.rejects(change(name, { continuous: null }), /at least 60/);
  await change(name, { continuous: null, rpoSeconds: null });
  await until("the Deployment to go", () => isGone(resources.deployments, `${name}-archiver`));
  await until("the condition to go", async () => {
    const { status } = await getSchedule(name);
    return status?.conditions?.every((it) => it.type !== "Archiving") && !status.archive;
  });
  await api.delete(resources.pods, "default", "archiver");
  await api.delete(resources.etcdBackupSchedules, "default", name);
});

test("without the right to Deployments, backups go on", { skip }, async () => {
  const verbs = ["get", "list", "watch", "create", "patch", "delete"];
  const denial = await withoutRight("deployments", ...verbs);
  await using _operator = startOperator([noElection]);
  await aCluster();
  const spec = { continuous: {}, immediate: true };
  await api.create(resources.etcdBackupSchedules, makeSchedule("denied", spec));
  const { status } = await scheduleWith("denied", "BackupReady False ArchiverRefused");
  assert.equal(status?.lastVerifiedBackup, "denied-immediate");
  await scheduleWith("denied", "Archiving False ArchiverRefused");
  await denial[Symbol.asyncDispose]();
  await archiverWith("denied", "the Deployment", (it) => it.spec?.replicas === 1);
  await change("denied", { destination: { s3: null, pvc: { claimName: "c" } } });
  await archiverWith("denied", "an affinity", (it) => !!it.spec?.template.spec?.affinity);
  await api.delete(resources.etcdBackupSchedules, "default", "denied");
});

test("the definition refuses an interval, a window or an objective that cannot work", {
  skip,
}, async () => {
  for (const [spec, message] of [
    [{ continuous: { intervalSeconds: 0 } }, /greater than or equal to 1/],
    [{ continuous: { intervalSeconds: 301 } }, /less than or equal to 300/],
    [{ continuous: { window: "7 days" } }, /such as 7d/],
    [{ continuous: { window: "59m" } }, /from 1h/],
    [{ continuous: { intervalSeconds: 1 }, rpoSeconds: 29 }, /at least 30/],
    [{ continuous: { intervalSeconds: 60 }, rpoSeconds: 79 }, /20 more than/],
    [{ rpoSeconds: 59 }, /at least 60/],
  ] as const) {
    const schedule = makeSchedule("b", spec);
    const tried = api.create(resources.etcdBackupSchedules, schedule, undefined, "strictDryRun");
    await assert.rejects(tried, message);
  }
});
