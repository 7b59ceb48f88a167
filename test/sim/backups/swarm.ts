// Draws a seed's settings, and the few kinds of fault that it has.

import { SimRandom } from "../random.ts";

export const faultKinds = [
  ...["kills", "restarts", "cut-off", "lost-holds", "clean-stops", "two-archivers", "keys"],
  ...["outages", "slow", "lost-answers", "full", "damage", "loss", "clocks"],
  ...["restores", "recoveries", "rollbacks", "wipes", "twins", "strangers", "promotions"],
] as const;
export type FaultKind = (typeof faultKinds)[number];

/** A seed can name these beside its faults. */
export const families = [
  "switchovers",
  "pairs",
  "defaults",
  "plain",
  "upgrades",
  "weeks",
  "sites",
] as const;

const ofArchives: readonly FaultKind[] = ["lost-holds", "two-archivers", "keys", "promotions"];

/** The longest pause between two rounds of upkeep on a cluster that is written to. */
export const roundMs = 160_000;

export const dayMs = 86_400_000;

export interface Swarm {
  readonly faults: ReadonlySet<FaultKind>;
  /** Handovers take the place of the other transitions. */
  readonly hasSwitchovers: boolean;
  /** The handovers are those of a pair, whose sides also get lost. */
  readonly isPair: boolean;
  readonly members: 1 | 3;
  /** All programs and members share one clock. */
  readonly isOneMachine: boolean;
  readonly isEncrypted: boolean;
  readonly hasStandby: boolean;
  /** Backups are drilled, and the log between them is proven. */
  readonly hasProofs: boolean;
  readonly intervalMs: number;
  readonly windowMs: number;
  /** The pause between scheduled backups. 0 means that there are none. */
  readonly saveEveryMs: number;
  readonly keepLast: number;
  readonly keepWeekly: number;
  readonly maxAgeMs: number;
  /** The mean pause between two writes. */
  readonly writeEveryMs: number;
  /** How many keys a page of a listing has. */
  readonly pageKeys: number;
  /** How long the faults last, on each of their days. */
  readonly faultsMs: number;
  /** How many days have faults, each with a night after it. 0 means that the story lasts only minutes. */
  readonly faultDays: number;
  /** The share of mornings on which the cluster is restored in place. */
  readonly refreshPercent: number;
  /** Programs get no lineage, no ancestors and no schedule. */
  readonly hasDefaults: boolean;
  /** The programs run in Kubernetes clusters, in which one name always has one address. */
  readonly hasSites: boolean;
  /** Otherwise there are only scheduled backups. */
  readonly isArchived: boolean;
  /** Until then, the members are of a release without IDs. */
  readonly upgradeMs: number;
}

/** A search gives some of its seeds the families that change the set-up. */
export function freshSeed(prefix: string, number: number): string {
  const random = new SimRandom(`backups/${number}/families`);
  const percents = { "defaults/": 40, "plain/": 25, "upgrades/": 20, "weeks/": 25, "sites/": 35 };
  const drawn = Object.entries(percents).flatMap(([family, percent]) =>
    random.chance(percent) && !prefix.includes(family) ? family : [],
  );
  return `${prefix}${drawn.join("")}${number}`;
}

/**
 * A seed such as `clocks/twins/7` has those faults for sure. Leaving one out changes no other draw.
 * `7.1` is another story with the settings and faults of `7`.
 */
export function drawSwarm(seed: string, without: readonly string[]): Swarm {
  const random = new SimRandom(`backups/${seed.split(".")[0]}/swarm`);
  const percent = random.pick([10, 20, 35]);
  const drawn = faultKinds.filter((it) => random.chance(percent) || seed.split("/").includes(it));
  const members = random.pick([1, 3] as const);
  const isPair = seed.split("/").includes("pairs");
  const hasSwitchovers = isPair || seed.split("/").includes("switchovers");
  // A standby that cannot read the log does not answer, so the handover would wait for a person.
  const left = hasSwitchovers ? [...without, "damage", "loss", "keys"] : [...without];
  const isOf = (family: (typeof families)[number]): boolean =>
    seed.split("/").includes(family) && !without.includes(family);
  const needsArchive = hasSwitchovers || ofArchives.some((it) => seed.split("/").includes(it));
  const isArchived = !isOf("plain") || needsArchive;
  if (!isArchived) left.push(...ofArchives);
  const swarm: Swarm = {
    faults: new Set(drawn.filter((it) => !left.includes(it))),
    hasSwitchovers,
    isPair,
    members,
    isOneMachine: random.chance(30) && members === 1,
    isEncrypted: random.chance(30) || drawn.includes("keys"),
    hasStandby:
      (random.chance(35) || drawn.includes("promotions")) && !hasSwitchovers && isArchived,
    hasProofs: random.chance(20),
    intervalMs: random.pick([2000, 5000]),
    windowMs: random.pick([120_000, 240_000, 86_400_000]),
    saveEveryMs: random.pick([isArchived ? 0 : 8000, 20_000, 60_000]),
    keepLast: random.between(1, 3),
    keepWeekly: 0,
    maxAgeMs: random.pick([60_000, 180_000]),
    writeEveryMs: random.pick([400, 1500, 6000]),
    pageKeys: random.pick([10, 1000]),
    faultsMs: random.pick([120_000, 200_000, 400_000]),
    faultDays: 0,
    refreshPercent: 0,
    isArchived,
    hasDefaults: isOf("defaults") && !isPair,
    hasSites: isOf("sites"),
    upgradeMs: isOf("upgrades") && !isPair ? random.pick([45_000, 100_000, 86_400_000]) : 0,
  };
  return isOf("weeks") && !hasSwitchovers ? overWeeks(swarm, random) : swarm;
}

/** The rules count in days, and each day has a few seconds in which the programs run. */
function overWeeks(swarm: Swarm, random: SimRandom): Swarm {
  const faultDays = random.pick(swarm.isArchived ? [6, 12] : [12, 24, 48]);
  return {
    ...swarm,
    faultsMs: 8000,
    faultDays,
    refreshPercent: random.pick([0, 20, 100]),
    windowMs: random.pick([0.5, 2, 4]) * dayMs,
    saveEveryMs: swarm.saveEveryMs > 0 ? 60_000 : 0,
    // The largest keeps more lines than a record can name.
    keepLast: random.pick([1, 2, 3, faultDays > 40 ? 40 : 18]),
    keepWeekly: random.pick([0, 0, 3]),
    maxAgeMs: random.pick([60_000, 60_000, 3 * dayMs]),
    upgradeMs: swarm.upgradeMs > 0 ? random.pick([2, 5, 1000]) * dayMs : 0,
  };
}
