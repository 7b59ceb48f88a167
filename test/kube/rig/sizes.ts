/** Gives a simulated cluster data, and waits for its memory requests. */

import { etcd, getCluster, owned, wake } from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { isMemberPod } from "../../../src/operator/cluster/observe/workloads/reduce.ts";
import { type Pod, resources, type StatefulSet } from "../../../src/operator/types/index.ts";

export async function fill(name: string, dataMiB: number): Promise<void> {
  etcd.dbSizeBytes.set((await getCluster(name)).status?.clusterToken ?? "", dataMiB * 2 ** 20);
  await wake(name);
}

/** Waits until the only member runs with this request, and its template has it too. */
export const requests = (name: string, memory: string): Promise<unknown> =>
  until(`${name} to request ${memory}`, async () => {
    const pod = (await owned<Pod>(resources.pods, name)).find(isMemberPod);
    const [set] = await owned<StatefulSet>(resources.statefulSets, name);
    const own = pod?.status?.containerStatuses?.[0];
    const running = own?.ready && (own.resources ?? pod?.spec?.containers[0]?.resources);
    const next = set?.spec?.template.spec?.containers[0]?.resources;
    return [running, next].every((it) => it && it.requests?.["memory"] === memory);
  });
