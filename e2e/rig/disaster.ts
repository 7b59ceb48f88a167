// The loss of a whole cluster.

import { until } from "../../rigs/until.ts";
import type { TestCluster } from "./cluster.ts";
import { killProcess, processOf } from "./processes.ts";

/** Destroys all members and volumes. */
export async function destroyAll(cluster: TestCluster): Promise<void> {
  const pids = (await cluster.pods()).map((pod) => processOf(pod, ["quoin", "server"]));
  await Promise.all(pids.map(killProcess));
  await destroyVolumes(cluster);
}

/** Pods go last, because a pod recreated before its volume is deleted would block that deletion. */
export async function destroyVolumes(cluster: TestCluster): Promise<void> {
  const uids = new Set((await cluster.volumes()).map((volume) => volume.metadata.uid));
  const label = ["-l", `quoin.dev/cluster=${cluster.name}`];
  await cluster.kubectl("delete", "pvc", ...label, "--wait=false");
  await cluster.kubectl("delete", "pod", ...label, "--force", "--grace-period=0");
  await until("every volume to be gone", async () =>
    (await cluster.volumes()).every((volume) => !uids.has(volume.metadata.uid)),
  );
}
