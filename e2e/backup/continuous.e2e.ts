// One encrypted archive follows a cluster with passwords through restarts, a TLS switch, a
// hibernation and a disaster.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { generateX25519Identity } from "age-encryption";
import {
  Backups,
  destroyAll,
  execute,
  killProcess,
  kubectl,
  kubectlQuoin,
  on,
  processOf,
  Restores,
  TestCluster,
  TestS3,
  until,
  useNamespace,
  Writers,
} from "../rig/index.ts";

const bucket = "archive";
let s3: TestS3;
const namespace = useNamespace("continuous", prepare);
after(() => s3?.stop());

const cluster = new TestCluster(namespace, "orders");
const backups = new Backups(namespace, cluster.name);
const restores = new Restores(namespace);
let history: string | undefined;

async function putSecret(name: string, stringData: object): Promise<void> {
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name, namespace }, stringData };
  await kubectl(["apply", "-f", "-"], JSON.stringify(secret));
}

async function prepare(): Promise<void> {
  s3 = await TestS3.start([bucket]);
  await s3.putSecret(namespace);
  await putSecret("backup-key", { identity: await generateX25519Identity() });
  const tls = { client: { mode: "Disabled" }, peer: { mode: "Disabled" } };
  await cluster.apply({ replicas: 3, storage: { size: "1Gi" }, tls });
  await backups.makeSchedule("all", {
    schedule: "0 3 29 2 *",
    destination: s3.destination(bucket),
    encryption: { identitySecretRef: { name: "backup-key" } },
    verify: "Restore",
    continuous: { intervalSeconds: 2 },
    rpoSeconds: 30,
  });
  await cluster.settled(3);
  ({ history } = await backups.archived("all"));
  assert.ok(history);
}

async function assertUnbroken(): Promise<void> {
  const archive = await backups.archived("all");
  assert.deepEqual([archive.history, archive.gaps ?? []], [history, []]);
}

async function listedCluster(): Promise<string> {
  const lines = (await execute([kubectlQuoin, "status", "-A"])).split("\n");
  return lines.find((it) => it.startsWith(`${namespace}/orders `)) ?? "";
}

test(
  "an archiver that a quota refuses shows in both lists, and the field in its message ends that",
  on(cluster, async () => {
    const patch = (spec: object): Promise<string> =>
      backups.kubectl(
        "patch",
        "etcdbackupschedule/all",
        "--type=merge",
        "-p",
        JSON.stringify({ spec }),
      );
    await patch({ rpoSeconds: null });
    await backups.archiveShows("all", "a verified base", (it) => it.verifiedBaseTime !== undefined);
    await backups.kubectl("create", "quota", "lim", "--hard=limits.memory=20Gi");
    try {
      // Admission enforces a quota only once it has a status.
      await until("the quota's status", async () =>
        (await backups.kubectl("get", "quota/lim", "-o=jsonpath={.status.used}")).includes(
          "memory",
        ),
      );
      await backups.kubectl("delete", "pod", (await backups.archiver("all")).metadata.name);
      await backups.readiness("all", "False ArchiverStuck");
      const table = await backups.kubectl("get", "etcdbackupschedule", "-o=wide");
      assert.match(table, /False +ArchiverStuck .*gets no pod/);
      const described = await backups.kubectl("describe", "etcdbackupschedule", "all");
      assert.match(described, /limits.memory.*\n.*spec.job.resources/);
      assert.match(await listedCluster(), /all:ArchiverStuck +\d/);
      await patch({
        job: {
          resources: { requests: { cpu: "50m", memory: "128Mi" }, limits: { memory: "2Gi" } },
        },
      });
      await assertUnbroken();
      await backups.readiness("all", "True UpToDate");
      assert.doesNotMatch(await listedCluster(), /all:/);
    } finally {
      await backups.kubectl("delete", "quota", "lim");
      await patch({ rpoSeconds: 30 });
    }
  }),
);

test(
  "a killed archiver and a rolling restart leave no gap",
  on(cluster, async () => {
    await using writers = new Writers(await cluster.access(), "load/");
    await writers.progress(100);
    await killProcess(processOf(await backups.archiver("all"), ["backup", "archive"]));
    await cluster.patch({ restart: { requestedAt: new Date().toISOString() } });
    await cluster.statusReaches("the restart", ({ restart }) => restart?.phase === "Completed");
    await writers.progress(100);
    await assertUnbroken();
    await backups.readiness("all", "True UpToDate");
  }),
);

test(
  "a scheduled backup proves the archive up to itself",
  on(cluster, async () => {
    const beforeMs = Math.floor(Date.now() / 1000) * 1000;
    await backups.runNow("all", "proof");
    await backups.succeeded("proof");
    // The archiver looks for proofs far less often while the cluster is idle.
    await cluster.etcdctl("put", "after-the-proof", "1");
    const { proven } = await backups.archiveShows(
      "all",
      "a proof",
      (it) => Date.parse(it.proven?.to ?? "") >= beforeMs,
    );
    assert.ok(Date.parse(proven?.from ?? "") < beforeMs);
  }),
);

test(
  "the archiver follows a TLS switch, and passwords that are turned on and changed",
  on(cluster, async () => {
    await putSecret("root", { username: "root", password: "first" });
    await cluster.patch({
      auth: { enabled: true, skipClientCheck: true, secretRef: { name: "root" } },
    });
    await cluster.statusReaches("authentication", ({ auth }) => auth?.enabled === true);
    await assertUnbroken();
    await putSecret("root", { username: "root", password: "second" });
    await cluster.patch({ tls: { client: { mode: "Operator", allowPlaintext: true } } });
    await cluster.statusReaches("TLS", ({ tls }) => tls?.client === "Operator");
    await cluster.settled(3);
    await assertUnbroken();
  }),
);

const asRoot = (...args: string[]): Promise<string> =>
  cluster.etcdctl("--user=root:second", ...args);

test(
  "a hibernation leaves no gap",
  on(cluster, async () => {
    await asRoot("put", "last", "before the hibernation");
    await cluster.patch({ hibernation: { enabled: true } });
    await cluster.statusReaches("sleep", ({ hibernation }) => hibernation?.phase === "Hibernated");
    await cluster.patch({ hibernation: { enabled: false } });
    await cluster.settled(3);
    await assertUnbroken();
  }),
);

test(
  "after a disaster, the newest archived state comes back and a new history begins",
  on(cluster, async () => {
    await asRoot("put", "last", "before the disaster");
    const all = ["get", "", "--prefix", "--write-out=json"];
    const { kvs } = JSON.parse(await asRoot(...all));
    assert.ok(kvs.length > 200);
    await backups.archived("all");
    await destroyAll(cluster);
    await restores.begin("back", cluster.name, { source: { scheduleRef: { name: "all" } } });
    await restores.reaches("back", "Completed");
    await cluster.settled(3);
    assert.deepEqual(JSON.parse(await asRoot(...all)).kvs, kvs);
    const archive = await backups.archived("all");
    assert.notEqual(archive.history, history);
    assert.deepEqual(
      archive.gaps?.map(({ cause }) => cause),
      ["Replaced"],
    );
  }),
);
