// Tests `kubectl quoin import --apply` and `--abort` against a scripted operator.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { EtcdCluster, Service, StatefulSet } from "../../../src/operator/types/index.ts";
import { adviceAfter } from "../../../src/plugin/import/advice.ts";
import { FakeNamespace, merge, object, oldEtcd, oldLabels } from "./namespace.ts";

const apply = "import --from-statefulset db --apply";
const serving = { "quoin.dev/serves": "db-quoin" };
const scale = (replicas: number, statefulSet = "db"): object => ({
  command: "kubectl scale",
  scale: { statefulSet, replicas },
});
const select = (selector: object, service = "db"): object => ({ select: { service, selector } });
const replicasOf = (shop: FakeNamespace): number =>
  shop.find<StatefulSet>("StatefulSet", "db").spec?.replicas ?? -1;
const selectorOf = (shop: FakeNamespace): object =>
  shop.find<Service>("Service", "db").spec?.selector ?? {};

function report(
  { cluster }: FakeNamespace,
  phase: string,
  action?: object,
  reason = "Importing",
  type = "Progressing",
): void {
  const observedGeneration = cluster.metadata.generation;
  const conditions = [{ type, status: "True", reason, message: "text", observedGeneration }];
  Object.assign(cluster, {
    status: { observedGeneration, conditions, import: { phase, action, oldMembers: ["db-0"] } },
  });
}

function withOperator(): FakeNamespace {
  const shop = new FakeNamespace(oldEtcd());
  shop.operator = () => {
    const { cluster } = shop;
    const replicas = replicasOf(shop);
    const isMoved = "quoin.dev/serves" in selectorOf(shop);
    if (cluster.metadata.deletionTimestamp) {
      report(shop, "Returning", replicas < 3 ? scale(replicas + 1) : select(oldLabels));
      if (!isMoved) shop.objects = shop.objects.filter((it) => it !== cluster);
    } else if (!cluster.spec.bootstrap?.import?.takeOver)
      report(shop, "Following", undefined, "AwaitingTakeOver");
    else if (replicas > 1)
      report(shop, "TakingOver", isMoved ? scale(replicas - 1) : select(serving));
    else report(shop, "Completed", scale(0), "Serving", "Ready");
  };
  return shop;
}

test("the move waits for the user's consent, and a second run finishes it", async () => {
  const shop = withOperator();
  const first = await shop.run(apply);
  assert.deepEqual([first.code, replicasOf(shop), selectorOf(shop)], [0, 3, oldLabels]);
  assert.match(first.text, /To go on: +kubectl quoin -n shop import db-quoin --apply --yes/);
  assert.match((await shop.run(`${apply} other`)).errors, /is being imported already/);
  const second = await shop.run(apply, true);
  assert.deepEqual([second.code, replicasOf(shop), selectorOf(shop)], [0, 0, serving]);
  assert.match(second.text, /annotate service db helm.sh\/resource-policy=keep/);
  assert.equal((await shop.run(apply)).code, 0);
  assert.match((await shop.run("import db-quoin --abort --yes")).errors, /has completed/);
});

test("--abort returns to the old members, and a new attempt reuses what is left", async () => {
  const shop = withOperator();
  assert.equal((await shop.run(`${apply} --yes --timeout=3s`)).code, 1);
  assert.deepEqual([replicasOf(shop), selectorOf(shop)], [2, serving]);
  assert.match(
    (await shop.run("status db-quoin")).text,
    /IMPORT: TakingOver\n +old members +db-0\n +waits for +kubectl scale/,
  );
  for (const other of [
    "hibernate on",
    "recover",
    "restart",
    "restore --in-place --schedule=db-quoin",
  ]) {
    assert.match((await shop.run(`${other} db-quoin`)).errors, /wait .*import .*--apply/);
  }
  assert.match((await shop.run("import db-quoin --abort")).errors, /nothing was changed/);
  const { text } = await shop.run("import db-quoin --abort --yes --timeout=1s");
  assert.match(text, /needs you\n.* kubectl quoin -n shop import db-quoin --abort\n$/);
  const aborted = await shop.run("import db-quoin --abort");
  assert.deepEqual([aborted.code, replicasOf(shop), selectorOf(shop)], [0, 3, oldLabels]);
  assert.match(aborted.text, /delete etcdbackup -l \S+=db-quoin\n.*delete \S+,pvc -l/);
  assert.equal((await shop.run(`${apply} --yes`)).code, 0);
});

