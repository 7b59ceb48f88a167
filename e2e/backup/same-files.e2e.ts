// Edits a manifest as users do, loses the namespace under a recorded writer, and applies the same files.
// The newest data must come back or the cluster must stop, as its status has said beforehand.

import assert from "node:assert/strict";
import { test } from "node:test";
import { generateX25519Identity } from "age-encryption";
import { advisedCommand, paste } from "../rig/advice.ts";
import {
  Backups,
  kubectl,
  on,
  prepareNamespace,
  Restores,
  TestCluster,
  until,
  useVault,
  Writers,
} from "../rig/index.ts";

const vault = useVault("same-files");
const { namespace } = vault;
const orders = new TestCluster(namespace, "orders");
const backups = new Backups(namespace, orders.name);
const restores = new Restores(namespace);
const identity = await generateX25519Identity();
const encryption = { identitySecretRef: { name: "backup-key" } };

/** What a user keeps in Git. */
interface Files {
  readonly prefix: string;
  readonly restore?: object;
  readonly schedule?: object;
}

const startEmpty = { ifNoBackup: "StartEmpty" };

/** The cluster comes first, as in the README. */
async function apply({ prefix, restore, schedule }: Files): Promise<void> {
  await vault.putSecret();
  const inNamespace = (name: string) => ({ name, namespace });
  const custom = (kind: string, name: string, spec: object) => ({
    apiVersion: "quoin.dev/v1alpha1",
    kind,
    metadata: inNamespace(name),
    spec,
  });
  const items = [
    {
      apiVersion: "v1",
      kind: "Secret",
      metadata: inNamespace("backup-key"),
      stringData: { identity },
    },
    custom("EtcdCluster", orders.name, {
      replicas: 1,
      storage: { size: "1Gi" },
      ...(restore && { bootstrap: { restore } }),
    }),
    custom("EtcdBackupSchedule", "nightly", {
      clusterRef: { name: orders.name },
      schedule: "@yearly",
      continuous: { intervalSeconds: 2 },
      retention: { keepLast: 2 },
      destination: vault.destination(prefix),
      ...schedule,
    }),
  ];
  await kubectl(["apply", "-f", "-"], JSON.stringify({ apiVersion: "v1", kind: "List", items }));
}

async function applyToNewNamespace(files: Files): Promise<void> {
  await prepareNamespace(namespace);
  await apply(files);
}

async function firstDay(files: Files): Promise<void> {
  await applyToNewNamespace(files);
  await orders.settled(1);
  await backups.archived("nightly");
}

let writerCount = 0;

/** Writes until the archive has some of the writes, and returns their record. */
async function recordWrites(): Promise<Writers> {
  await using writers = new Writers(await orders.access(), `writer-${writerCount++}/`);
  await writers.progress(100);
  await writers.stop();
  await backups.archived("nightly");
  return writers;
}

async function assertHas(...records: readonly Writers[]): Promise<void> {
  await orders.settled(1);
  await orders.etcdctl("endpoint", "health");
  for (const record of records) {
    const { kept, givenUp } = await record.assertWholeUpToItsEnd(await orders.access());
    assert.deepEqual({ hasWrites: kept >= 100, givenUp }, { hasWrites: true, givenUp: 0 });
  }
}

async function assertPredicted(outcome: string, backupReady: "True" | "False"): Promise<void> {
  await orders.statusReaches(outcome, (it) => it.afterLoss?.outcome === outcome);
  const condition = `--for=condition=BackupReady=${backupReady}`;
  await orders.kubectl("wait", condition, "etcdbackupschedule/nightly", "--timeout=120s");
}

/** The cluster must wait without a member, until its user pastes the command for the newest state. */
async function assertWaitsAndTakeNewest(wanted = "EarlierDataFound"): Promise<void> {
  await orders.statusReaches(wanted, ({ problems = [] }) =>
    problems.some(({ reason }) => reason === wanted),
  );
  assert.deepEqual(await orders.pods(), []);
  await paste(await advisedCommand(orders, / patch /));
}

