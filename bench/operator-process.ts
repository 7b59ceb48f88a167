// The operator of bench/operator.ts: operator-process.ts CHECKOUT KUBECONFIG METRICS_PORT.
// It is sent the simulated members, and answers every later message with its figures.

import { subscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { KubeConfig } from "@kubernetes/client-node";
import { FakeEtcd } from "../rigs/kube/kubelet.ts";
import { createClock, createLogger, createRandom } from "../src/io/index.ts";
import type { Pod } from "../src/operator/types/index.ts";

const [checkout, kubeconfig = "", port] = process.argv.slice(2);
const [members] = await once(process, "message");
const { Operator } = await import(`${checkout}/src/operator/operator.ts`);
const { parseOptions } = await import(`${checkout}/src/operator/options.ts`);
const { KubeApi } = await import(`${checkout}/src/operator/runtime/index.ts`);

let requests = 0;
subscribe("http.client.request.start", () => requests++);
process.on("disconnect", () => process.exit());
process.on("message", () => {
  const { userCPUTime, systemCPUTime } = process.resourceUsage();
  process.send?.({
    requests,
    cpuSeconds: (userCPUTime + systemCPUTime) / 1e6,
    rssBytes: process.memoryUsage.rss(),
  });
});

const etcd: FakeEtcd = Object.assign(new FakeEtcd(), members);
const status = etcd.status.bind(etcd);
// Clients write, so the figures in status change.
etcd.status = async (endpoint) => ({ ...(await status(endpoint)), raftIndex: Date.now() });
const config = new KubeConfig();
config.loadFromFile(kubeconfig);
const flags = [
  `--metrics-bind-address=127.0.0.1:${port}`,
  "--health-probe-bind-address=127.0.0.1:0",
];
await new Operator(parseOptions(flags, {}), {
  api: new KubeApi(config),
  etcd,
  clock: createClock(),
  random: createRandom(),
  logger: createLogger({ level: "error" }),
  endpointOf: (pod: Pod) => `http://${pod.metadata.labels?.["quoin.dev/member"]}`,
}).run(new AbortController().signal);
process.exit(1); // It has lost its Lease.
