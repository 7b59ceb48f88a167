// One cluster under load is watched by a real Prometheus, protected, and deleted with a final backup.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { parseAllDocuments } from "yaml";
import { Prometheus } from "../rigs/prometheus.ts";
import { NotYet } from "../rigs/until.ts";
import { Client } from "../src/client/index.ts";
import { finalBackupName } from "../src/operator/cluster/objects/index.ts";
import { resources } from "../src/operator/types/index.ts";
import { etcdMixin } from "./rig/etcd-mixin.ts";
import {
  assertSame,
  Backups,
  contents,
  execute,
  kubectl,
  leadingOperator,
  on,
  secondsSince,
  TestCluster,
  until,
  useNamespace,
  Writers,
} from "./rig/index.ts";
import { scrapeJob } from "./rig/scrape-job.ts";

// Registered first, so that it runs before the namespace is deleted.
after(cleanUp);
const namespace = useNamespace("monitoring", prepare);
const cluster = new TestCluster(namespace, "seen");
const backups = new Backups(namespace, cluster.name);
const storage = { size: "1Gi", retentionPolicy: { whenDeleted: "Delete" } };

let prometheus: Prometheus;
let writers: Writers;
let dashboards: Record<string, string>;
let mixin: Awaited<ReturnType<typeof etcdMixin>>;

async function prepare(): Promise<void> {
  await cluster.apply({ replicas: 3, storage });
  for (const name of ["backups", "copies"]) {
    const claim = {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name, namespace },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
    };
    await kubectl(["apply", "-f", "-"], JSON.stringify(claim));
  }
  const chart = await renderChart();
  const find = (kind: string) => chart.find((object) => object?.kind === kind);
  dashboards = find("ConfigMap").data;
  mixin = await etcdMixin();
  await cluster.settled(3);
  writers = new Writers(await cluster.access(), "load/");
  const jobs = [
    await scrapeJob(find("PodMonitor"), namespace),
    await scrapeJob(find("ServiceMonitor"), (await leadingOperator()).metadata.namespace ?? ""),
  ];
  prometheus = await Prometheus.start(jobs, [
    ...find("PrometheusRule").spec.groups,
    ...mixin.groups,
  ]);
  await backups.makeSchedule("nightly", {
    schedule: "0 3 29 2 *",
    immediate: true,
    rpoSeconds: 86_400,
    continuous: {},
    destination: { pvc: { claimName: "backups" } },
    reverify: { schedule: "0 3 29 2 *" },
    copy: { destination: { pvc: { claimName: "copies" } } },
  });
  await backups.succeeded("nightly-immediate");
  await backups.kubectl("create", "job", "check", "--from=cronjob/nightly-verify");
}

async function cleanUp(): Promise<void> {
  await Promise.all([prometheus?.stop(), writers?.stop()]);
  // After a failure, these would keep the namespace for ever.
  const patch = {
    metadata: { finalizers: null },
    spec: { deletionProtection: false, finalBackup: null },
  };
  await cluster
    .kubectl("patch", "etcdcluster", cluster.name, "--type=merge", "-p", JSON.stringify(patch))
    .catch(() => {});
}

async function renderChart() {
  const values = ["serviceMonitor", "podMonitor", "prometheusRule", "dashboards"]
    .map((name) => `--set=metrics.${name}.enabled=true`)
    .concat("--set=metrics.podMonitor.etcdMixin=true,crds.install=false");
  const text = await execute(["helm", "template", "quoin", "charts/quoin", ...values]);
  return parseAllDocuments(text).map((document) => document.toJS());
}

/** The values of all fields of this name, at any depth. */
function fields(name: string, value: unknown): string[] {
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    key === name && typeof inner === "string" ? [inner] : fields(name, inner),
  );
}

/** These need a drill, a standby or a quota by prefix. */
const unmeasured = /_archive_(proven|restore)_|_standby_(lag|replayed)_|_prefix_quota_(used|limit)/;

/** Waits until each query has had data once. */
async function untilData(queries: readonly string[]): Promise<void> {
  const empty = new Set(queries.filter((query) => !unmeasured.test(query)));
  const look = async (): Promise<boolean> => {
    for (const query of empty) if ((await prometheus.query(query)).length > 0) empty.delete(query);
    if (empty.size > 0) throw new NotYet(`no data for:\n${[...empty].join("\n")}`);
    return true;
  };
  await until("every query to have data", look, 180, 1_000);
}

/** Checks that each variable offers the chosen value, and that each panel then has data. */
async function assertDrawn(dashboard: object, chosen: Record<string, string>): Promise<number> {
  const values: Record<string, string> = { ...chosen, __rate_interval: "2m", __range: "1h" };
  const fill = (text: string): string =>
    text.replace(/\$([a-z_]+)/g, (_, name) => values[name] ?? assert.fail(`no variable ${name}`));
  const { templating } = dashboard as { templating: { list: { name: string; query: string }[] } };
  const offers = templating.list.flatMap(({ name, query }) => {
    const [, series, label] =
      /^label_values\((.*), (\w+)\)$/.exec(query) ??
      /^query_result\((group by \((\w+)\) .*)\)$/.exec(query) ??
      [];
    const value = `label_replace(vector(1), "${label}", "${values[name]}", "", "")`;
    return series === undefined ? [] : [`${fill(series)} and on (${label}) ${value}`];
  });
  assert.equal(offers.length, Object.keys(chosen).length);
  const queries = fields("expr", dashboard).map(fill);
  assert.ok(queries.length > 10);
  await untilData([...offers, ...queries]);
  return queries.length;
}

