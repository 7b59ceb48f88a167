// Secrets and users for a cluster with passwords.

import { apiVersion } from "../../src/operator/types/index.ts";
import type { TestCluster } from "./cluster.ts";
import { kubectl } from "./environment.ts";

type ByName = Readonly<Record<string, object>>;

/** Takes each Secret's data and each EtcdUser's spec. Adds the role "app", which may use all keys. */
export async function applySecretsAndUsers(
  cluster: TestCluster,
  secrets: ByName,
  users: ByName,
): Promise<void> {
  const own = (kind: string, name: string, spec: object): object => ({
    apiVersion,
    kind,
    metadata: { name },
    spec: { clusterRef: { name: cluster.name }, ...spec },
  });
  const items = [
    ...Object.entries(secrets).map(([name, stringData]) => ({
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name },
      stringData,
    })),
    own("EtcdRole", "app", { permissions: [{ access: "ReadWrite", prefix: "" }] }),
    ...Object.entries(users).map(([name, spec]) => own("EtcdUser", name, spec)),
  ];
  const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  await kubectl(["-n", cluster.namespace, "apply", "-f", "-"], list);
}
