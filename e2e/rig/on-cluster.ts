// Sets up a test file's namespace, and adds diagnostics to failures.

import { after, before, type TestContext } from "node:test";
import { createNamespace, deleteNamespace, type TestCluster } from "./cluster.ts";
import { isSideBySide, kubectl } from "./environment.ts";
import { currentManifest, installOperator, installOwnOperator, operatorLog } from "./operator.ts";

/**
 * Installs the operator, creates the namespace `e2e-NAME`, and deletes it after the tests. Call it
 * once in a file. Put other setup into `prepare`: node:test runs a file's `before` hooks
 * concurrently, so a second hook could run before the namespace exists.
 */
export function useNamespace(
  name: string,
  prepare?: () => Promise<void>,
  operatorFlags: readonly string[] = [],
): string {
  const namespace = `e2e-${name}`;
  before(async () => {
    await prepareNamespace(namespace, operatorFlags);
    await prepare?.();
  });
  after(() => deleteNamespace(namespace));
  return namespace;
}

/** Creates the namespace and an operator for it. A namespace of that name is deleted first. */
export async function prepareNamespace(
  namespace: string,
  operatorFlags: readonly string[] = [],
): Promise<void> {
  await createNamespace(namespace);
  await (isSideBySide
    ? installOwnOperator(namespace, operatorFlags)
    : installOperator(currentManifest(operatorFlags)));
}

/** Wraps a test body, so that a failure includes the cluster's state. */
export function on(
  cluster: TestCluster,
  body: (t: TestContext) => Promise<void>,
): (t: TestContext) => Promise<void> {
  return async (t) => {
    try {
      await body(t);
    } catch (error) {
      if (error instanceof Error) error.message += `\n\n${await describe(cluster)}`;
      throw error;
    }
  };
}

/** Seconds since `from` (performance.now()), for diagnostics. */
export const secondsSince = (from: number): string =>
  `${((performance.now() - from) / 1000).toFixed(1)} s`;

async function describe(cluster: TestCluster): Promise<string> {
  const { namespace, name } = cluster;
  const inNamespace = ["-n", namespace];
  const parts = await Promise.allSettled([
    kubectl([...inNamespace, "get", "pods,pvc,statefulsets,jobs", "-o", "wide"]),
    kubectl([...inNamespace, "get", "etcdcluster", name, "-o", "jsonpath={.status}"]),
    kubectl([...inNamespace, "get", "events", "--sort-by=.lastTimestamp"]).then(last(15)),
    operatorLog(15),
    endsOf(cluster),
  ]);
  return parts.map((it) => (it.status === "fulfilled" ? it.value : String(it.reason))).join("\n");
}

/** The last output of each member container that was restarted. */
async function endsOf(cluster: TestCluster): Promise<string> {
  const parts: string[] = [];
  for (const { metadata, status } of await cluster.pods()) {
    if ((status?.containerStatuses?.[0]?.restartCount ?? 0) === 0) continue;
    const text = await cluster
      .kubectl("logs", metadata.name, "--previous", "--tail=8")
      .catch(String);
    parts.push(`${metadata.name} before its last restart:\n${text}`);
  }
  return parts.join("\n");
}

const last =
  (count: number) =>
  (text: string): string =>
    text.trim().split("\n").slice(-count).join("\n");