test(
  "every query of the chart's dashboards has data",
  on(cluster, async (t) => {
    const chosen: Record<string, Record<string, string>> = {
      "quoin-cluster.json": { namespace, cluster: cluster.name },
      "quoin-operator.json": { job: "default/quoin-operator" },
    };
    for (const [file, text] of Object.entries(dashboards)) {
      const count = await assertDrawn(JSON.parse(text), chosen[file] ?? {});
      t.diagnostic(`${file}: ${count} queries`);
    }
  }),
);

test(
  "every query of etcd's dashboard has data",
  on(cluster, async (t) => {
    const job = `etcd/${namespace}/${cluster.name}`;
    t.diagnostic(`${await assertDrawn(mixin.dashboard, { cluster: job })} queries`);
  }),
);

/** docs/compatibility.md says why a healthy cluster lacks these. */
const absent = ["grpc_server_handling_seconds_bucket", "etcd_network_peer_sent_failures_total"];

test(
  "the chart's and etcd's alert rules run, and the metrics that they read exist",
  on(cluster, async (t) => {
    const rules = await until("every rule to be evaluated", async () => {
      type Rule = { name: string; query: string; health: string; lastError?: string };
      const { groups } = await prometheus.get<{ groups: { rules: Rule[] }[] }>("rules");
      const all = groups.flatMap((group) => group.rules);
      assert.deepEqual(
        all.filter(({ health }) => health !== "ok"),
        [],
      );
      return all.length > 0 && all;
    });
    const names = (text: string): string[] =>
      text.match(/\b(quoin|etcd|grpc_server)_\w+(?=[{[) ]|$)/g) ?? [];
    const metrics = new Set(rules.flatMap(({ query }) => names(query)));
    metrics.delete("quoin_dev_cluster");
    // quoin_cluster_problem has a series only while some cluster has a problem.
    const bootstrap = { restore: { source: { backupRef: { name: "missing" } } } };
    await new TestCluster(namespace, "troubled").apply({ replicas: 1, storage, bootstrap });
    await untilData([...metrics].filter((name) => !absent.includes(name)));
    // etcd's rules count a cluster's members like this.
    await untilData(['count without (instance, pod) (up{job=~".*etcd.*"}) == 3']);
    t.diagnostic(`${rules.length} rules read ${metrics.size} metrics`);
  }),
);

test(
  "a protected cluster and its namespace cannot be deleted, and no member restarts",
  on(cluster, async () => {
    const uids = async () => (await cluster.pods()).map((pod) => pod.metadata.uid);
    const before = await uids();
    const finalBackup = { scheduleRef: { name: "nightly" } };
    await cluster.patch({ deletionProtection: true, finalBackup });
    await cluster.statusShows("a final backup", (status) => status.finalBackup?.ready === true);
    for (const target of [`etcdcluster/${cluster.name}`, `namespace/${namespace}`]) {
      const remove = (flag: string) => cluster.kubectl("delete", target, flag);
      const refusal = /spec.deletionProtection .*false.* EtcdCluster seen /;
      // The API server's policies read clusters from a cache.
      await until("the refusal", () =>
        assert.rejects(remove("--dry-run=server"), refusal).then(() => true),
      );
      await assert.rejects(remove("--wait=false"), refusal);
    }
    await writers.progress(50);
    assert.deepEqual(await uids(), before);
  }),
);

async function keysOf(of: TestCluster): Promise<Map<string, string>> {
  using client = new Client(await of.access());
  return (await until("all keys", () => contents(client))).keys;
}

test(
  "a cluster that is deleted with its schedule and volumes comes back from its final backup",
  on(cluster, async (t) => {
    await cluster.patch({ deletionProtection: false });
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();
    const before = await keysOf(cluster);
    const name = finalBackupName(await cluster.get());
    const begun = performance.now();
    const both = ["etcdbackupschedule/nightly", `etcdcluster/${cluster.name}`];
    await cluster.kubectl("delete", ...both, "--timeout=300s");
    t.diagnostic(`deleted after ${secondsSince(begun)}`);
    assert.equal((await backups.get(name)).status?.verified?.kind, "Checksum");

    const copy = new TestCluster(namespace, "copy");
    const bootstrap = { restore: { source: { backupRef: { name } } } };
    await copy.apply({ replicas: 1, storage, bootstrap });
    await cluster.gone(resources.pods, resources.volumes);
    await copy.settled(1);
    assertSame(await keysOf(copy), before);
  }),
);
