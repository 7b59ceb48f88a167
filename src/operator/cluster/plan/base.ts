/** Plans the Services and the disruption budget, and stops at name conflicts. */

import {
  advise,
  controllerOf,
  explain,
  explainStop,
  isControlledBy,
  type KubeObject,
  manualRemedy,
} from "../../types/index.ts";
import {
  buildBudget,
  buildPeerService,
  hasAllFields,
  isOrphanOf,
  seedJobName,
} from "../objects/index.ts";
import type { ObservedMember } from "../observe/types.ts";
import { applyPlan } from "./apply.ts";
import { type Facts, stepPlan, stopPlan } from "./facts/facts.ts";
import { mayHaveMissedClose } from "./pair/close.ts";
import { clientServices } from "./services.ts";
import { ownSecrets } from "./tls/certificates.ts";
import type { Plan } from "./types.ts";

/** An object that has one of the cluster's names. */
interface NamedObject {
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controlled: boolean;
  readonly controller?: string | undefined;
  readonly orphan?: boolean;
  readonly isKeptAuthority?: boolean;
}

/**
 * Stops at an object that has one of the cluster's names, but is not controlled by it. With
 * `existingVolumes: Adopt`, the orphans of an earlier EtcdCluster of this name are adopted instead.
 * A kept CA is no conflict (tls/DESIGN.md#a-kept-ca).
 */
export function conflicts(facts: Facts): Plan | undefined {
  const mayAdopt = facts.cluster.spec.bootstrap?.existingVolumes === "Adopt";
  const found = namedObjects(facts).filter(
    ({ controlled, isKeptAuthority, orphan }) =>
      !controlled && (!isKeptAuthority || (orphan && mayAdopt)),
  );
  const foreign = found.find((object) => object.orphan !== true);
  if (foreign !== undefined) return nameConflict(foreign.kind, foreign.name, foreign.controller);
  const [orphan] = found;
  if (orphan === undefined) return rescueAuthority(facts);
  const { kind, name } = orphan;
  if (!mayAdopt) {
    const { message } = explain(
      `${kind} ${name} was left by an earlier EtcdCluster of this name`,
      advise`To take it back, set spec.bootstrap.existingVolumes to Adopt`,
      advise`Or ${manualRemedy(`delete ${kind} ${name}`, kind === "Secret" ? "the keys in it" : undefined)}`,
    );
    return stopPlan("NameConflict", message, 5_000);
  }
  // Adopt nothing until the volumes have shown which cluster this is (its --initial-cluster-token).
  if (facts.life.kind === "New") return undefined;
  return adopt(orphan);
}

const adopt = ({ kind, name, uid }: NamedObject): Plan =>
  stepPlan({ kind: "adopt", target: kind, name, uid }, "Adopting", `adopting ${kind} ${name}`);

/** Adopts a CA that was saved with its owner, if Kubernetes has not yet deleted it for that. */
function rescueAuthority(facts: Facts): Plan | undefined {
  const secret = ownSecrets(facts).find((it) => it.isKeptAuthority && it.hasEarlierOwner);
  return secret && adopt({ ...secret, kind: "Secret" });
}

function namedObjects(facts: Facts): NamedObject[] {
  const { peerService, clientService, budget, tls } = facts.observed;
  // Another owner's Service with a member Service's name stops nothing. services.ts reports it.
  const orphanedServices = (facts.observed.memberServices ?? []).filter((service) =>
    isOrphanOf(service, facts.cluster),
  );
  const objects = [
    peerService,
    clientService,
    budget,
    ...orphanedServices,
    ...(tls?.certificates.values() ?? []),
  ]
    .filter((object) => object !== undefined)
    .map((object) => ({
      kind: object.kind,
      name: object.metadata.name,
      uid: object.metadata.uid ?? "",
      controlled: isControlledBy(object, facts.cluster.metadata.uid ?? ""),
      controller: controllerOf(object),
      orphan: isOrphanOf(object, facts.cluster),
    }));
  const secrets = ownSecrets(facts).map((secret) => ({ ...secret, kind: "Secret" }));
  return [...objects, ...secrets, ...facts.members.flatMap((it) => memberObjects(facts, it))];
}

function memberObjects(
  facts: Facts,
  { name, statefulSet: set, job, volume }: ObservedMember,
): NamedObject[] {
  // Adopt a StatefulSet only with its volume. Otherwise clean-up would delete it, and its pod may
  // serve the only copy of some data.
  const hasVolume =
    facts.life.kind === "New"
      ? facts.observed.foreignVolumes.some((it) => it.member === name)
      : volume !== undefined;
  return [
    ...(set
      ? [{ ...set, kind: "StatefulSet", name, orphan: hasVolume && set.orphan === true }]
      : []),
    ...(job ? [{ ...job, kind: "Job", name: seedJobName(name) }] : []),
  ];
}

/**
 * `controller` is the object's owner. For example, the clusters `a` and `a-peer` both need the
 * Secret `a-peer-ca`.
 */
function nameConflict(kind: string, name: string, controller?: string): Plan {
  const message =
    controller === undefined
      ? explainStop(
          `${kind} ${name} exists and this cluster does not control it`,
          "choose another name for this EtcdCluster",
          `delete or rename ${kind} ${name} if nothing uses it`,
        )
      : explainStop(
          `this cluster needs ${kind} ${name}, which belongs to ${controller} and has to stay`,
          "choose another name for this EtcdCluster",
        );
  return stopPlan("NameConflict", message, 5_000);
}

/**
 * The pods to add to minAvailable. While a restore validates its first new member (the seed), that
 * pod runs beside the serving members. The budget counts it as healthy, although it is not one of
 * their voters.
 */
function extraPods(facts: Facts): number {
  const { transition, clusterToken } = facts.status;
  if (transition?.kind !== "Restore" || transition.token === clusterToken) return 0;
  return transition.phase === "Validating" ? 1 : 0;
}

/** Applies the Services and the budget. The budget is raised before the cluster grows. */
export function baseObjects(facts: Facts): Plan | undefined {
  const { peerService, budget } = facts.observed;
  const voters =
    facts.observed.live === undefined ? (facts.status.replicas ?? 0) : facts.voterCount;
  // The cluster was closed to clients for a standby, and then recovered from one member, whose log
  // may lack the close. keepClosed() can check that only once the member answers. Until then the
  // Services keep their old selectors, so that no client writes to it.
  const isUnchecked = facts.observed.live === undefined && mayHaveMissedClose(facts);
  return (
    applyIfChanged(facts, buildPeerService(facts.cluster, peerService), peerService) ??
    (isUnchecked ? undefined : clientServices(facts)) ??
    applyIfChanged(
      facts,
      buildBudget(facts.cluster, Math.max(voters, facts.targetVoters), extraPods(facts)),
      budget,
    )
  );
}

function applyIfChanged(
  facts: Facts,
  object: KubeObject,
  live: KubeObject | undefined,
): Plan | undefined {
  if (live !== undefined && hasAllFields(live, object)) return undefined;
  if (live?.metadata.deletionTimestamp !== undefined) return undefined;
  return applyPlan(facts, object, live, "ApplyingObjects");
}
