// Starts and stops the three-node Kubernetes cluster of the e2e stage, with the image built from
// the Dockerfile.

import { delimiter } from "node:path";
import { buildTools, execute } from "../../rigs/commands.ts";
import { say } from "./tally.ts";

/** The cluster has its own guard, which also removes mounts and links. */
const ours = { TEST_MARK: "spared", RUN: "test", NODES: "3", OWNER: String(process.pid) };

/**
 * Brings the cluster up. The returned variables are for the tests: KUBECONFIG, QUOIN_IMAGE (the
 * reference of the imported image), RUN (for e2e/cluster/node.sh), and PATH with kubectl, helm and the
 * real etcd, etcdctl and etcdutl in front. `moreTools` and the images of `commits` are built first.
 */
export async function startCluster(
  moreTools: readonly string[],
  commits: readonly string[],
  signal: AbortSignal,
): Promise<Record<string, string>> {
  say("e2e: building the image, starting three nodes");
  const [k8s, etcd, helm] = await buildTools([
    "k8s",
    "etcd",
    "helm",
    "coredns",
    "versitygw",
    ...moreTools,
  ]);
  const image = await output(["bash", "e2e/cluster/images.sh", "build"]);
  const [archive, reference] = image.split("\n") as [string, string];
  for (const commit of commits) {
    // The build keeps the run's mark, so it ends with the run. If it fails, as in a shallow clone,
    // only the tests that need the image fail.
    await execute(["bash", "e2e/cluster/images.sh", "commit", commit], { RUN: ours.RUN }, true);
    signal.throwIfAborted();
  }
  const kubeconfig = await output(["bash", "e2e/cluster/up.sh"], { IMAGES: archive });
  return {
    KUBECONFIG: kubeconfig,
    QUOIN_IMAGE: reference,
    RUN: ours.RUN,
    PATH: [k8s, etcd, helm, process.env["PATH"]].join(delimiter),
  };
}

/** Removes the cluster. `keepLogs` copies its logs to .out/cluster-test. */
export async function removeCluster(keepLogs: boolean): Promise<void> {
  const args = keepLogs ? ["--keep-logs"] : [];
  await execute(["bash", "e2e/cluster/down.sh", ...args], ours, true);
}

async function output(command: string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
  const result = await execute(command, { ...ours, ...env }, true);
  if (result.code !== 0) throw new Error(`${command.join(" ")} failed:\n${result.output}`);
  return result.stdout.trim();
}
