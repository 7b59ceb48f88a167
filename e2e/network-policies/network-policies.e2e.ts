// A cluster's life under default deny, with a real enforcer. Only the chart's NetworkPolicies and
// those of the manual let anything through.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { parseAllDocuments } from "yaml";
import { Page } from "../../rigs/manual-page.ts";
import { Prometheus } from "../../rigs/prometheus.ts";
import { finalBackupName } from "../../src/operator/cluster/objects/index.ts";
import { type Pod, resources } from "../../src/operator/types/index.ts";
import {
  Backups,
  createNamespace,
  deleteNamespace,
  execute,
  image,
  installOperator,
  kubectl,
  kubectlQuoin,
  leadingOperator,
  on,
  processOf,
  Restores,
  removeOperator,
  TestCluster,
  TestS3,
  until,
} from "../rig/index.ts";
import { scrapeJob } from "../rig/scrape-job.ts";
import { enforcePolicies } from "./enforcer.ts";
import {
  addressOf,
  hasDns,
  listeningPort,
  openPorts,
  processName,
  runIn,
  startPod,
} from "./pods.ts";

const namespace = "e2e-network-policies";
const otherNamespace = "e2e-network-policies-other";
// The manual's policies name these two.
const operatorNamespace = "quoin-system";
const monitoringNamespace = "monitoring";

const cluster = new TestCluster(namespace, "orders");
const copy = new TestCluster(namespace, "copy");
const backups = new Backups(namespace, cluster.name);
const restores = new Restores(namespace);
const schedule = `${cluster.name}-nightly`;
const bucket = "backups";
const storage = { size: "1Gi" };
const memberPorts = [2379, 2380, 2381];
const operatorPorts = [8080, 8081];

let enforcer: AsyncDisposable;
let s3: TestS3;
/** No policy applies to these two pods, so only their targets' policies can stop them. */
let outsider: Pod;
let scraper: Pod;
/** Two pods in the cluster's namespace. Only the first has the label of a client. */
let application: Pod;
let neighbour: Pod;

before(async () => {
  await removeOperator();
  await Promise.all([namespace, otherNamespace, monitoringNamespace].map(createNamespace));
  const system = { apiVersion: "v1", kind: "Namespace", metadata: { name: operatorNamespace } };
  await kubectl(
    ["apply", "--server-side", "--field-manager=e2e", "-f", "-"],
    JSON.stringify(system),
  );
  enforcer = await enforcePolicies();
  s3 = await TestS3.start([bucket]);
  await s3.putSecret(namespace);
  // Anyone can give a pod the operator's label.
  const labels = { "app.kubernetes.io/name": "quoin-operator" };
  [outsider, scraper, neighbour] = await Promise.all([
    startPod(otherNamespace, "outsider", { labels }),
    startPod(monitoringNamespace, "prometheus"),
    startPod(namespace, "neighbour"),
  ]);
});

after(async () => {
  await using _enforcer = enforcer;
  await using _s3 = s3;
  await kubectl(["-n", operatorNamespace, "delete", "networkpolicy", "--all"]);
  // After a failure, the final backup could keep the namespace for ever.
  await cluster.patch({ finalBackup: null }).catch(() => {});
  await Promise.all([namespace, otherNamespace, monitoringNamespace].map(deleteNamespace));
});

const applyIn = (target: string, text: string): Promise<string> =>
  kubectl(["-n", target, "apply", "-f", "-"], text);

const defaultDeny = JSON.stringify({
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { name: "default-deny" },
  spec: { podSelector: {}, policyTypes: ["Ingress", "Egress"] },
});

function manualPolicy(name: string): string {
  const { blocks } = new Page("docs/security.md");
  const block = blocks.find(({ text }) => text.includes(`metadata: {name: ${name}`));
  assert.ok(block, `the manual has the policy ${name}`);
  return block.text;
}

const podsOf = (name: string) => ({
  namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": name } },
});

const storagePort = (): number => Number(new URL(s3.endpoint).port);

