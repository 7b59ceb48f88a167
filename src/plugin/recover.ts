/**
 * `kubectl quoin recover`: shows a lost quorum, and gives the consent to recover from it.
 *
 * The operator records a lost quorum as an incident with an ID. A recovery rebuilds the cluster
 * from the disk of one member, the survivor. It can lose writes, so the user must name that ID.
 */
import { UsageError } from "../cli/index.ts";
import {
  type EtcdCluster,
  type Incident,
  isFinal,
  isImportInTheWay,
  possibleSurvivors,
  recoveryRefusal,
  resources,
} from "../operator/types/index.ts";
import { readCluster } from "./cluster-objects.ts";
import type { CommandLine } from "./commands/line.ts";
import { pluginFor, type Reach, withReminder } from "./commands/printed.ts";
import { type CommandContext, Refusal } from "./context.ts";
import { follow, type ProgressReporter } from "./follow.ts";
import { refuseDuringImport } from "./import/advice.ts";
import { activityOf, problemLinesOf } from "./spec-changes.ts";
import { describeIncident, recoveryPreface } from "./status/incident.ts";

/** Changes nothing unless --incident has the ID of the open incident. */
export async function recover(line: CommandLine, context: CommandContext): Promise<number> {
  const { api, namespace, stdout, clock } = context;
  const { incident: incidentId, survivor, wait } = line.flags;
  if (incidentId === undefined && (survivor !== undefined || wait)) {
    throw new UsageError("add --incident=ID: --survivor and --wait belong to a consent");
  }
  const cluster = await readCluster(line.cluster, context);
  if (isImportInTheWay(cluster)) refuseDuringImport(cluster, "a recovery", context);
  const incident = cluster.status?.incident;
  if (incident === undefined) {
    const pause = cluster.spec.paused ? ", but only once you remove spec.paused" : "";
    throw new Refusal(
      `${line.cluster} has no open incident, so there is nothing to recover. The operator opens one after 20 s without a quorum${pause}`,
    );
  }
  if (incidentId === undefined) {
    const description = withReminder(describeIncident(incident, clock.wallMs()), context);
    stdout(description + advice(line.cluster, incident, context));
    return 0;
  }
  checkConsent(cluster, incident, incidentId, survivor, context);
  const spec = { quorumRecovery: { incident: incidentId, survivor: survivor ?? null } };
  const metadata = { uid: cluster.metadata.uid };
  await api.patch(resources.etcdClusters, namespace, line.cluster, { metadata, spec });
  stdout(`consent to incident ${incidentId} of ${line.cluster} given\n`);
  if (!wait) return 0;
  return follow(
    resources.etcdClusters,
    line.cluster,
    recoveryReporter(incidentId, context),
    line.timeoutMs,
    context,
  );
}

function advice(name: string, incident: Incident, reach: Reach): string {
  if (incident.survivor === undefined) {
    return "\nThe operator offers no recovery now: see docs/runbooks/quorum-lost.md\n";
  }
  return `
Nothing was changed. ${recoveryPreface(incident)}

  ${pluginFor(reach)} recover ${name} --incident=${incident.id} --wait
`;
}

/** Refuses a consent that the operator would reject. It is checked here first, because the operator's rejection is permanent. */
function checkConsent(
  cluster: EtcdCluster,
  incident: Incident,
  incidentId: string,
  survivor: string | undefined,
  reach: Reach,
): void {
  const again = `${pluginFor(reach)} recover ${cluster.metadata.name}`;
  if (incidentId !== incident.id) {
    throw new Refusal(`${incidentId} is not the open incident. Read the present one: ${again}`);
  }
  const refusal = recoveryRefusal(cluster, incident, survivor);
  if (refusal === "Paused") {
    throw new Refusal("remove spec.paused first: the operator recovers no paused cluster");
  }
  const survivors = possibleSurvivors(incident);
  if (refusal === "NoVolume") throw new Refusal("no volume is left: restore a backup instead");
  if (refusal === "UnknownSurvivor") {
    throw new Refusal(
      `--survivor=${survivor} has no volume; choose one of ${survivors.join(", ")}`,
    );
  }
  if (refusal === "NotOffered") {
    throw new Refusal(
      withReminder(`the operator offers no recovery now: ${incident.message}`, reach),
    );
  }
}

function recoveryReporter(id: string, reach: Reach): ProgressReporter<EtcdCluster> {
  const recovery = ({ status }: EtcdCluster) =>
    status?.transition?.request === id ? status.transition : undefined;
  return {
    lines: (cluster) => {
      const { phases = [], phase: current = "Completed" } = recovery(cluster) ?? {};
      const begun = phases.map(({ phase }) => phase).filter((phase) => !isFinal(phase));
      return isFinal(current) ? begun : [...begun, activityOf(cluster), ...problemLinesOf(cluster)];
    },
    end: (cluster) => {
      const current = recovery(cluster);
      if (current === undefined) {
        if (cluster.status?.incident?.id === id) return undefined;
        return {
          ok: false,
          text: `incident ${id} ended without a recovery: see ${pluginFor(reach)} status ${cluster.metadata.name}`,
        };
      }
      if (current.phase !== "Completed" && current.phase !== "Failed") return undefined;
      return {
        ok: current.phase === "Completed",
        text: `${current.phase}: ${current.message ?? ""}`,
      };
    },
  };
}