test(
  "encryption and a new prefix are edits of the schedule alone",
  on(orders, async () => {
    const files = { prefix: "first", restore: startEmpty };
    await firstDay(files);
    const plain = await recordWrites();
    const edited = { ...files, prefix: "second", schedule: { encryption } };
    await apply(edited);
    await orders.kubectl("rollout", "status", "deployment/nightly-archiver");
    const encrypted = await recordWrites();
    await assertPredicted("Newest", "True");
    await applyToNewNamespace(edited);
    await assertHas(plain, encrypted);
  }),
);

test(
  "a location borrows its schedule's key, and stops the cluster once the schedule has moved",
  on(orders, async () => {
    const restore = { ...startEmpty, source: { location: vault.destination("named-twice") } };
    const files = { prefix: "named-twice", restore, schedule: { encryption } };
    await firstDay(files);
    const early = await recordWrites();
    await assertPredicted("Newest", "True");
    await applyToNewNamespace(files);
    await assertHas(early);

    const moved = { ...files, prefix: "moved" };
    await apply(moved);
    await orders.kubectl("rollout", "status", "deployment/nightly-archiver");
    const late = await recordWrites();
    await assertPredicted("Waits", "False");
    await applyToNewNamespace(moved);
    // The old folder is encrypted, and no schedule lends it a key any more.
    await assertWaitsAndTakeNewest("RestoreSourceMissing");
    await assertHas(early, late);
  }),
);

test(
  "a cluster without bootstrap, and one with a leftover key, wait beside newer data",
  on(orders, async () => {
    const files = { prefix: "leftover" };
    await firstDay(files);
    await backups.begin("migration", { destination: vault.destination("migration") });
    const uri = (await backups.succeeded("migration")).status?.artifact?.uri ?? "";
    const early = await recordWrites();
    await assertPredicted("Waits", "True");
    await applyToNewNamespace(files);
    await assertWaitsAndTakeNewest();
    await assertHas(early);

    const key = uri.slice(uri.indexOf(`${namespace}/`));
    const location = { ...vault.destination("migration"), key };
    const withKey = { ...files, restore: { source: { location } } };
    await orders.patch({ bootstrap: null });
    await apply(withKey);
    const late = await recordWrites();
    await assertPredicted("Waits", "False");
    await applyToNewNamespace(withKey);
    await assertWaitsAndTakeNewest();
    await assertHas(early, late);
  }),
);

test(
  "a restored cluster is backed up at once, and its EtcdRestore does not run again after a loss",
  on(orders, async () => {
    const files = { prefix: "restored", restore: startEmpty, schedule: { continuous: undefined } };
    await applyToNewNamespace(files);
    await orders.settled(1);
    await orders.etcdctl("put", "order", "right");
    await backups.runNow("nightly", "before");
    const uri = (await backups.succeeded("before")).status?.artifact?.uri ?? "";
    await orders.etcdctl("put", "order", "mistake");
    await backups.runNow("nightly", "after");
    const { status: mistaken } = await backups.succeeded("after");
    const key = uri.slice(uri.indexOf(`${namespace}/`));
    const request = { source: { location: { ...vault.destination(files.prefix), key } } };
    await restores.begin("undo", orders.name, request);
    await restores.reaches("undo", "Completed");
    const revision = `jsonpath={.status.lastArtifact.revision}`;
    await until(
      "a backup of the restored cluster",
      async () => {
        const last = await orders.kubectl("get", "etcdbackupschedule", "nightly", "-o", revision);
        return Number(last) > (mistaken?.artifact?.revision ?? 0);
      },
      150,
    );

    await applyToNewNamespace(files);
    await orders.settled(1);
    assert.match(await orders.etcdctl("get", "order"), /right/);
    await orders.etcdctl("put", "order", "later");
    await restores.begin("undo", orders.name, request);
    await restores.reaches("undo", "Completed");
    assert.match(await orders.etcdctl("get", "order"), /later/);
  }),
);
