/** What the operator owes on any Kubernetes. Each rule judges by the model's own state, and returns how it is broken. */

import { quantityBytes, storageSize } from "../../../src/operator/cluster/objects/index.ts";
import { conditionOf } from "../../../src/operator/types/index.ts";
import { votersOf } from "../recovery/losses.ts";
import type { VolumeState } from "../world.ts";
import type { Platform } from "./platform.ts";

export const serving = (world: Platform): string[] =>
  votersOf(world).filter((it) => world.runs(it));

export function fewerServing(world: Platform, before: number): string | undefined {
  const now = serving(world).length;
  const owed = Math.min(before, world.cluster.spec.replicas);
  return now < owed ? `fewer serving: ${now} members in place of ${owed}` : undefined;
}

export function unevenSpread(world: Platform): string | undefined {
  const counts = [...new Set(world.machines.map((it) => it.zone))].map(
    (zone) => votersOf(world).filter((it) => world.volumeZones.get(it) === zone).length,
  );
  const isEven = Math.max(...counts) - Math.min(...counts) <= 1;
  return isEven ? undefined : `worse spread: the zones have ${counts} voters`;
}

const isReady = ({ cluster }: Platform): boolean =>
  conditionOf(cluster, "Ready")?.status === "True";

/** Status bridges an election or a restart. */
const electionMsMax = 15_000;

/** `silentMs` is how long the operator has seen no quorum. */
export function readyWithoutWrites(world: Platform, silentMs: number): string | undefined {
  const refuses = world.hasQuorum() ? world.refusesWrites : silentMs >= electionMsMax;
  const isAsked = world.cluster.spec.hibernation?.enabled === true;
  return refuses && !isAsked && isReady(world) ? "Ready without writes" : undefined;
}

/** For each kind of wait that goes on, the texts of which status must have one. */
export function waits(world: Platform): [kind: string, causes: string[]][] {
  const pods = [...world.pods.values()];
  const wantedBytes = quantityBytes(storageSize(world.cluster));
  const smallOf = (members: readonly string[]): VolumeState[] =>
    members
      .flatMap((it) => world.volumes.get(it) ?? [])
      .filter((it) => !it.deleting && quantityBytes(it.capacity ?? it.size) < wantedBytes);
  // Status names one volume that does not grow, which may be that of a joining member.
  const small = smallOf(votersOf(world)).length > 0 ? smallOf([...world.volumes.keys()]) : [];
  const ofServing = world.hasQuorum() && {
    kubelet: pods.flatMap((it) =>
      it.memory?.pending && !world.cluster.spec.resources
        ? [it.memory.pending, "ResourceQuota", "exceeded quota"]
        : [],
    ),
    driver: small.map((it) => it.expansion?.message ?? it.claim),
    alarm: world.reported.map(() => "NOSPACE"),
  };
  return Object.entries({
    scheduler: [...world.pods].flatMap(([member, { stuck }]) =>
      stuck?.includes("nodes are available") ? [stuck, world.goneHost(member) ?? stuck] : [],
    ),
    admission: [...world.refusals.values()],
    ...ofServing,
    any: isReady(world) ? [] : [""],
  }).filter(([, causes]) => causes.length > 0);
}

export function silentWait(world: Platform): string | undefined {
  const { conditions = [], problems = [] } = world.cluster.status ?? {};
  const advice = [...conditions, ...problems]
    .filter(
      ({ reason, message }) =>
        reason !== "AsExpected" && /\bspec\.\w|kubectl |etcdctl /.test(message),
    )
    .map((it) => it.message);
  const silent = waits(world).find(
    ([, causes]) => !causes.some((cause) => advice.some((it) => it.includes(cause))),
  );
  return (
    silent &&
    `silent wait (${silent[0]}): no message has a field or a command, and "${silent[1][0]}"`
  );
}
