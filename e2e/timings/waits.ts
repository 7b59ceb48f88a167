// Measures what unschedulable clusters cost: the operator's requests, and the delay of another cluster's
// quorum recovery. Run it on a test cluster that is up and otherwise idle (e2e/cluster/README.md):
//
//   npm run bench -- waits [--clusters 100] [--recoveries 1]

import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type EtcdCluster, resources } from "../../src/operator/types/index.ts";
import {
  api,
  condition,
  deleteNamespace,
  kubectl,
  manifest,
  operatorMetrics,
  prepareNamespace,
  TestCluster,
  until,
} from "../rig/index.ts";

const { values } = parseArgs({
  options: {
    clusters: { type: "string", default: "100" },
    recoveries: { type: "string", default: "1" },
  },
});
for (const [flag, value] of Object.entries(values)) {
  assert.match(value, /^[1-9]\d*$/, `set --${flag} to a positive whole number; it is "${value}"`);
}
const count = Number(values.clusters);
const namespace = "e2e-waits";
const cluster = new TestCluster(namespace, "orders");
const spec = { replicas: 3, storage: { size: "1Gi" } };
/** One period of the rarest reads. */
const windowSeconds = 120;

/** Destroys two of three members. Returns the seconds from the consent to three healthy members. */
async function recover(): Promise<number> {
  const lost = (await cluster.pods())
    .slice(1)
    .map((it) => it.metadata.labels?.["quoin.dev/member"]);
  const selector = `--selector=quoin.dev/member in (${lost.join()})`;
  // The operator would otherwise begin to replace members that still serve from deleted volumes.
  await cluster.patch({ paused: true });
  await cluster.isPaused();
  await cluster.kubectl("delete", "pvc", selector, "--wait=false");
  await cluster.kubectl("delete", "pod", selector, "--grace-period=1");
  await cluster.patch({ paused: false });
  const { status } = await cluster.statusReaches(
    "an incident with two destroyed members",
    ({ incident }) => incident?.members.filter((it) => it.state === "Destroyed").length === 2,
  );
  const begunMs = performance.now();
  await cluster.patch({ quorumRecovery: { incident: status?.incident?.id } });
  await cluster.settled(3);
  return (performance.now() - begunMs) / 1000;
}

async function meanRecovery(label: string): Promise<number> {
  const all: number[] = [];
  while (all.length < Number(values.recoveries)) all.push(await recover());
  console.log(`recovery ${label}: ${all.map((it) => it.toFixed(1)).join(", ")} s`);
  return all.reduce((a, b) => a + b) / all.length;
}

async function createWaiting(): Promise<void> {
  const nowhere = { ...spec, pod: { nodeSelector: { "quoin.dev/no-such-node": "true" } } };
  const all = Array.from({ length: count }, (_, i) => manifest(namespace, `waits-${i}`, nowhere));
  await kubectl(["create", "-f", "-"], all.join("\n"));
  const areStuck = async (): Promise<boolean> => {
    const { items } = await api.list<EtcdCluster>(resources.etcdClusters, { namespace });
    return items.filter((it) => condition(it, "Degraded") === "True SeedJobStuck").length === count;
  };
  await until("every cluster to report its unschedulable pod", areStuck, 600, 3_000);
}

function sum(page: string, series: RegExp): number {
  const lines = page.split("\n").filter((line) => series.test(line));
  assert.ok(lines.length > 0, `no metric matches ${series}`);
  return lines.reduce((total, line) => total + Number(line.split(" ").at(-1)), 0);
}

async function counters(): Promise<Record<"requests" | "cpuSeconds" | "seconds", number>> {
  // That schema has the service accounts outside kube-system, which here is only the operator's.
  const dispatched =
    /^apiserver_flowcontrol_dispatched_requests_total\{flow_schema="service-accounts"/;
  return {
    requests: sum(await kubectl(["get", "--raw=/metrics"]), dispatched),
    cpuSeconds: sum(await operatorMetrics(), /^process_cpu_seconds_total /),
    seconds: performance.now() / 1000,
  };
}

await prepareNamespace(namespace);
try {
  await cluster.apply(spec);
  await cluster.settled(3);
  const alone = await meanRecovery("alone");
  await createWaiting();
  const beside = await meanRecovery(`beside ${count} unschedulable clusters`);
  console.log(`delay: ${Math.round((beside / alone - 1) * 100)} %`);
  const before = await counters();
  await setTimeout(windowSeconds * 1000);
  const after = await counters();
  const rate = (it: keyof typeof after): number =>
    (after[it] - before[it]) / (after.seconds - before.seconds);
  console.log(`requests a minute, with watches and Leases: ${Math.round(rate("requests") * 60)}`);
  console.log(`CPU: ${Math.round(rate("cpuSeconds") * 100)} % of a core`);
} finally {
  await deleteNamespace(namespace);
}
