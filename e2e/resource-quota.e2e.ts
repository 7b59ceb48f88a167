// Under a ResourceQuota, memory requests that follow the data lock no member out.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { Client } from "../src/client/index.ts";
import { quantityBytes } from "../src/operator/cluster/objects/index.ts";
import { resizePod } from "../src/operator/cluster/resize.ts";
import { api, condition, kubectl, on, TestCluster, until, useNamespace } from "./rig/index.ts";

const namespace = useNamespace("resource-quota");
const cluster = new TestCluster(namespace, "tight");

/** Admission goes by the quota's status, which follows a moment later. */
async function setQuota(membersMiB: number): Promise<void> {
  // The operator's replicas may run in this namespace too.
  const path = "-o=jsonpath={.items[*].spec.containers[0].resources.requests.memory}";
  const asked = await cluster.kubectl(
    "get",
    "pods",
    "-l=app.kubernetes.io/name=quoin-operator",
    path,
  );
  const operatorBytes = (asked.match(/\S+/g) ?? []).map(quantityBytes).reduce((a, b) => a + b, 0);
  const memory = `${membersMiB + operatorBytes / 2 ** 20}Mi`;
  const quota = {
    apiVersion: "v1",
    kind: "ResourceQuota",
    metadata: { name: "mem", namespace },
    spec: { hard: { "requests.memory": memory } },
  };
  await kubectl(["apply", "--server-side", "-f", "-"], JSON.stringify(quota));
  await until(`a quota of ${memory}`, async () =>
    (await cluster.kubectl("get", "quota", "mem", "-o=jsonpath={.status.hard}")).includes(memory),
  );
}

const granted = (wanted: string): Promise<unknown> =>
  until(
    `ready members with ${wanted}`,
    async () => {
      const containers = (await cluster.pods()).map((pod) => pod.status?.containerStatuses?.[0]);
      return (
        containers
          .map((it) => it?.ready && it.resources?.requests?.["memory"])
          .sort()
          .join() === wanted
      );
    },
    300,
  );

test(
  "all members come back from a restart while the quota refuses their larger requests",
  on(cluster, async () => {
    await setQuota(1200);
    await cluster.apply({ replicas: 3, storage: { size: "1Gi" } });
    await cluster.settled(3);
    using client = new Client({ ...(await cluster.access()), requestTimeoutMs: 30_000 });
    for (let i = 0; i < 22 * 4; i++) await client.kv.put(`/data/${i}`, randomBytes(2 ** 18));
    await until(
      "MemoryNotGranted",
      async () => condition(await cluster.get(), "Degraded") === "True MemoryNotGranted",
      120,
    );
    assert.match(JSON.stringify((await cluster.get()).status), /592Mi of requests.memory/);
    await cluster.patch({ restart: { requestedAt: new Date().toISOString() } });
    await until(
      "the restart",
      async () => (await cluster.get()).status?.restart?.phase === "Completed",
      300,
    );
    await granted("256Mi,256Mi,256Mi");
  }),
);

test(
  "raises that have locked a member out are taken back, and return with a larger quota",
  on(cluster, async (t) => {
    // Makes the state that an operator before 0.11 could leave.
    await cluster.patch({ paused: true });
    await cluster.isPaused();
    await setQuota(1300);
    const [out, ...siblings] = await cluster.pods();
    for (const pod of siblings) await resizePod(api, pod, 512, t.signal);
    await granted("256Mi,512Mi,512Mi");
    await setQuota(1200);
    await cluster.kubectl("delete", "pod", out?.metadata.name ?? "");
    await until("the quota's refusal", async () =>
      /exceeded quota/.test(await cluster.kubectl("get", "events")),
    );
    await cluster.patch({ paused: null });
    await until(
      "three ready members",
      async () =>
        (await cluster.pods()).filter((it) => it.status?.containerStatuses?.[0]?.ready).length ===
        3,
      300,
    );
    await setQuota(1800);
    await granted("512Mi,512Mi,512Mi");
  }),
);
