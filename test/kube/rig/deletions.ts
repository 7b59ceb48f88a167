// Deletes objects with kubectl, which shows the warnings of admission policies.

import assert from "node:assert/strict";
import { admin, findProgram } from "../../../rigs/kube/api-server.ts";
import { api, applyObject, server } from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { orUndefined } from "../../../src/operator/runtime/index.ts";
import { resources } from "../../../src/operator/types/index.ts";
import { run } from "../../charts/helm.ts";

export const finalBackup = (name: string) => ({ finalBackup: { scheduleRef: { name } } });

/** Resolves to what kubectl prints, including errors and warnings. */
export async function kubectl(...args: string[]): Promise<string> {
  const access = [`--kubeconfig=${server.kubeconfig(admin)}`, `--cache-dir=${server.folder}/cache`];
  const program = findProgram("kubectl", "newest") ?? "kubectl";
  const { text, errors } = await run(program, ...args, ...access);
  return errors + text;
}

export const remove = (...args: string[]): Promise<string> =>
  kubectl("delete", "--wait=false", ...args);

/** The API server loads policies and their parameters in the background. */
export const dryRunSays = (words: RegExp, ...args: string[]): Promise<unknown> =>
  until(`the deletion to print ${words}`, async () => {
    assert.match(await remove(...args, "--dry-run=server"), words);
    return true;
  });

export const makeNamespace = (name: string): Promise<void> =>
  applyObject({ apiVersion: "v1", kind: "Namespace", metadata: { name } });

export const gone = (name: string, namespace = "default"): Promise<unknown> =>
  until(`${name} to go`, async () => {
    return (await orUndefined(api.get(resources.etcdClusters, namespace, name))) === undefined;
  });
