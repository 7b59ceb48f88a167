// A namespace in which admission assigns user and group ids, as OpenShift does.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { parse, parseAllDocuments } from "yaml";
import type { KubeApi } from "../../src/operator/runtime/index.ts";
import { type KubeObject, type Pod, resources } from "../../src/operator/types/index.ts";
import { until } from "../until.ts";

export const assignedId = 1000680000;

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), "utf8");
const clientText = read("../../manifests/examples/client.yaml");

/** The example client. Without ids it is changed as docs/platforms.md says. */
export const exampleClient = (hasIds: boolean): Pod =>
  parse(hasIds ? clientText : clientText.replace(/^.*: 65532\n/gm, ""));

/** The pod as admission leaves it; nothing is stored. Rejects if it is refused. */
export function admit(api: KubeApi, namespace: string, spec: Pod["spec"]): Promise<Pod> {
  const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "trial", namespace }, spec };
  return api.create(resources.pods, pod as Pod, undefined, "dryRun");
}

/** Resolves when the policies are in force in the namespace, which must exist. */
export async function assignIds(api: KubeApi, namespace: string): Promise<void> {
  for (const document of parseAllDocuments(read("assigned-ids.yaml"))) {
    const object = document.toJS() as KubeObject;
    const { apiVersion, kind } = object;
    const plural = `${kind.toLowerCase().replace(/y$/, "ie")}s`;
    const group = "admissionregistration.k8s.io";
    await api.apply({ group, apiVersion, kind, plural }, object, { force: true });
  }
  const namespaces = { ...resources.pods, kind: "Namespace", plural: "namespaces" };
  const labels = { "test.quoin.dev/assigned-ids": "true" };
  await api.patch(namespaces, undefined, namespace, { metadata: { labels } });
  await until("admission to assign and check ids", async () => {
    await assert.rejects(admit(api, namespace, exampleClient(true).spec), /outside the range/);
    return admit(api, namespace, exampleClient(false).spec);
  });
}
