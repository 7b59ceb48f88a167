// Installs the operator as a user would, and finds or kills its leader.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../rigs/checkout.ts";
import { urlHost } from "../../rigs/network/url-host.ts";
import { NotYet, until } from "../../rigs/until.ts";
import { type KubeObject, type Pod, resources } from "../../src/operator/types/index.ts";
import { api, image, kubectl } from "./environment.ts";
import { killProcess, processOf } from "./processes.ts";

const systemNamespace = "quoin-system";
/** Where the operator of this test file runs. */
let namespace = systemNamespace;

/** With E2E_TLS=Disabled, clusters that set no mode use no TLS. */
const defaultTls = process.env["E2E_TLS"] ?? "Operator";

/** install.yaml with the image under test, and with these further flags of the operator. */
export const currentManifest = (flags: readonly string[] = []): string =>
  readFileSync(join(root, "manifests", "install.yaml"), "utf8")
    .replaceAll("quoin:dev", image)
    .replaceAll("--default-tls=Operator", `--default-tls=${defaultTls}`)
    .replace(/^( +- )--leader-elect$/m, ["$&", ...flags].join("\n$1"));

/** Applies install.yaml, or the given text of one, and waits until an operator leads. */
export async function installOperator(
  manifest = currentManifest(),
  ...flags: string[]
): Promise<void> {
  await kubectl(["apply", "--server-side", ...flags, "-f", "-"], manifest);
  await inSystem("rollout", "status", "deploy/quoin-operator", "--timeout=300s").catch(explain);
  await until("an operator to lead", leadingOperator, 60);
}

/**
 * The operator of install.yaml, moved into this namespace and serving only it. A file can kill it while
 * other files run. It is deleted with the namespace.
 */
export async function installOwnOperator(own: string, flags: readonly string[]): Promise<void> {
  namespace = own;
  const manifest = currentManifest(flags)
    .replaceAll(systemNamespace, own)
    .replace(/^kind: ClusterRoleBinding\nmetadata:\n {2}name: \S+/gm, `$&-${own}`)
    .replace(/^( +- )--leader-elect$/m, `$&\n$1--watch-namespaces=${own}`);
  for (const change of [`name: quoin-operator-${own}`, `--watch-namespaces=${own}`]) {
    assert.ok(manifest.includes(change), `found no place for "${change}" in install.yaml`);
  }
  await removeOperator();
  await installOperator(manifest);
}

/** Removes the operator that serves all namespaces, if it is installed: two must not serve one. */
export async function removeOperator(): Promise<void> {
  const flags = ["-n", systemNamespace, "--ignore-not-found", "--cascade=foreground"];
  await kubectl(["delete", "deployment", "quoin-operator", ...flags]);
}

const inSystem = (...args: string[]): Promise<string> => kubectl(["-n", namespace, ...args]);

/** Throws the error with what is known of the operator's pods. */
async function explain(error: Error): Promise<never> {
  const pods = await inSystem("get", "pods", "-o", "wide");
  const events = await inSystem("get", "events", "--sort-by=.lastTimestamp");
  error.message += `\n${pods}\n${events.trim().split("\n").slice(-8).join("\n")}`;
  throw error;
}

/** Waits for an existing pod that holds the Lease. */
export async function leadingOperator(): Promise<Pod> {
  return podOf(await leaseHolder());
}

/** The metrics page of the operator that leads. */
export async function operatorMetrics(): Promise<string> {
  const { status } = await leadingOperator();
  return (await fetch(`http://${urlHost(status?.podIP)}:8080/metrics`)).text();
}

/** Rejects if the Lease has no holder or the holder's pod is gone. */
async function podOf(holder: string): Promise<Pod> {
  if (holder === "") throw new NotYet("nobody holds the Lease");
  return await api.get<Pod>(resources.pods, namespace, holder.split("_")[0] ?? "");
}

/** Killed holders. The Lease still names them until it expires. */
const killed = new Set<string>();

/** Waits for a live leader and kills it with SIGKILL. Returns its identity. */
export function killLeadingOperator(): Promise<string> {
  return until("an operator that leads to be killed", async () => {
    const holder = await leaseHolder();
    if (killed.has(holder)) throw new NotYet(`the Lease still names ${holder}, who was killed`);
    await killProcess(processOf(await podOf(holder), ["quoin", "operator"]));
    killed.add(holder);
    return holder;
  });
}

/** Identity in the Lease; differs for every process. */
export async function leaseHolder(): Promise<string> {
  const lease = await api.get<KubeObject<{ holderIdentity?: string }>>(
    resources.leases,
    namespace,
    "quoin-operator",
  );
  return lease.spec?.holderIdentity ?? "";
}

/** The last lines of every operator's log. */
export const operatorLog = (lines: number): Promise<string> =>
  inSystem("logs", "-l=app.kubernetes.io/name=quoin-operator", `--tail=${lines}`, "--prefix");
