// Creates and awaits EtcdRestores as a user would.

import { NotYet, until } from "../../rigs/until.ts";
import { type EtcdRestore, type RestorePhase, resources } from "../../src/operator/types/index.ts";
import { api, kubectl } from "./environment.ts";
import { untilLasting } from "./until-lasting.ts";

const restoreSeconds = 240;
const over: readonly RestorePhase[] = ["Completed", "Failed", "Rejected"];

export class Restores {
  readonly namespace: string;

  constructor(namespace: string) {
    this.namespace = namespace;
  }

  /** Creates an in-place EtcdRestore of this cluster. */
  async begin(name: string, cluster: string, spec: object): Promise<void> {
    await this.make(name, { mode: "InPlace", clusterRef: { name: cluster }, ...spec });
  }

  async make(name: string, spec: object): Promise<void> {
    const metadata = { name, namespace: this.namespace };
    const object = { apiVersion: "quoin.dev/v1alpha1", kind: "EtcdRestore", metadata, spec };
    await kubectl(["apply", "--server-side", "-f", "-"], JSON.stringify(object));
  }

  get(name: string): Promise<EtcdRestore> {
    return api.get(resources.etcdRestores, this.namespace, name);
  }

  /** Waits for this phase or a later one. Rejects if the restore ends without reaching it. */
  reaches(name: string, phase: RestorePhase): Promise<EtcdRestore> {
    const wait = over.includes(phase) ? untilLasting : until;
    return wait(
      `EtcdRestore ${name} to reach ${phase}`,
      async () => {
        const restore = await this.get(name);
        const { phases = [], message } = restore.status ?? {};
        const now = restore.status?.phase ?? "Pending";
        if (phases.some((p) => p.phase === phase)) return restore;
        const text = `it is ${now}: ${message}`;
        if (over.includes(now)) return { ended: text };
        throw new NotYet(text);
      },
      restoreSeconds,
    ).then((found) => {
      if ("ended" in found) throw new Error(`EtcdRestore ${name}: ${found.ended}`);
      return found;
    });
  }

  /** "Restoring 12.0 s, ...": how long each step took by the record. */
  async times(name: string): Promise<string> {
    const { status } = await this.get(name);
    return (status?.phases ?? [])
      .map(({ phase, startTime, completionTime }) => {
        const ms = Date.parse(completionTime ?? startTime) - Date.parse(startTime);
        return `${phase} ${ms / 1000} s`;
      })
      .join(", ");
  }
}