function chartValues(): string {
  const operator = { matchLabels: { "app.kubernetes.io/name": "quoin-operator" } };
  const nightly = {
    schedule: "0 3 29 2 *",
    destination: s3.destination(bucket),
    verify: "Restore",
    continuous: { intervalSeconds: 2 },
  };
  return JSON.stringify({
    spec: {
      replicas: 3,
      storage,
      finalBackup: { scheduleRef: { name: schedule } },
    },
    schedules: { nightly },
    networkPolicy: {
      enabled: true,
      clients: [{ podSelector: { matchLabels: { app: "shop" } } }],
      operator: [{ ...podsOf(operatorNamespace), podSelector: operator }],
      metrics: [podsOf(monitoringNamespace)],
      storage: [{ ports: [{ port: storagePort() }] }],
    },
  });
}

const helmChart = (verb: string, release: string, ...flags: string[]): Promise<string> =>
  execute(
    ["helm", verb, release, "charts/etcd-cluster", "-n", namespace, "--values=-", ...flags],
    chartValues(),
  );

const plugin = (...args: string[]): Promise<string> =>
  execute([kubectlQuoin, "-n", namespace, ...args]);

/** The application's etcdctl, which dials the client Service by name. */
async function etcdctl(...args: string[]): Promise<string> {
  const flags = [
    `--endpoints=https://${cluster.name}-client.${namespace}.svc:2379`,
    "--cacert=/secret/ca.crt",
    "--cert=/secret/tls.crt",
    "--key=/secret/tls.key",
  ];
  return await until(`etcdctl ${args.join(" ")}`, async () =>
    (await runIn(application, "etcdctl", ...flags, ...args)).trim(),
  );
}

/** Waits until exactly `open` of the target's `ports` accept the pod. Rules follow a change a moment later. */
async function untilOpen(
  from: Pod,
  to: Pod,
  ports: readonly number[],
  open: readonly number[],
): Promise<void> {
  await until(`${from.metadata.name} to reach [${open}] of ${to.metadata.name}`, async () => {
    assert.deepEqual(await openPorts(from, addressOf(to), ports), open);
    return true;
  });
}

async function untilOpenAtMembers(from: Pod, open: readonly number[]): Promise<void> {
  const members = await cluster.pods();
  assert.equal(members.length, 3);
  await Promise.all(members.map((member) => untilOpen(from, member, memberPorts, open)));
}

test("default deny stops connections and DNS that worked before it", async () => {
  const ports = [listeningPort];
  await untilOpen(outsider, neighbour, ports, ports);
  await untilOpen(neighbour, outsider, ports, ports);
  await until("DNS to answer", () => hasDns(neighbour));

  await applyIn(namespace, defaultDeny);
  await applyIn(operatorNamespace, defaultDeny);
  await untilOpen(outsider, neighbour, ports, []);
  await untilOpen(neighbour, outsider, ports, []);
  assert.equal(await hasDns(neighbour), false);
});

test("with the manual's policy the operator leads, and the pod of helm test succeeds", async () => {
  await applyIn(operatorNamespace, manualPolicy("quoin-operator"));
  await installOperator();
  const chart = ["charts/quoin", "-n", operatorNamespace, "--values=manifests/values.yaml"];
  const text = await execute([
    "helm",
    "template",
    "quoin",
    ...chart,
    "-s",
    "templates/tests/check.yaml",
  ]);
  const pod = text.replaceAll("quoin:dev", image);
  await applyIn(operatorNamespace, pod);
  const succeeded = "--for=jsonpath={.status.phase}=Succeeded";
  try {
    await kubectl(["wait", "-f", "-", succeeded, "--timeout=300s"], pod);
  } finally {
    await kubectl(["delete", "-f", "-"], pod);
  }
});

test(
  "a cluster forms, and an application with the manual's policy writes to it",
  on(cluster, async () => {
    await helmChart("install", cluster.name);
    await cluster.settled(3);
    await applyIn(namespace, manualPolicy("shop"));
    const secret = `${cluster.name}-client`;
    application = await startPod(namespace, "shop", { labels: { app: "shop" }, secret });
    assert.equal(await etcdctl("put", "colour", "green"), "OK");
  }),
);

