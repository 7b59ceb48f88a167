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

test("restoreFromSchedule reuses a schedule's storage, keys and Job settings", {
  skip,
}, async () => {
  const destination = { s3: { bucket: "vault", prefix: "p" } };
  const shared = {
    encryption: { identitySecretRef: { name: "k" } },
    job: { serviceAccountName: "a" },
  };
  const schedules = { nightly: { schedule: "@daily", destination, ...shared } };
  const values = { schedules, restoreFromSchedule: "nightly" };
  const restore = { source: { location: destination }, ifNoBackup: "StartEmpty", ...shared };
  assert.deepEqual((await render("etcd-cluster", values)).get("EtcdCluster r")?.spec.bootstrap, {
    restore,
  });

  const bootstrap = {
    existingVolumes: "Adopt",
    restore: { source: { location: { lineage: "x" } } },
  };
  const objects = await render("etcd-cluster", { ...values, spec: { bootstrap } });
  assert.deepEqual(objects.get("EtcdCluster r")?.spec.bootstrap, {
    existingVolumes: "Adopt",
    restore: { ...restore, source: { location: { ...destination, lineage: "x" } } },
  });
  assert.deepEqual(objects.get("EtcdBackupSchedule r-nightly")?.spec.destination, destination);

  // The definition refuses StartEmpty beside a key.
  const pinned = { bootstrap: { restore: { source: { location: { key: "k" } } } } };
  const older = await render("etcd-cluster", { ...values, spec: pinned });
  assert.deepEqual(older.get("EtcdCluster r")?.spec.bootstrap, {
    restore: { ...shared, source: { location: { ...destination, key: "k" } } },
  });

  // It also refuses StartEmpty beside these.
  for (const asked of [{ standby: {}, source: {} }, { source: { targetRevision: 5 } }]) {
    const spec = { bootstrap: { restore: asked } };
    const made = (await render("etcd-cluster", { ...values, spec })).get("EtcdCluster r");
    assert.deepEqual(made?.spec.bootstrap, {
      restore: { ...shared, ...asked, source: { location: destination, ...asked.source } },
    });
  }

  const misspelt = await template("etcd-cluster", { ...values, restoreFromSchedule: "daily" });
  assert.match(misspelt.errors, /no schedule daily/);
  const nightly = { schedule: "@daily", destination: { pvc: { claimName: "c" } } };
  const volume = await template("etcd-cluster", { ...values, schedules: { nightly } });
  assert.match(volume.errors, /would come back empty/);
  const unverified = { nightly: { ...schedules.nightly, verify: "None" } };
  const unproven = await template("etcd-cluster", { ...values, schedules: unverified });
  assert.match(unproven.errors, /takes only verified backups/);
});

test("a pair must name the release's cluster", { skip }, async () => {
  const { namespace } = (await render("etcd-cluster", {})).get("EtcdCluster r")?.metadata ?? {};
  const pair = { sides: [`${namespace}/r`, "dr/r"], primary: "dr/r" };
  const all = { schedule: "@daily", continuous: {}, destination: { s3: { bucket: "backups" } } };
  const values = { spec: { pair }, schedules: { all }, restoreFromSchedule: "all" };
  const made = (await render("etcd-cluster", values)).get("EtcdCluster r");
  assert.deepEqual(made?.spec.pair, pair);
  const renamed = await template("etcd-cluster", { ...values, name: "other" });
  assert.match(renamed.errors, /put \S+\/other into spec.pair.sides/);
});
