// The troubles of the network.

import { setTimeout as delay } from "node:timers/promises";
import { type Condition, clients, type Rule } from "../../../rigs/network/network.ts";
import type { Host } from "../host.ts";
import { hasPeers, names, type Scene, type Trouble, victim } from "./scene.ts";

/** Affects the traffic between a group and the other members. Clients still reach both sides. */
export function between(group: readonly Host[], condition: Condition): Rule {
  const isIn = (name: string): boolean => group.some((host) => host.name === name);
  return (from, to) =>
    from !== clients && to !== clients && isIn(from) !== isIn(to) ? condition : undefined;
}

async function imposeFor(scene: Scene, what: string, rule: Rule): Promise<void> {
  const ms = scene.dice.between(1000, 4000);
  scene.say(`${what} for ${ms} ms`);
  using _rule = scene.cluster.site.network.impose(rule);
  await delay(ms);
}

function partition(scene: Scene, kind: "cut" | "stall"): Promise<void> {
  const { hosts } = scene.cluster;
  const group = [...new Set([victim(scene), ...(hosts.length > 3 ? [victim(scene)] : [])])];
  return imposeFor(scene, names(group), between(group, { kind }));
}

function stallOneWay(scene: Scene): Promise<void> {
  const host = victim(scene);
  const isOutgoing = scene.dice.chance(50);
  const what = `bytes ${isOutgoing ? "from" : "to"} ${host.label}`;
  return imposeFor(scene, what, (from, to) =>
    (isOutgoing ? from : to) === host.name ? { kind: "stall" } : undefined,
  );
}

function cutOneLink(scene: Scene): Promise<void> {
  const { cluster, dice, leader } = scene;
  const other = dice.pick(cluster.hosts.filter((host) => host !== leader));
  return imposeFor(scene, names([leader, other]), (from, to) =>
    from === leader.name && to === other.name ? { kind: "cut" } : undefined,
  );
}

/** Delays a member's bytes and closes its connections, so that requests arrive but responses do not. */
async function breakConnections(scene: Scene): Promise<void> {
  const { network } = scene.cluster.site;
  const { name, label } = victim(scene);
  scene.say(label);
  using _slow = network.impose((_, to) => (to === name ? { kind: "delay", ms: 40 } : undefined));
  for (let i = 0; i < 25; i++) {
    network.impose((from) => (from === name ? { kind: "cut" } : undefined))[Symbol.dispose]();
    await delay(scene.dice.between(20, 200));
  }
}

export const networkDelay: Trouble = {
  name: "network: delay",
  run: (scene) => {
    const host = victim(scene);
    const ms = scene.dice.pick([10, 50, 200, 600]);
    return imposeFor(scene, `${host.label} by ${ms} ms`, (from, to) =>
      from === host.name || to === host.name ? { kind: "delay", ms } : undefined,
    );
  },
};

export const networkTroubles: readonly Trouble[] = [
  networkDelay,
  { name: "network: partition, closed", isPossible: hasPeers, run: (it) => partition(it, "cut") },
  { name: "network: partition, silent", isPossible: hasPeers, run: (it) => partition(it, "stall") },
  { name: "network: one link cut", isPossible: hasPeers, run: cutOneLink },
  { name: "network: one direction not read", run: stallOneWay },
  { name: "network: connections break", run: breakConnections },
];
