import { type Pod, resources } from "../../src/operator/types/index.ts";
import { api, kubectl } from "../rig/index.ts";

/** The statuses, the last events and the end of every pod's log, for the message of a failure. */
export async function describeSide(namespace: string): Promise<string> {
  const ask = (...args: string[]): Promise<string> =>
    kubectl(["-n", namespace, ...args]).catch(String);
  const statuses = 'jsonpath={range .items[*]}{.kind} {.spec.pair} {.status}{"\\n"}{end}';
  const events = await ask("get", "events", "--sort-by=.lastTimestamp");
  const parts = [
    `=== ${namespace}`,
    await ask("get", "pods,pvc,jobs", "-o", "wide"),
    await ask("get", "etcdclusters,etcdbackupschedules,etcdusers", "-o", statuses),
    ...events.split("\n").slice(-25),
  ];
  for (const { metadata } of (await api.list<Pod>(resources.pods, { namespace })).items) {
    const lines = metadata.labels?.["quoin.dev/component"] === "member" ? 5 : 20;
    const log = await ask("logs", metadata.name, "--all-containers", `--tail=${lines}`);
    parts.push(`--- ${metadata.name}`, log);
  }
  return parts.join("\n");
}
