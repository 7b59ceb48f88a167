// The demo on the Kubernetes cluster of KUBECONFIG, in the namespace of its current context.

import { readFileSync } from "node:fs";
import { until } from "../../rigs/until.ts";
import { type EtcdCluster, resources } from "../../src/operator/types/index.ts";
import { run, say, show } from "./narrator.ts";
import type { Form } from "./story.ts";

const cluster = "quoin-demo";
const client = `${cluster}-etcdctl`;
const ofCluster = `--selector=quoin.dev/cluster=${cluster}`;
const isOperator = "app.kubernetes.io/name=quoin-operator";
const operatorNamespace = "namespace/quoin-system";
/** The label of the operator and its namespace, if the demo has created them. */
const mark = "quoin.dev/made-by-demo";
const timeout = "--timeout=5m";

const shown = (...args: string[]): Promise<string> => show(["kubectl", ...args]);
const quiet = (...args: string[]): Promise<string> => run(["kubectl", ...args]);

/** The objects that `kubectl get` finds, as KIND/NAME. */
async function list(...args: string[]): Promise<string[]> {
  const names = await quiet("get", ...args, "--ignore-not-found", "-o", "name");
  return names.split("\n").filter((name) => name !== "");
}

/** Runs in the checkout's root, with `kubectl` and `kubectl-quoin` in PATH. */
export class KubernetesForm implements Form {
  readonly etcdctl = ["kubectl", "exec", "-i", client, "--", "etcdctl"] as const;
  readonly etcdctlOptions = {};
  readonly #image: string;

  constructor(image: string) {
    this.#image = image;
  }

  /** An operator that the user has installed is used as it is. */
  async installOperator(): Promise<void> {
    const others = await list(
      "deployments",
      "--all-namespaces",
      `--selector=${isOperator},!${mark}`,
    );
    if (others.length > 0) {
      say(`This Kubernetes already has the operator: ${others.join(", ")}`);
      return;
    }
    const made = ["deployment/quoin-operator"];
    if ((await list(operatorNamespace)).length === 0) made.push(operatorNamespace);
    await run(["kubectl", "apply", "--server-side", "-f", "-"], {
      input: this.#manifest("install.yaml"),
    });
    await quiet("-n", "quoin-system", "label", "--overwrite", ...made, `${mark}=true`);
    await shown("-n", "quoin-system", "rollout", "status", "deployment/quoin-operator", timeout);
  }

  async start(): Promise<void> {
    await shown("apply", "--server-side", "-f", "e2e/demo/cluster.yaml");
    await shown("wait", `etcdcluster/${cluster}`, "--for=condition=Ready", timeout);
    await shown("get", "pods,pvc", ofCluster);
    await this.#sayToken();
    await this.#startClient();
  }

  async backUp(): Promise<void> {
    await shown("apply", "--server-side", "-f", "e2e/demo/schedule.yaml");
    await this.#untilArchived();
    say("The schedule takes a backup each night. This takes one now, with the same settings:");
    await shown("quoin", "backup", cluster, "--wait");
  }

  async archive(): Promise<void> {
    await this.#untilArchived();
    await shown("get", "etcdbackupschedule", cluster);
  }

  async #untilArchived(): Promise<void> {
    const writtenMs = Date.now();
    const completeTime = "-o=jsonpath={.status.archive.completeTime}";
    await until(
      "the archive to have every write",
      async () =>
        Date.parse(await quiet("get", "etcdbackupschedule", cluster, completeTime)) >= writtenMs,
      300,
      500,
    );
  }

  async destroy(): Promise<void> {
    await quiet("delete", "pod", client);
    const volumes = await list("pvc", ofCluster);
    // One command, because the operator would rescue the data of members that outlive their volumes.
    await shown("delete", "pvc,pod", ofCluster, "--grace-period=1", "--wait=false");
    await quiet("wait", ...volumes, "--for=delete", timeout);
    await shown("wait", `etcdcluster/${cluster}`, "--for=condition=Available=False", timeout);
  }

  async restore(): Promise<void> {
    await shown("quoin", "restore", cluster, `--schedule=${cluster}`, "--in-place", "--wait");
    await this.#sayToken();
    await this.#startClient();
  }

  /** Prints what explains a failed step. */
  async explain(): Promise<void> {
    for (const args of [
      ["get", "etcdcluster,etcdbackup,etcdrestore,pods,pvc"],
      ["get", "events", "--field-selector=type=Warning", "--sort-by=.lastTimestamp"],
      ["-n", "quoin-system", "logs", "deployment/quoin-operator", "--tail=20"],
    ]) {
      await shown(...args, "--request-timeout=10s").catch((error: Error) => say(error.message));
    }
  }

  /** Removes the demo's objects and volumes, and the demo's operator if nothing else uses it. */
  async remove(): Promise<void> {
    const remove = (...what: string[]): Promise<string> =>
      shown("delete", "--ignore-not-found", ...what);
    await remove("pod", client);
    if ((await list("crd/etcdclusters.quoin.dev")).length === 0) return;
    await remove("etcdbackupschedule,etcdcluster", cluster);
    const names = `-o=jsonpath={.items[?(@.spec.clusterRef.name=="${cluster}")].metadata.name}`;
    for (const kind of ["etcdrestores", "etcdbackups"]) {
      const ours = await quiet("get", kind, names);
      if (ours !== "") await remove(kind, ...ours.split(" "));
    }
    await remove("pvc", ofCluster);
    await remove("pvc", `--selector=quoin.dev/detached-from=${cluster}`);
    await remove("pvc", `${cluster}-backups`);
    await this.#removeOperator();
  }

  async #removeOperator(): Promise<void> {
    if ((await list("deployments", "-n", "quoin-system", `--selector=${mark}`)).length === 0) {
      say("The demo did not install an operator, so it removes none.");
      return;
    }
    // Deleting the definitions would delete every object of their kinds.
    const kinds = Object.values(resources).filter(({ group }) => group === "quoin.dev");
    const others = await list(kinds.map(({ plural }) => plural).join(), "--all-namespaces");
    if (others.length > 0) {
      say(`Other objects need it, so the operator stays: ${others.slice(0, 3).join(", ")}`);
      return;
    }
    const ownsNamespace = (await list("namespaces", `--selector=${mark}`)).length > 0;
    const documents = this.#manifest("install.yaml").split(/^(?=---$)/m);
    const input = documents
      .filter((it) => ownsNamespace || !/^kind: Namespace$/m.test(it))
      .join("");
    say(await run(["kubectl", "delete", "--ignore-not-found", "-f", "-"], { input }));
  }

  async #sayToken(): Promise<void> {
    const { status } = JSON.parse(
      await quiet("get", "etcdcluster", cluster, "-o", "json"),
    ) as EtcdCluster;
    say(`The cluster token is ${status?.clusterToken}.`);
  }

  /** Starts a pod with the endpoints and certificates that the operator has put into a Secret. */
  async #startClient(): Promise<void> {
    const input = this.#manifest("examples/client.yaml").replaceAll("quickstart", cluster);
    await run(["kubectl", "apply", "--server-side", "-f", "-"], { input });
    await quiet("wait", `pod/${client}`, "--for=condition=Ready", timeout);
    await until(
      "the client to reach the cluster",
      () => run([...this.etcdctl, "endpoint", "health"]),
      120,
    );
  }

  #manifest(name: string): string {
    return readFileSync(`manifests/${name}`, "utf8").replaceAll("quoin:dev", () => this.#image);
  }
}
