/**
 * Asks for changes to the old StatefulSet and Services, which are not the operator's.
 *
 * They belong to the etcd that is being imported. The operator puts the change into
 * status.import.action, and the user or the kubectl plugin makes it.
 */

import type { ImportAction, Selector } from "../../../types/index.ts";
import { type Facts, waitPlan } from "../facts/facts.ts";
import type { Plan } from "../types.ts";
import { requestedImport } from "./phases.ts";

const kubectl = (facts: Facts): string => `kubectl -n ${facts.cluster.metadata.namespace}`;

/**
 * With --current-replicas, a command that the user copied at an earlier step fails instead of
 * scaling.
 */
export function scaleAction(facts: Facts, replicas: number): ImportAction {
  const statefulSet = requestedImport(facts)?.statefulSet ?? "";
  const command = `${kubectl(facts)} scale statefulset ${statefulSet} --current-replicas=${facts.observed.import?.replicas} --replicas=${replicas}`;
  return { command, scale: { statefulSet, replicas } };
}

/** Labels cannot contain quotes, so the patch needs no escaping. */
export function selectAction(facts: Facts, service: string, selector: Selector): ImportAction {
  const patch = JSON.stringify([{ op: "add", path: "/spec/selector", value: selector }]);
  const command = `${kubectl(facts)} patch service ${service} --type=json -p '${patch}'`;
  return { command, select: { service, selector } };
}

/**
 * Waits for the user to run the command. The user's objects are not watched, so they are polled
 * every second.
 */
export const awaitAction = (action: ImportAction, what: string): Plan => ({
  ...waitPlan("AwaitingImportAction", `${what}: ${action.command}`, 1_000),
  action,
});
