// What many idle clusters cost: operator.ts [--clusters N] [--beside CHECKOUT].
// The API server and its controllers are real. Nodes and members are simulated.

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { setTimeout } from "node:timers/promises";
import { root } from "../rigs/checkout.ts";
import { operatorToken } from "../rigs/kube/api-server.ts";
import {
  api,
  applyObject,
  etcd,
  make,
  server,
  setUp,
  startOperator,
  stopNodes,
  tearDown,
} from "../rigs/kube/environment.ts";
import { runKubelet } from "../rigs/kube/kubelet.ts";
import { freePorts } from "../rigs/network/free-ports.ts";
import { Hopeless, until } from "../rigs/until.ts";
import { type EtcdCluster, isTrueForCurrentSpec, resources } from "../src/operator/types/index.ts";
import { parseFlags } from "./processes.ts";

const { values } = parseFlags({
  options: { clusters: { type: "string", default: "300" }, beside: { type: "string" } },
});
const count = Number(values.clusters);
const perNamespace = 10;
/** One period of the rarest reads. */
const windowSeconds = 120;

async function fillNamespace(first: number): Promise<void> {
  const namespace = `team-${first}`;
  await applyObject({ apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
  await using _operator = startOperator([
    "--leader-elect=false",
    `--watch-namespaces=${namespace}`,
  ]);
  const stop = new AbortController();
  const kubelet = runKubelet(api, etcd, stop.signal, namespace);
  for (let i = first; i < Math.min(count, first + perNamespace); i++) {
    await api.create(resources.etcdClusters, make(`c${i}`, { replicas: 3 }, namespace));
  }
  const areReady = async (): Promise<boolean> =>
    (await api.list<EtcdCluster>(resources.etcdClusters, { namespace })).items.every((c) =>
      isTrueForCurrentSpec(c, "Ready"),
    );
  await until(`the clusters in ${namespace}`, areReady, 600).finally(() => stop.abort());
  await kubelet;
  console.error(`${namespace} is ready`);
}

/** Starts an operator, and resolves when it has found every cluster available. */
async function start(checkout: string): Promise<ChildProcess> {
  const [port] = await freePorts(1);
  const args = [checkout, server.kubeconfig(operatorToken), String(port)];
  // About the heap that V8 chooses under the chart's memory limit.
  const execArgv = ["--max-old-space-size=256", "--max-semi-space-size=2"];
  const child = fork(`${import.meta.dirname}/operator-process.ts`, args, {
    serialization: "advanced",
    execArgv,
  });
  child.send({ clusters: etcd.clusters, running: etcd.running });
  const hasSeenAll = async (): Promise<boolean> => {
    await setTimeout(500);
    if (child.exitCode !== null) throw new Hopeless("the operator has ended");
    const page = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    return page.match(/^quoin_cluster_available.* 1$/gm)?.length === count;
  };
  await until("a reconcile of every cluster", hasSeenAll, 600);
  return child;
}

async function figuresOf(
  child: ChildProcess,
): Promise<Record<"requests" | "cpuSeconds" | "rssBytes", number>> {
  child.send("figures");
  return (await once(child, "message"))[0];
}

async function measure(checkout: string): Promise<void> {
  const first = await start(checkout);
  await setTimeout(30_000);
  const before = await figuresOf(first);
  await setTimeout(windowSeconds * 1000);
  const after = await figuresOf(first);
  first.kill("SIGKILL");
  const killedMs = performance.now();
  const second = await start(checkout);
  console.log(checkout, {
    requestsPerMinute: Math.round(((after.requests - before.requests) * 60) / windowSeconds),
    cpuPercent: Math.round(((after.cpuSeconds - before.cpuSeconds) * 100) / windowSeconds),
    residentMiB: Math.round(after.rssBytes / 2 ** 20),
    recoverySeconds: Math.round((performance.now() - killedMs) / 1000),
    recoveryRequests: (await figuresOf(second)).requests,
  });
  second.kill("SIGKILL");
}

try {
  await setUp();
  await stopNodes();
  for (let first = 0; first < count; first += perNamespace) await fillNamespace(first);
  await measure(root);
  if (values.beside !== undefined) await measure(resolve(values.beside));
} finally {
  await tearDown();
}
