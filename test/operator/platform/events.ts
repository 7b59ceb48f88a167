/** What users, clients and other workloads do to a cluster. */

import {
  memoryLimitMiB,
  quantityBytes,
  storageSize,
} from "../../../src/operator/cluster/objects/index.ts";
import { harm, votersOf } from "../recovery/losses.ts";
import { largeNodeMiB, type Platform } from "./platform.ts";
import { serving } from "./rules.ts";

export type Pick = <T>(choices: readonly T[]) => T;
export type Events = Readonly<Record<string, (world: Platform, pick: Pick) => void>>;

const slacksMiB = [0, 200, 432, 900, 2000];

/**
 * A rolling change may be held up with a larger limit than any pod has. A LimitRange below that
 * would refuse every new member, which only the user can mend.
 */
const limitMiB = (world: Platform): number =>
  Math.max(memoryLimitMiB(world.cluster) ?? 0, ...world.podMemories.map((it) => it.limits));

export function makeRoom(world: Platform): void {
  world.policy = {};
  for (const node of world.machines) node.memoryMiB = largeNodeMiB;
  if (world.cluster.spec.resources) world.edit({ resources: null as never });
}

/** These leave room for every pod as it is, so they excuse no member's absence. */
export const squeezes: Events = {
  "room is made": makeRoom,
  "nothing changes": () => {},
  "the nodes fill up": (world, pick) => {
    for (const node of world.machines) node.memoryMiB = world.grantedMiB(node) + pick(slacksMiB);
  },
  "a quota for requests": (world, pick) => {
    world.policy = { quota: { requests: world.used.requests + pick(slacksMiB) } };
    world.mayReadPolicy = pick([true, false]);
  },
  "a quota for limits": (world, pick) => {
    world.policy = { quota: { limits: world.used.limits + pick(slacksMiB) } };
    world.mayReadPolicy = true;
  },
  "a LimitRange": (world, pick) => {
    const limitMax = limitMiB(world) + pick(slacksMiB);
    world.policy = pick([{ limitMax }, { ratioMax: Math.ceil(limitMiB(world) / 256) }]);
    world.mayReadPolicy = true;
  },
};

/** It keeps to the disruption budget, except in a cluster of one. */
function evict(world: Platform, pick: Pick): void {
  const voters = votersOf(world);
  const member = pick(voters);
  if (voters.length === 1 || serving(world).length - 1 > voters.length / 2)
    harm(world, member, "evicted");
}

/** A second loss could end the quorum, which only a user may bring back. */
function lose(world: Platform, pick: Pick): void {
  const sound = serving(world).filter((it) => world.volumes.get(it)?.deleting === false);
  if (sound.length < Math.max(3, world.peers.length) || world.cluster.spec.replicas < sound.length)
    return;
  harm(world, pick(sound), pick(["volume-gone", "volume-deleted"]));
}

export const hasLoss = (world: Platform): boolean =>
  world.cluster.status?.replacing?.cause.startsWith("Volume") ||
  votersOf(world).some((it) => world.volumes.get(it)?.deleting !== false);

/** A member that is lost while the cluster shrinks gets no successor, so the loss would choose the zone. */
function scale(world: Platform, pick: Pick): void {
  const replicas = pick([1, 3, 3, 3, 5, 5]);
  if (!(hasLoss(world) && replicas === 3 && world.cluster.spec.replicas > 3))
    world.edit({ replicas });
}

export const changes: Events = {
  "a few writes": (world, pick) => world.write(pick([20, 60, 110])),
  "many writes": (world, pick) => world.write(pick([150, 400, 900])),
  "the alarm is cleared": (world) => {
    if (world.dbSizeBytes < world.quotaBytes) world.reported = [];
  },
  "an eviction": evict,
  "a lost volume": lose,
  "other replicas": scale,
  "a restart": (world) => world.edit({ restart: { requestedAt: world.next("r") } }),
  "a new version": (world) => world.edit({ version: world.next("1.0.") }),
  "a larger size": (world) => {
    const size = `${Math.min(20, Math.ceil(quantityBytes(storageSize(world.cluster)) / 2 ** 29))}Gi`;
    world.edit({ storage: { ...world.cluster.spec.storage, size } });
  },
  "another class": (world) =>
    world.edit({
      storage: { ...world.cluster.spec.storage, storageClassName: world.next("class") },
    }),
};

/** These may keep a member out whatever the operator does, until room is made. */
export const blockades: Events = {
  "an eviction from full nodes": (world, pick) => {
    for (const node of world.machines) node.memoryMiB = pick([0, 300]);
    evict(world, pick);
  },
  "an eviction under an exceeded quota": (world, pick) => {
    world.policy = { quota: { requests: world.used.requests - 200 } };
    evict(world, pick);
  },
  "resources that fit no node": (world) =>
    world.edit({ resources: { requests: { memory: "1Ti" } } }),
};
