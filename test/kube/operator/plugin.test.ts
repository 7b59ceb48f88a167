// Tests `kubectl quoin` against a real API server.

import assert from "node:assert/strict";
import { mkdtempDisposable, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { admin } from "../../../rigs/kube/api-server.ts";
import { api, edit, getCluster, make, server, skip } from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { createClock } from "../../../src/io/index.ts";
import {
  type EtcdBackup,
  type EtcdRestore,
  type KubeObject,
  resources,
} from "../../../src/operator/types/index.ts";
import { runPlugin } from "../../../src/plugin/index.ts";
import { oldObjects } from "../rig/old-version.ts";
import "../rig/server.ts";

interface Result {
  readonly code: number;
  readonly text: string;
  readonly errors: string;
}

/** The plugin as an administrator runs it; no operator is at work. */
async function quoin(command: string, onText: (text: string) => void = () => {}): Promise<Result> {
  let text = "";
  let errors = "";
  const code = await runPlugin(command.split(" "), {
    clock: createClock(),
    signal: new AbortController().signal,
    connect: () => ({ api: server.api(admin), namespace: "default" }),
    stdout: (more) => {
      text += more;
      onText(text);
    },
    stderr: (more) => {
      errors += more;
    },
  });
  return { code, text, errors };
}

async function setStatus(kind: "etcdBackups" | "etcdRestores", name: string, status: object) {
  const object = await api.get<KubeObject>(resources[kind], "default", name);
  await api.replaceStatus(resources[kind], { ...object, status });
}

const time = (second: number): string => `2026-11-22T10:00:${String(second).padStart(2, "0")}Z`;

const artifact = {
  uri: "pvc://backups/nightly/x.db",
  sizeBytes: 3_355_443,
  checksum: `sha256:${"0".repeat(64)}`,
  revision: 42,
  compactRevision: 7,
  hashKV: 1,
  clusterID: "cdf818194e3a8c32",
};

const schedule = (name: string): KubeObject => ({
  apiVersion: "quoin.dev/v1alpha1",
  kind: "EtcdBackupSchedule",
  metadata: { name, namespace: "default" },
  spec: {
    clusterRef: { name: "plugin" },
    schedule: "0 3 * * *",
    destination: { pvc: { claimName: "backups", subPath: "nightly" } },
    compression: "gzip",
    verify: "Restore",
    rpoSeconds: 90_000,
  },
});

/** The Secret `keys` and the claim `c`, which the commands name. */
async function createStorage(): Promise<void> {
  const named = (name: string) => ({ apiVersion: "v1", metadata: { name, namespace: "default" } });
  await api.create(resources.secrets, { ...named("keys"), kind: "Secret" });
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  await api.create(resources.volumes, { ...named("c"), kind: "PersistentVolumeClaim", spec });
}

/** A cluster that is paused in the middle of an incident, as an operator has left it. */
async function createCluster(): Promise<void> {
  const past = oldObjects().find(({ status }) => status !== undefined)?.status;
  const created = await api.create(
    resources.etcdClusters,
    make("plugin", { replicas: 3, paused: true }),
  );
  const incident = {
    id: "7f3a",
    since: time(0),
    message: "2 of 3 volumes are gone",
    survivor: "old-full-b2c4d",
    members: [
      { name: "old-full-b2c4d", state: "Answering", lastLogTerm: 2, lastLogIndex: 1000 },
      { name: "old-full-f6g7h", state: "Destroyed", message: "its volume is gone" },
      { name: "old-full-j8k9l", state: "Unreachable", message: "node lab3 is silent" },
    ],
  };
  const problem = { status: "True", reason: "QuorumLost", message: "1 of 3 answers" };
  const conditions = past?.conditions?.map((it) =>
    it.type === "Degraded" ? { ...it, ...problem } : it,
  );
  const problems = [{ reason: problem.reason, severity: "Critical", message: problem.message }];
  const status = { ...past, conditions, problems, incident };
  await api.replaceStatus(resources.etcdClusters, { ...created, status } as typeof created);
}

test("kubectl quoin restart, promote, approve and hibernate patch the spec or refuse", {
  skip,
}, async () => {
  await createCluster();
  const refusal = async (command: string): Promise<string> => {
    const { code, errors } = await quoin(command);
    return `${code} ${errors}`;
  };
  const specAfter = async (command: string) => {
    assert.equal(await refusal(command), "0 ");
    return (await getCluster("plugin")).spec;
  };
  assert.match(await refusal("restart plugin"), /^1 .*remove spec.paused/);
  await edit("plugin", { paused: false });
  assert.match(await refusal("hibernate plugin"), /^2 .*on\|off CLUSTER; got plugin/);
  assert.match(await refusal("hibernate on"), /^2 .*kubectl quoin hibernate on CLUSTER/);
  assert.match(await refusal("hibernate off plugin --schedule=a"), /^2 .*remove --schedule/);
  assert.match(await refusal("restart plugin --name=a"), /^2 .*unknown flag: --name/);
  assert.match(await refusal("move-leader plugin x"), /^1 .*no member x\b.* old-/);
  assert.match(await refusal("approve plugin"), /^1 .*no change.* plugin /);

  const member = (await getCluster("plugin")).status?.members?.[0]?.name;
  assert.equal((await specAfter(`move-leader plugin ${member}`)).leaderChange?.member, member);
  assert.equal((await specAfter(`restart plugin ${member}`)).restart?.member, member);
  assert.deepEqual(Object.keys((await specAfter("restart plugin")).restart ?? {}), ["requestedAt"]);
  assert.match(await refusal("hibernate on plugin --schedule=nightly"), /^1 .*it has: none/);
  await api.create(resources.etcdBackupSchedules, schedule("nightly"));
  await specAfter("hibernate on plugin --schedule=nightly");
  assert.deepEqual((await specAfter("hibernate off plugin")).hibernation, {
    enabled: false,
    backup: { scheduleRef: { name: "nightly" } },
  });
  await cleanUp();
});

test("kubectl quoin status shows members, conditions and how to end an incident", {
  skip,
}, async () => {
  await createCluster();
  const list = await quoin("status");
  assert.equal(list.code, 0);
  assert.match(list.text, /^NAME +READY +AVAILABLE/);
  assert.match(list.text, /^plugin +3\/3 +True +Stable +QuorumLost/m);
  assert.match((await quoin("status -A")).text, /^default\/plugin /m);

  const brief = await quoin("status plugin");
  assert.match(brief.text.split("\n")[1] ?? "", /CRITICAL +QuorumLost/);
  assert.doesNotMatch(brief.text, /Available|Degraded|INCIDENT/);
  const { code, text } = await quoin("status plugin -o wide");
  assert.equal(brief.code, code);
  assert.equal(code, 0);
  assert.match(text, /EtcdCluster default\/plugin: 3 of 3 members ready/);
  assert.match(text, /Available +True QuorumHealthy, for \d+[hd]: 3 of 3 members are healthy/);
  assert.match(text, /old-full-b2c4d +8e9e05c52164694d +leader +yes +2 +1000 +64.0 KiB/);
  assert.match(
    text,
    /CRITICAL +QuorumLost: 1 of 3 answers\n +what to do +docs\/runbooks\/quorum-lost.md.*Degraded +True QuorumLost/s,
  );
  assert.match(text, /INCIDENT 7f3a, for \w+: 2 of 3 volumes are gone/);
  assert.match(text, /old-full-f6g7h +Destroyed +- +- +its volume is gone/);
  // What it says to type is what the API server takes.
  const [, patch = ""] =
    /kubectl -n default patch etcdcluster plugin --type=merge -p '(.*)'/.exec(text) ?? [];
  await api.patch(resources.etcdClusters, "default", "plugin", JSON.parse(patch));
  assert.match((await quoin("status plugin -o wide")).text, /Consent .*given/);

  const missing = await quoin("status nobody");
  assert.deepEqual([missing.code, missing.text], [1, ""]);
  assert.match(missing.errors, /no EtcdCluster nobody .*default/);
});

test("kubectl quoin recover consents only to the open incident", { skip }, async () => {
  const spec = async () => (await getCluster("plugin")).spec;
  await edit("plugin", { quorumRecovery: null });
  const shown = await quoin("recover plugin");
  assert.match(shown.text, /old-full-b2c4d +Answering[\s\S]*recover plugin --incident=7f3a/);
  assert.match((await quoin("recover plugin --incident=old")).errors, /not the open incident/);
  assert.match((await quoin("recover plugin --incident=7f3a")).errors, /remove spec.paused/);
  await edit("plugin", { paused: null });
  const gone = await quoin("recover plugin --incident=7f3a --survivor=old-full-f6g7h");
  assert.match(gone.errors, /choose one of old-full-b2c4d, old-full-j8k9l/);
  assert.equal((await spec()).quorumRecovery, undefined);
  assert.equal((await quoin("recover plugin --incident=7f3a --survivor=old-full-j8k9l")).code, 0);
  const consent = { incident: "7f3a", survivor: "old-full-j8k9l" };
  assert.deepEqual((await spec()).quorumRecovery, consent);
  await edit("plugin", { paused: true, quorumRecovery: null });
});

test("kubectl quoin plan, logs and exec explain what they cannot do", { skip }, async () => {
  await edit("plugin", { replicas: 5 });
  assert.match((await quoin("plan plugin")).text, /has not seen[\s\S]*- add 2 members/);
  await edit("plugin", { replicas: 3 });
  for (const [command, code, message] of [
    ["plan none", 1, /no EtcdCluster none .*default/],
    ["logs plugin", 1, /no such pods/],
    ["logs plugin --member=x", 1, /--member=x names no member/],
    ["logs plugin --tail=-1", 2, /set --tail .* it is "-1"/],
    ["logs plugin --since=soon", 2, /set --since .* it is "soon"/],
    ["logs plugin -f -p", 2, /not both/],
    ["exec plugin", 2, /add etcdctl's arguments/],
    ["exec plugin -- get a --endpoints=b", 2, /remove --endpoints/],
    ["exec plugin -- get a", 1, /no member.* plugin /],
    ["recover plugin --wait", 2, /add --incident=ID/],
  ] as const) {
    const result = await quoin(command);
    assert.match(result.errors, message);
    assert.equal(result.code, code, command);
  }
});

test("kubectl quoin report has the Jobs and the archiver that back the cluster up", {
  skip,
}, async () => {
  const containers = [{ name: "quoin", image: "quoin" }];
  for (const cluster of ["plugin", "another"]) {
    const labels = { "quoin.dev/backup-of": cluster };
    const metadata = { name: `saves-${cluster}`, namespace: "default", labels };
    const spec = { suspend: true, template: { spec: { containers, restartPolicy: "Never" } } };
    const job = { apiVersion: "batch/v1", kind: "Job", metadata, spec };
    await api.create(resources.jobs, job);
    const template = { metadata: { labels }, spec: { containers } };
    await api.create(resources.deployments, {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { ...metadata, name: `archives-${cluster}` },
      spec: { replicas: 0, selector: { matchLabels: labels }, template },
    });
  }
  await using folder = await mkdtempDisposable(`${tmpdir()}/quoin-report-`);
  const file = `${folder.path}/report.tar.gz`;
  assert.equal((await quoin(`report plugin --no-logs --file=${file}`)).errors, "");
  const text = gunzipSync(await readFile(file)).toString();
  for (const what of ["saves", "archives"]) {
    const found = ["plugin", "another"].map((cluster) => text.includes(`${what}-${cluster}`));
    assert.deepEqual(found, [true, false], what);
  }
});

test("kubectl quoin backup makes what was asked for, and asks where it cannot know", {
  skip,
}, async () => {
  const lost = await quoin("backup plugin");
  assert.equal(lost.code, 1);
  assert.match(lost.errors, /no destination.* plugin .*--storage=/);
  assert.match((await quoin("backup nobody --storage=pvc://a")).errors, /"nobody" not found/);
  assert.match(
    (await quoin("backup plugin --storage=/tmp")).errors,
    /set --storage to .*s3:\/\/BUCKET/,
  );

  const flags = "--s3-endpoint=http://s3:7070 --s3-credentials=keys --s3-force-path-style";
  const byHand = `backup plugin --storage=s3://bucket/a/b --name=hand --verify=None ${flags}`;
  assert.match((await quoin(byHand)).errors, /no Secret keys .*default/);
  await createStorage();
  const to = await quoin(byHand);
  assert.deepEqual([to.code, to.errors], [0, ""]);
  const { spec } = await api.get<EtcdBackup>(resources.etcdBackups, "default", "hand");
  assert.deepEqual(spec.destination.s3, {
    bucket: "bucket",
    prefix: "a/b",
    endpoint: "http://s3:7070",
    credentialsSecretRef: { name: "keys" },
    forcePathStyle: true,
  });
  assert.equal(spec.verify, "None");

  await api.create(resources.etcdBackupSchedules, schedule("nightly"));
  const only = await quoin("backup plugin --name=like-nightly");
  assert.equal(only.errors, "");
  const made = await api.get<EtcdBackup>(resources.etcdBackups, "default", "like-nightly");
  assert.deepEqual(made.spec.destination.pvc, { claimName: "backups", subPath: "nightly" });
  assert.deepEqual([made.spec.compression, made.spec.verify], ["gzip", "Restore"]);
  await api.create(resources.etcdBackupSchedules, schedule("hourly"));
  assert.match((await quoin("backup plugin")).errors, /by --schedule \(hourly, nightly\)/);
});

test("kubectl quoin backup --wait follows the backup to its end", { skip }, async () => {
  const run = (name: string, end: object): Promise<Result> => {
    const step = once(async () =>
      setStatus("etcdBackups", name, { phase: "Running", message: "v" }),
    );
    const last = once(async () => setStatus("etcdBackups", name, end));
    return quoin(`backup plugin --schedule=nightly --name=${name} --wait`, (text) => {
      if (text.includes(" created\n")) step();
      if (text.includes("Running")) last();
    });
  };
  const verified = { kind: "Restore", time: time(9) };
  const good = { phase: "Succeeded", artifact, verified, completionTime: time(9) };
  const done = await run("waited", good);
  assert.deepEqual([done.code, done.errors], [0, ""]);
  const uri = "pvc://backups/nightly/x.db";
  assert.match(done.text, new RegExp(`Succeeded: ${uri} \\(3.2 MiB, revision 42, verified`));
  const bad = await run("failed", { phase: "Failed", reason: "NoSpace", message: "full" });
  assert.equal(bad.code, 1);
  assert.match(bad.text, /Failed: NoSpace full/);

  const { text } = await quoin("status plugin -o wide");
  assert.match(text, /^nightly +0 3 \* \* \*/m);
  assert.match(text, /^waited +Succeeded +\w+ +Restore +42 +3.2 MiB +pvc:/m);
  assert.match(text, /the newest verified is \w+ old/);
});

test("kubectl quoin restore makes a new cluster like the old one, or goes back in place", {
  skip,
}, async () => {
  const exists = await quoin("restore plugin --backup=waited");
  assert.equal(exists.code, 1);
  assert.match(exists.errors, /EtcdCluster plugin exists: .* add --in-place/);
  assert.match((await quoin("restore twin")).errors, /one of --backup, --schedule and --storage/);
  const alone = await quoin("restore twin --storage=pvc://c/etcd.db");
  assert.match(alone.errors, /--like=CLUSTER, or --size=8Gi/);
  for (const [typo, message] of [
    ["twin --backup=none", /no EtcdBackup none .*default.* failed, hand/],
    ["plugin --backup=none --in-place", /no EtcdBackup none/],
    ["plugin --schedule=weekly --in-place", /no EtcdBackupSchedule weekly .* hourly, nightly/],
    ["twin --storage=pvc://d/a.db --size=1Gi", /no PersistentVolumeClaim d in/],
  ] as const) {
    assert.match((await quoin(`restore ${typo}`)).errors, message);
  }

  assert.equal((await quoin("restore twin --backup=waited --name=r1 --replicas=1")).errors, "");
  const fresh = await api.get<EtcdRestore>(resources.etcdRestores, "default", "r1");
  assert.equal(fresh.spec.mode, "NewCluster");
  assert.deepEqual(fresh.spec.source, { backupRef: { name: "waited" } });
  assert.deepEqual(fresh.spec.clusterSpec, { replicas: 1, storage: { size: "1Gi" } });
  assert.equal(
    (await quoin("restore other --storage=pvc://c/a/b.db --size=1Gi --name=r2")).code,
    0,
  );
  const file = await api.get<EtcdRestore>(resources.etcdRestores, "default", "r2");
  assert.deepEqual(file.spec.source.location, { pvc: { claimName: "c" }, key: "a/b.db" });

  const started = { phase: "Restoring", startTime: time(0) };
  const step = once(async () =>
    setStatus("etcdRestores", "r3", { phase: "Restoring", phases: [started] }),
  );
  const last = once(async () =>
    setStatus("etcdRestores", "r3", {
      phase: "Completed",
      phases: [{ ...started, completionTime: time(8) }],
      message: "3 members",
    }),
  );
  const back = await quoin("restore plugin --schedule=nightly --in-place --name=r3 --wait", (t) => {
    if (t.includes(" created\n")) step();
    if (t.includes("Restoring")) last();
  });
  assert.deepEqual([back.code, back.errors], [0, ""]);
  assert.match(back.text, /Restoring took 8s\n.*Completed: 3 members/);
  assert.match((await quoin("status plugin -o wide")).text, /^r3 +InPlace +Completed/m);
});

test("kubectl quoin restore makes a valid name for the longest cluster name", {
  skip,
}, async () => {
  assert.equal((await quoin(`restore ${"a".repeat(40)} --backup=waited`)).errors, "");
});

test("kubectl quoin restore --cancel cancels only what can be undone", { skip }, async () => {
  const cancel = async (more = ""): Promise<string> =>
    (await quoin(`restore plugin --cancel${more}`)).errors;
  assert.match(await cancel(), /nothing to cancel/);
  assert.match(await cancel(" --name=typo"), /no EtcdRestore typo .*r3/);
  assert.match((await quoin("restore typo --cancel")).errors, /no EtcdCluster typo/);
  assert.match((await quoin("restore twin --cancel")).errors, /r1 makes a new cluster/);
  for (const name of ["r4", "r5"]) {
    await quoin(`restore plugin --backup=waited --in-place --name=${name}`);
  }
  assert.match(await cancel(), /choose one restore by --name: r4, r5/);
  await setStatus("etcdRestores", "r4", { phase: "Switching" });
  assert.match(await cancel(" --name=r4"), /phase Switching.*undone/);
  assert.equal(await cancel(" --name=r5"), "");
  const { items } = await api.list<EtcdRestore>(resources.etcdRestores, { namespace: "default" });
  assert.deepEqual(
    items.filter(({ spec }) => spec.cancel).map(({ metadata }) => metadata.name),
    ["r5"],
  );
  await api.delete(resources.secrets, "default", "keys");
  await api.delete(resources.volumes, "default", "c");
  await cleanUp();
});

/** Runs it at the first call only, until it is accepted. */
function once(work: () => Promise<void>): () => void {
  let isBegun = false;
  return () => {
    if (isBegun) return;
    isBegun = true;
    void until("the status to be written", async () => {
      await work();
      return true;
    });
  };
}

async function cleanUp(): Promise<void> {
  const { etcdClusters, etcdBackups, etcdBackupSchedules, etcdRestores } = resources;
  for (const resource of [etcdRestores, etcdBackups, etcdBackupSchedules, etcdClusters]) {
    for (const { metadata } of (await api.list(resource, { namespace: "default" })).items) {
      await api.delete(resource, "default", metadata.name);
    }
  }
}
