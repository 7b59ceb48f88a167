// Tests the operator and the plugin under the CRDs of earlier releases.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { parse } from "yaml";
import { root } from "../../../rigs/checkout.ts";
import { operatorToken, scopedToken } from "../../../rigs/kube/api-server.ts";
import {
  api,
  applyObject,
  documents,
  edit,
  getCluster,
  hastyClock,
  make,
  noElection,
  owned,
  passOver,
  podUids,
  server,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { commitOf, firstRelease } from "../../../rigs/releases.ts";
import { until } from "../../../rigs/until.ts";
import { createClock } from "../../../src/io/index.ts";
import { encrypts } from "../../../src/operator/backup/objects/jobs.ts";
import {
  definitionName,
  findOutdated,
  ownResources,
} from "../../../src/operator/definitions/check.ts";
import { authAdmin } from "../../../src/operator/etcd/index.ts";
import { orUndefined, type Resource } from "../../../src/operator/runtime/index.ts";
import { resource } from "../../../src/operator/runtime/resource.ts";
import {
  apiVersion,
  type CronJob,
  type KubeObject,
  managedCondition,
  resourceOf,
  resources,
} from "../../../src/operator/types/index.ts";
import "../rig/backup-jobs.ts";
import { ended, getBackup, isGone, scheduleWith } from "../rig/backups.ts";
import { check } from "../rig/check.ts";
import { makeBackup, makeRestore, makeSchedule } from "../rig/objects.ts";
import { quoin } from "../rig/plugin.ts";
import { grantScope } from "../rig/scope.ts";
import "../rig/server.ts";

/** The last release whose CRDs lack status.grants and spec.sourceCluster. */
const releaseBeforeGrants = commitOf["0.16"];
const definitions = resource(
  "apiextensions.k8s.io/v1",
  "CustomResourceDefinition",
  "customresourcedefinitions",
);
const encryption = { recipients: ["age1a"] };

const fileOf = ({ group, plural }: Resource): string => `crds/${group}_${plural}.yaml`;
const git = (...args: string[]): string =>
  execFileSync("git", args, { cwd: root, encoding: "utf8" });

async function outdatedKinds(): Promise<string[]> {
  const outdated = await findOutdated(server.api(operatorToken), ["default"]);
  return outdated.map((it) => `${it.resource.kind} ${it.kind}`);
}

const served = (wanted: readonly string[]): Promise<unknown> =>
  until("the CRDs to be served", async () => {
    assert.deepEqual(await outdatedKinds(), wanted);
    return true;
  });

/** Deletes the CRDs that the commit lacks. */
async function installRelease(commit: string): Promise<void> {
  const files = git("ls-tree", "--name-only", commit, "crds/").split("\n");
  for (const own of ownResources) {
    if (files.includes(fileOf(own)))
      await applyObject(parse(git("show", `${commit}:${fileOf(own)}`)));
    else await api.delete(definitions, undefined, definitionName(own));
  }
}

async function installCurrent(): Promise<void> {
  for (const own of ownResources) await applyObject(documents(fileOf(own))[0]!);
  await served([]);
}

async function installFirst(): Promise<void> {
  await installRelease(firstRelease);
  const older = ["EtcdCluster", "EtcdBackup", "EtcdBackupSchedule", "EtcdRestore"];
  await served([...older.map((it) => `${it} Older`), "EtcdUser Missing", "EtcdRole Missing"]);
}

async function installBeforeGrants(): Promise<void> {
  await installRelease(releaseBeforeGrants);
  await until("the CRDs to be served", async () => {
    const kinds = await outdatedKinds();
    return kinds.includes("EtcdCluster Older") && kinds.includes("EtcdRestore Older");
  });
}

const create = (object: KubeObject): Promise<KubeObject> =>
  api.create(resourceOf(object.kind), object);
const read = ({ kind, metadata }: KubeObject): Promise<KubeObject> =>
  api.get(resourceOf(kind), metadata.namespace, metadata.name);
const waits = (object: KubeObject): Promise<KubeObject> =>
  until(`${object.kind} ${object.metadata.name} to wait`, async () => {
    const live = await read(object);
    return managedCondition(live)?.reason === "DefinitionOutdated" && live;
  });
const goesOn = (object: KubeObject): Promise<KubeObject> =>
  until(`${object.kind} ${object.metadata.name} to go on`, async () => {
    const live = await read(object);
    return managedCondition(live) === undefined && live;
  });
const hasEvent = (name: string): Promise<unknown> =>
  until(`an Event about ${name}`, async () => {
    const fieldSelector = `reason=DefinitionOutdated,regarding.name=${name}`;
    return (await api.list(resources.events, { namespace: "default", fieldSelector })).items[0];
  });
const getCronJob = (name: string): Promise<CronJob> =>
  api.get(resources.cronJobs, "default", `${name}-backup`);

const ofCluster = (kind: string, name: string, cluster: string): KubeObject => ({
  apiVersion,
  kind,
  metadata: { name, namespace: "default" },
  spec: { clusterRef: { name: cluster } },
});

test("an operator that is upgraded before its CRDs acts on nothing, says so, and then goes on", {
  skip,
}, async (t) => {
  t.after(installCurrent);
  const clusterRef = { name: "before" };
  const done = makeBackup("done", { clusterRef, deletionPolicy: "Delete" });
  {
    await using _operator = startOperator([noElection]);
    await create(make("before", {}));
    await settled("before", 1);
    await create(done);
    await ended("done");
    await until("the record", async () => (await read(done)).metadata.annotations);
  }
  const pods = await podUids("before");
  const outcome = (await read(done)).status;
  // The cluster is now as the earlier operator would have left it.
  const { status: written, ...cluster } = await getCluster("before");
  const { grants: _g, site: _s, afterLoss: _a, firstStart: _f, ...status } = written ?? {};
  await api.replaceStatus(resources.etcdClusters, { ...cluster, status });
  await installBeforeGrants();
  const fresh = [
    make("fresh", {}),
    makeBackup("sealed-later", { clusterRef, encryption }),
    makeSchedule("later", { clusterRef, encryption, immediate: true }),
    makeRestore("later", { clusterRef: { name: "absent" } }),
    ofCluster("EtcdUser", "later", "absent"),
    ofCluster("EtcdRole", "later", "absent"),
  ];
  for (const object of fresh) await create(object);

  const [port = 0] = await freePorts(1);
  const flags = [noElection, `--metrics-bind-address=127.0.0.1:${port}`];
  await using operator = startOperator(flags, createClock(), operatorToken, authAdmin);
  const metrics = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  for (const object of [...fresh, cluster, done]) await waits(object);
  assert.partialDeepStrictEqual((await getCluster("before")).status, status);
  assert.partialDeepStrictEqual((await read(done)).status, outcome);
  await hasEvent("fresh");
  assert.equal(operator.log.filter((it) => it.includes("the definition is outdated")).length, 1);
  assert.match(await metrics(), /_outdated\{definition="etcdrestores.quoin.dev"\} 1$/m);
  assert.match(await metrics(), /_outdated\{.*name="fresh",definition="etcdclusters.\S+\} 1$/m);
  assert.match((await check(operatorToken, true)).text, /^FAILED .*etcdclusters.quoin.dev lacks/m);
  assert.match((await quoin("status before")).text, /DefinitionOutdated: .*definition-outdated/s);
  assert.match((await quoin("plan before")).text, /^ +Stopped .*\(DefinitionOutdated\)/m);

  const restore = "restore before --in-place --storage=s3://backups/shop/other/a.db --name=other";
  const refused = await quoin(`${restore} --source-cluster=shop/other`);
  assert.equal(refused.code, 1);
  assert.match(refused.text, /upgrade the operator and its CRDs .* lack spec.sourceCluster/);
  const accepted = await quoin("backup before --schedule=later --name=asked --wait", /own CRDs/);
  assert.match(accepted.text, /asked created.*acts on nothing/s);

  assert.deepEqual(await owned(resources.volumes, "fresh"), []);
  assert.ok(await isGone(resources.jobs, "sealed-later"));
  assert.ok(await isGone(resources.cronJobs, "later-backup"));
  assert.ok(!operator.log.some((it) => it.includes('"acting"')));
  const job = await orUndefined(api.get(resources.jobs, "default", "done"));

  await installCurrent();
  for (const object of [...fresh, cluster]) await goesOn(object);
  assert.deepEqual((await goesOn(done)).status, outcome);
  await settled("fresh", 1);
  for (const name of ["sealed-later", "later-immediate", "asked"])
    assert.deepEqual((await ended(name)).status?.artifact?.recipients, ["age1a"], name);
  assert.deepEqual(await orUndefined(api.get(resources.jobs, "default", "done")), job);
  assert.deepEqual(await podUids("before"), pods);
  assert.doesNotMatch(await metrics(), /_outdated\{.*\} 1$/m);
  await api.delete(resources.etcdRestores, "default", "later");
});

test("a CRD that is downgraded between two checks costs no encryption and no latch", {
  skip,
}, async (t) => {
  t.after(installCurrent);
  const schedule = makeSchedule("hidden", { clusterRef: { name: "latched" }, encryption });
  const stored = async () => ({
    spec: (await read(schedule)).spec,
    cronJob: await getCronJob("hidden"),
    pods: await podUids("latched"),
  });
  {
    await using _operator = startOperator([noElection]);
    await create(make("latched", {}));
    await settled("latched", 1);
    await create(schedule);
    await scheduleWith("hidden", "Ready True Scheduled");
  }
  const before = await stored();
  const { grants, podDefaults, defaultQuotaBytes } = (await getCluster("latched")).status ?? {};
  assert.ok(encrypts(before.cronJob.spec?.jobTemplate.spec) && grants && podDefaults);
  {
    // This clock's time stands still, so the next check is never due.
    await using operator = startOperator([noElection], hastyClock());
    await passOver("latched");
    await installFirst();
    // The operator has to build the CronJob again, from a schedule that now shows no encryption.
    await api.delete(resources.cronJobs, "default", "hidden-backup");
    await hasEvent("hidden");
    assert.match((await quoin("status latched")).text, /DefinitionOutdated: the CRD hides/);
    await hasEvent("latched");
    assert.ok(operator.log.some((it) => it.includes("the definition is outdated")));
    assert.ok(await isGone(resources.cronJobs, "hidden-backup"));
  }
  // This operator fills its caches while the fields are hidden.
  await using _operator = startOperator([noElection], hastyClock());
  await waits(await create(make("unseen", {})));
  assert.equal(managedCondition(await read(schedule)), undefined);

  await installCurrent();
  await settled("unseen", 1);
  const after = await until("the CronJob", stored);
  assert.deepEqual(after.cronJob.spec, before.cronJob.spec);
  assert.deepEqual([after.spec, after.pods], [before.spec, before.pods]);
  const latches = { grants, podDefaults, defaultQuotaBytes };
  assert.partialDeepStrictEqual((await passOver("latched")).status, latches);
});

test("a deletion that needs the operator waits for the CRDs", { skip }, async (t) => {
  t.after(installCurrent);
  await installBeforeGrants();
  await using _operator = startOperator([noElection], hastyClock());
  await api.delete(resources.etcdBackups, "default", "done");
  assert.ok((await waits(await getBackup("done"))).metadata.deletionTimestamp);
  await installCurrent();
  await until("the backup to go", () => isGone(resources.etcdBackups, "done"));
});

test("the check needs one namespace with a Role, and newer CRDs pass it", { skip }, async (t) => {
  t.after(installCurrent);
  await grantScope(["confined"]);
  const confined = server.api(scopedToken);
  await assert.rejects(findOutdated(confined, ["outside"]), { status: 403 });
  const newer = JSON.stringify(documents(fileOf(resources.etcdClusters))[0]).replace(
    '"paused":{',
    '"future":{"type":"string"},$&',
  );
  await applyObject(JSON.parse(newer));
  await until("the newer CRD", () => edit("before", { future: "x" }));
  assert.deepEqual(await findOutdated(confined, ["outside", "confined"]), []);
  await edit("before", { future: null });
  await installBeforeGrants();
  assert.notDeepEqual(await findOutdated(confined, ["outside", "confined"]), []);
});

test("the CRDs of 0.16 take writes again once a restore without a source is removed", {
  skip,
}, async (t) => {
  t.after(installCurrent);
  const bootstrap = { restore: { ifNoBackup: "StartEmpty" } };
  await create(make("sourceless", { bootstrap }));
  await installBeforeGrants();
  // Kubernetes excuses no unchanged field from a rule that has oldSelf.
  const stored = await getCluster("sourceless");
  assert.deepEqual(stored.spec.bootstrap, { restore: { ...bootstrap.restore, source: {} } });
  const writeStatus = async () => {
    const cluster = await getCluster("sourceless");
    await api.replaceStatus(resources.etcdClusters, { ...cluster, status: { seed: "a" } });
  };
  await assert.rejects(writeStatus(), /exactly one source/);
  await assert.rejects(edit("sourceless", { paused: true }), /exactly one source/);
  await edit("sourceless", { bootstrap: null });
  await writeStatus();
  await api.delete(resources.etcdClusters, "default", "sourceless");
});