test("every printed command goes to the Kubernetes that the flags have chosen", async () => {
  const shop = withOperator();
  const lines = [
    apply,
    `${apply} other`,
    "status db-quoin",
    "restart db-quoin",
    "import db-quoin --abort --yes",
    `${apply} --yes`,
  ];
  for (const line of lines) {
    const { text, errors } = await shop.run(`${line} --context=a&b --as=eve --token=hush`);
    const commands = (text + errors).match(/kubectl [^:\n]*-n shop/g) ?? [];
    assert.notDeepEqual(commands, [], line);
    for (const command of commands)
      assert.match(command, /^kubectl (quoin )?'--context=a&b' --as=eve -n shop$/);
  }
});

test("a new attempt does not reuse a claim that is being deleted", async () => {
  const shop = withOperator();
  await shop.run(apply);
  await shop.run("import db-quoin --abort --yes");
  const claim = shop.find("PersistentVolumeClaim", "db-quoin-backups");
  merge(claim, { metadata: { deletionTimestamp: "now" } });
  const before = structuredClone(shop.objects);
  assert.match((await shop.run(apply)).errors, /db-quoin-backups .*deleted/);
  assert.deepEqual(shop.objects, before);
});

test("the volumes of an earlier cluster end the command as soon as a refusal does", async () => {
  const shop = withOperator();
  shop.operator = () => report(shop, "Checking", undefined, "VolumesFound", "Degraded");
  assert.match((await shop.run(`${apply} --timeout=60s`)).text, /VolumesFound lasts/);
});

test("after a copy, applications are told of a new CA only if there is one", () => {
  const after = (mode: string): string => {
    const spec = { bootstrap: { import: { mode: "Snapshot" } } };
    const status = { tls: { client: mode } };
    return adviceAfter(object("EtcdCluster", "db-quoin", { spec, status }) as EtcdCluster, {
      namespace: "shop",
    });
  };
  assert.match(after("Operator"), /certificates in Secret db-quoin-client/);
  for (const mode of ["Secret", "Disabled"]) assert.doesNotMatch(after(mode), /certificates/);
});

test("--abort does not delete a cluster that had formed without the import", async () => {
  const fields = { spec: { bootstrap: { import: {} } }, status: { clusterID: "1" } };
  const shop = new FakeNamespace([object("EtcdCluster", "db-quoin", fields)]);
  assert.match((await shop.run("import db-quoin --abort --yes")).errors, /is not an import/);
});

test("nothing is created if a right is missing or a name is taken", async () => {
  const shop = withOperator();
  for (const right of [
    "patch Service",
    "patch StatefulSet",
    "patch EtcdCluster",
    "create EtcdCluster",
  ]) {
    shop.failures = { [right]: 403 };
    assert.equal((await shop.run(apply)).code, 1);
    assert.deepEqual(shop.objects, oldEtcd());
  }
  shop.objects.push(object("EtcdBackupSchedule", "db-quoin", {}));
  assert.match((await shop.run(apply)).errors, /EtcdBackupSchedule db-quoin exists/);
});

test("an action is not performed from an old status, or on an object that the spec does not name", async () => {
  const shop = withOperator();
  shop.operator = () => {
    report(shop, "TakingOver", scale(2));
    merge(shop.cluster, { status: { observedGeneration: 0 } });
  };
  await shop.run(`${apply} --timeout=5s`);
  shop.operator = () => {};
  for (const action of [scale(0, "other"), select(serving, "db-headless")]) {
    report(shop, "TakingOver", action);
    assert.match((await shop.run(apply)).errors, /status .*\bspec\b/);
  }
  assert.deepEqual(shop.objects.slice(0, 3), oldEtcd());
});

test("a lasting refusal ends the command, and a short one or a failing API server does not", async () => {
  const shop = withOperator();
  const { operator } = shop;
  shop.operator = () => report(shop, "Checking", undefined, "ImportRefused", "Degraded");
  const { code, text } = await shop.run(apply);
  assert.equal(code, 1);
  assert.match(text, /ImportRefused: text.*import-refused/s);
  let polls = 0;
  shop.operator = () => {
    shop.failures = ++polls === 12 ? { "get EtcdCluster": 503 } : {};
    if (polls > 10) operator();
  };
  assert.equal((await shop.run("import db-quoin --apply --yes")).code, 0);
  assert.equal(replicasOf(shop), 0);
});
