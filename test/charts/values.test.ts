// Tests how the charts handle their values.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { root } from "../../rigs/checkout.ts";
import { helm, parentChart, render, noHelm as skip, template } from "./helm.ts";

interface Schema {
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
}

/** Values in which every key is left empty that the schema does not require. */
function emptied(defaults: object, schema: Schema = {}): object {
  const entries = Object.entries(defaults).map(([key, value]) => {
    if (!schema.required?.includes(key)) return [key, null];
    return [key, typeof value === "object" ? emptied(value, schema.properties?.[key]) : value];
  });
  return Object.fromEntries(entries);
}

for (const chart of ["quoin", "etcd-cluster"]) {
  test(`${chart} takes an empty value for its default unless it refuses it`, { skip }, async () => {
    const read = (file: string) => parse(readFileSync(join(root, "charts", chart, file), "utf8"));
    // There null is the usual way to remove a limit.
    const { resources: _, ...defaults } = read("values.yaml");
    const values = emptied(defaults, read("values.schema.json"));
    assert.deepEqual(await render(chart, values), await render(chart));
  });

  test(`a parent chart switches ${chart} with the value enabled`, { skip }, async () => {
    using app = parentChart({ name: chart, alias: "main", condition: "main.enabled" });
    for (const enabled of [true, false]) {
      const { code, text, errors } = await helm(
        "template",
        app.path,
        `--set=main.enabled=${enabled}`,
      );
      assert.equal(code, 0, errors);
      assert.equal(text.includes("kind:"), enabled);
    }
  });
}

test("quoin refuses an empty value that it needs, by its path", { skip }, async () => {
  const values = { workers: null, metrics: null, rbac: { create: null } };
  const { errors } = await template("quoin", values);
  assert.match(errors, /missing properties 'workers', 'metrics'/);
  assert.match(errors, /'\/rbac': missing property 'create'/);
});

test("the test Pod, which cannot be changed, gets a new name with a new spec", {
  skip,
}, async () => {
  const pod = async (values: object) =>
    [...(await render("quoin", values)).keys()].find((key) => key.startsWith("Pod "));
  assert.notEqual(await pod({ watchNamespaces: ["a"] }), await pod({}));
});

const destination = { s3: { bucket: "vault", prefix: "p" } };
const shared = {
  encryption: { identitySecretRef: { name: "k" } },
  job: { serviceAccountName: "a" },
};
const nightly = { schedule: "@daily", destination, ...shared };
const local = { schedule: "@daily", destination: { pvc: { claimName: "c" } } };
const startEmpty = { ifNoBackup: "StartEmpty" };

const bootstrapOf = async (values: object): Promise<unknown> =>
  (await render("etcd-cluster", values)).get("EtcdCluster r")?.spec.bootstrap;

test("a schedule to a bucket makes a new cluster start from its data", { skip }, async () => {
  for (const schedules of [{ nightly }, { local, nightly: { ...nightly, verify: "None" } }])
    assert.deepEqual(await bootstrapOf({ schedules }), { restore: startEmpty });
  assert.equal(await bootstrapOf({ schedules: { local } }), undefined);

  const beside = (bootstrap: object) =>
    bootstrapOf({ schedules: { nightly }, spec: { bootstrap } });
  assert.deepEqual(await beside({ existingVolumes: "Adopt", restore: shared }), {
    existingVolumes: "Adopt",
    restore: { ...shared, ...startEmpty },
  });
  for (const own of [
    {},
    { import: { endpoints: ["http://db:2379"], skipBackup: true } },
    { restore: { ifNoBackup: "Wait" } },
    { restore: { source: { location: destination } } },
    { restore: { source: { targetRevision: 5 } } },
    { restore: { source: { scheduleRef: { name: "other" } }, standby: {} } },
  ]) {
    assert.deepEqual(await beside(own), own);
  }
});

test("restoreFromSchedule gives its schedule's settings only where a location is needed", {
  skip,
}, async () => {
  const values = { schedules: { nightly }, restoreFromSchedule: "nightly" };
  const withRestore = (restore: object) =>
    bootstrapOf({ ...values, spec: { bootstrap: { restore } } });
  assert.deepEqual(await bootstrapOf(values), { restore: startEmpty });
  assert.deepEqual(await bootstrapOf({ ...values, spec: { bootstrap: {} } }), {
    restore: startEmpty,
  });
  assert.deepEqual(await withRestore({ source: {}, encryption: shared.encryption }), {
    restore: { source: {}, encryption: shared.encryption, ...startEmpty },
  });
  assert.deepEqual(await withRestore({ source: { location: { lineage: "x" } } }), {
    restore: { ...shared, ...startEmpty, source: { location: { ...destination, lineage: "x" } } },
  });

  // The definition refuses StartEmpty beside a key, a standby or a target.
  assert.deepEqual(await withRestore({ source: { location: { key: "k" } } }), {
    restore: { ...shared, source: { location: { ...destination, key: "k" } } },
  });
  assert.deepEqual(await withRestore({ standby: {}, source: {} }), {
    restore: { ...shared, standby: {}, source: { location: destination } },
  });
  const target = { source: { targetRevision: 5 } };
  assert.deepEqual(await withRestore(target), { restore: target });

  const misspelt = await template("etcd-cluster", { ...values, restoreFromSchedule: "daily" });
  assert.match(misspelt.errors, /no schedule daily/);
  const volume = await template("etcd-cluster", { ...values, schedules: { nightly: local } });
  assert.match(volume.errors, /would come back empty/);
});

test("the schedules are in the cluster's sync wave", { skip }, async () => {
  const wave = { "argocd.argoproj.io/sync-wave": "-1" };
  const annotations = { ...wave, "helm.sh/resource-policy": "keep" };
  const objects = await render("etcd-cluster", { annotations, schedules: { nightly, local } });
  assert.deepEqual(objects.get("EtcdBackupSchedule r-local")?.metadata.annotations, wave);
  assert.deepEqual(objects.get("EtcdBackupSchedule r-nightly")?.metadata.annotations, {
    ...wave,
    "quoin.dev/encrypted": "true",
  });
});

test("a pair must name the release's cluster", { skip }, async () => {
  const { namespace } = (await render("etcd-cluster", {})).get("EtcdCluster r")?.metadata ?? {};
  const pair = { sides: [`${namespace}/r`, "dr/r"], primary: "dr/r" };
  const all = { schedule: "@daily", continuous: {}, destination: { s3: { bucket: "backups" } } };
  const values = { spec: { pair }, schedules: { all }, restoreFromSchedule: "all" };
  const made = (await render("etcd-cluster", values)).get("EtcdCluster r");
  assert.deepEqual(made?.spec.pair, pair);
  const source = { location: all.destination };
  assert.deepEqual(made?.spec.bootstrap, { restore: { source, ...startEmpty } });
  assert.equal(await bootstrapOf({ ...values, restoreFromSchedule: "" }), undefined);
  const renamed = await template("etcd-cluster", { ...values, name: "other" });
  assert.match(renamed.errors, /put \S+\/other into spec.pair.sides/);
});