test(
  "each pod reaches only the ports that it needs",
  on(cluster, async () => {
    const [member, peer] = await cluster.pods();
    assert.ok(member && peer);
    await untilOpenAtMembers(application, [2379]);
    await untilOpenAtMembers(scraper, [2381]);
    await untilOpenAtMembers(outsider, []);
    await untilOpen(member, peer, memberPorts, [2380]);
    await untilOpen(member, outsider, [listeningPort], []);

    const operator = await leadingOperator();
    await untilOpen(operator, member, memberPorts, [2379]);
    await untilOpen(operator, outsider, [listeningPort], []);
    await untilOpen(scraper, operator, operatorPorts, [8080]);
    await untilOpen(outsider, operator, operatorPorts, []);

    const archiver = await backups.archiver(schedule);
    await untilOpen(archiver, member, memberPorts, [2379]);
    await untilOpen(archiver, outsider, [listeningPort], []);
  }),
);

test(
  "Prometheus scrapes the members and the operator",
  on(cluster, async () => {
    const values = "--set=metrics.serviceMonitor.enabled=true,metrics.podMonitor.enabled=true";
    const text = await execute(["helm", "template", "quoin", "charts/quoin", values]);
    const chart = parseAllDocuments(text).map((document) => document.toJS());
    const find = (kind: string) => chart.find((object) => object?.kind === kind);
    const jobs = [
      await scrapeJob(find("PodMonitor"), namespace),
      await scrapeJob(find("ServiceMonitor"), operatorNamespace),
    ];
    const network = { pid: processOf(scraper, [processName]), address: addressOf(scraper) };
    const prometheus = await Prometheus.start(jobs, [], network);
    try {
      const queries = [
        "count(etcd_server_has_leader == 1) == 3",
        'up{endpoint="metrics",namespace="quoin-system"} == 1',
      ];
      for (const query of queries) {
        await until(query, async () => (await prometheus.query(query)).length > 0, 60, 500);
      }
    } finally {
      await prometheus.stop();
    }
  }),
);

test(
  "a backup is stored and verified, the log is archived, and the plugin lists the storage",
  on(cluster, async () => {
    await backups.runNow(schedule, "green");
    const { status } = await backups.succeeded("green");
    assert.equal(status?.verified?.kind, "Restore");
    await backups.archived(schedule);
    assert.notDeepEqual(await backups.stored(), []);
  }),
);

test(
  "the cluster is restored in place, to a revision of the archive",
  on(cluster, async () => {
    const { header } = JSON.parse(await etcdctl("put", "colour", "blue", "--write-out=json"));
    await etcdctl("put", "colour", "red");
    await backups.archived(schedule);
    const source = { scheduleRef: { name: schedule }, targetRevision: header.revision };
    await restores.begin("blue", cluster.name, { source });
    await restores.reaches("blue", "Completed");
    await cluster.settled(3);
    assert.equal(await etcdctl("get", "colour", "--print-value-only"), "blue");
  }),
);

test(
  "the chart's policies keep the outsider out by themselves, until they are turned off",
  on(cluster, async () => {
    await cluster.kubectl("delete", "networkpolicy", "default-deny");
    await helmChart("upgrade", cluster.name, "--set=networkPolicy.enabled=false");
    await untilOpenAtMembers(outsider, memberPorts);
    await untilOpenAtMembers(neighbour, memberPorts);

    await helmChart("upgrade", cluster.name);
    await untilOpenAtMembers(outsider, []);
    await untilOpenAtMembers(neighbour, []);

    await applyIn(namespace, defaultDeny);
    await untilOpen(outsider, neighbour, [listeningPort], []);
  }),
);

/** The name of the EtcdBackup that the cluster's deletion makes. */
let finalBackup: string;

test(
  "helm uninstall leaves the policies that the final backup needs",
  on(cluster, async () => {
    const ready = await cluster.statusReaches(
      "a final backup to be possible",
      (status) => status.finalBackup?.ready === true,
    );
    finalBackup = finalBackupName(ready);
    await execute(["helm", "uninstall", cluster.name, "-n", namespace]);
    await backups.succeeded(finalBackup);
    await cluster.gone(resources.statefulSets, resources.pods);
  }),
);

test(
  "a new cluster is restored from that backup, with the policies from helm template",
  on(copy, async () => {
    const policies = await helmChart("template", copy.name, "-s", "templates/network-policy.yaml");
    await applyIn(namespace, policies);
    const bootstrap = { restore: { source: { backupRef: { name: finalBackup } } } };
    await copy.apply({ replicas: 1, storage, bootstrap });
    await copy.settled(1);
    const value = await plugin("exec", copy.name, "--", "get", "colour", "--print-value-only");
    assert.equal(value.trim(), "blue");
  }),
);
