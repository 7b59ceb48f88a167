// Powers the test cluster's nodes off and on, and accesses their pods' disks as root.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { root } from "../../rigs/checkout.ts";
import type { Resource } from "../../src/operator/runtime/index.ts";
import {
  type KubeObject,
  type Pod,
  resources,
  type Volume,
} from "../../src/operator/types/index.ts";
import { execute } from "./commands.ts";
import { api } from "./environment.ts";

const persistentVolumes: Resource = {
  group: "",
  apiVersion: "v1",
  kind: "PersistentVolume",
  plural: "persistentvolumes",
};

const nodes: Resource = { group: "", apiVersion: "v1", kind: "Node", plural: "nodes" };

/** `node2` is node 2. */
const numberOf = (node: string): string => node.replace(/^node/, "");

const script = join(root, "e2e", "cluster", "node.sh");

const nodeSh = (command: string, node: string, ...args: string[]): Promise<string> =>
  execute(["bash", script, command, numberOf(node), ...args]);

/** Everything on it dies at once; its disks stay. Not node1: it carries the control plane. */
export const powerOff = (node: string): Promise<string> => nodeSh("off", node);

export const powerOn = (node: string): Promise<string> => nodeSh("on", node);

/** Disconnects the node's network until the result is disposed of. Not node1. */
export async function cutOff(node: string): Promise<AsyncDisposable> {
  await nodeSh("cut", node);
  return { [Symbol.asyncDispose]: async () => void (await nodeSh("reconnect", node)) };
}

/** Imports an image archive into every node. */
export async function loadImage(archive: string): Promise<void> {
  const { items } = await api.list(nodes);
  await Promise.all(items.map(({ metadata }) => nodeSh("load", metadata.name, archive)));
}

/** The folder on a node that backs a member's volume. */
export class MemberDisk {
  readonly node: string;
  readonly #path: string;

  private constructor(node: string, path: string) {
    this.node = node;
    this.#path = path;
  }

  static async of(pod: Pod): Promise<MemberDisk> {
    const claim = pod.spec?.volumes?.find((it) => it.persistentVolumeClaim)?.persistentVolumeClaim;
    const namespace = pod.metadata.namespace ?? "";
    const { spec } = await api.get<Volume>(resources.volumes, namespace, claim?.claimName ?? "");
    type Persistent = KubeObject<{ readonly local: { readonly path: string } }>;
    const volume = await api.get<Persistent>(persistentVolumes, undefined, spec?.volumeName ?? "");
    const path = volume.spec?.local.path;
    if (path === undefined) throw new Error(`${volume.metadata.name} is no local volume`);
    return new MemberDisk(pod.spec?.nodeName ?? "", path);
  }

  /** A shell line, run on the node in the volume's folder; `data` is the data directory. */
  sh(line: string): Promise<string> {
    return nodeSh("exec", this.node, "sh", "-euc", `cd ${this.#path}; ${line}`);
  }

  /**
   * Blocks every write to a volume of class `sized` until the result is disposed of, this process
   * ends, or ten minutes have passed.
   */
  async freeze(): Promise<AsyncDisposable> {
    // fsfreeze takes any folder, so without the first test it could freeze the machine's own disk.
    const line = `trap "" PIPE; cd ${this.#path} && [ "$(stat -c %d .)" != "$(stat -c %d ..)" ] || exit
      fsfreeze -f . || exit; echo frozen; timeout 600 cat; exec fsfreeze -u .`;
    const child = spawn("bash", [script, "exec", numberOf(this.node), "sh", "-c", line], {
      // In its own process group, a signal to the test's group cannot end it before the thaw.
      detached: true,
      // Nor may the test runner.
      env: { ...process.env, TEST_MARK: "spared" },
      stdio: ["pipe", "pipe", "inherit"],
    });
    const exit = once(child, "exit");
    await Promise.race([once(child.stdout, "data"), exit]);
    if (child.exitCode !== null) throw new Error(`${this.#path} could not be frozen`);
    return {
      async [Symbol.asyncDispose]() {
        child.stdin.destroy();
        await exit;
      },
    };
  }
}
