// The ways in which a snapshot becomes a cluster of Quoin. Releases of etcd are folders of e2e/tools.

const programs = ["etcd34", "etcd35", "etcd36", "etcd", "quoin"] as const;
export type Release = (typeof programs)[number];

export const values = {
  writer: programs,
  restorer: [...programs, "mix"],
  names: ["old", "new"],
  members: [1, 3],
  /** The etcd that runs before the swap. 3.5.5 does not store promotions in its database. */
  interim: ["none", "etcd35-early", "etcd36", "etcd"],
} as const;

export type Case = { readonly [Name in keyof typeof values]: (typeof values)[Name][number] };

/** The tool of each member. */
export function restorersOf({ restorer, members, interim, names }: Case): Release[] {
  if (restorer !== "mix") return Array(members).fill(restorer);
  if (interim === "etcd35-early") return ["etcd34", "etcd35", "etcd"];
  if (interim === "etcd36") return ["etcd35", "etcd36", "etcd"];
  return interim === "none" && names === "old"
    ? ["quoin", "etcd34", "etcd"]
    : ["etcd35", "quoin", "etcd36"];
}

function isPossible({ writer, restorer, members, interim }: Case): boolean {
  if (restorer === "mix" && members === 1) return false;
  if (interim === "none") return true;
  // Only Quoin opens its own folders. Its cluster then has version 3.7, which older learners cannot join.
  if (restorer === "quoin") return interim === "etcd";
  // Later releases believe the former members that etcdctl 3.4 leaves in the database.
  if (restorer === "etcd34") return interim === "etcd35-early";
  // etcd 3.6 refuses the storage version 3.7.
  return interim !== "etcd36" || (writer !== "etcd" && writer !== "quoin");
}

const settingsOf = (it: object): string[] => Object.entries(it).map((entry) => entry.join(" "));
export const titleOf = (it: Case): string => settingsOf(it).join(", ");

const pairsOf = (it: Case): string[] =>
  settingsOf(it).flatMap((a, i, all) => all.slice(i + 1).map((b) => `${a}, ${b}`));

/** Each has once split a cluster, or kept it from forming. */
export const knownCases: readonly Case[] = [
  { writer: "quoin", restorer: "etcd35", names: "old", members: 1, interim: "etcd35-early" },
  { writer: "quoin", restorer: "mix", names: "old", members: 3, interim: "none" },
  { writer: "quoin", restorer: "etcd34", names: "old", members: 1, interim: "none" },
  { writer: "etcd35", restorer: "etcd34", names: "new", members: 1, interim: "none" },
];

/** Together with `knownCases`, they have every possible pair of values. */
export function otherCases(): Case[] {
  let all: object[] = [{}];
  for (const [name, list] of Object.entries(values)) {
    all = all.flatMap((it) => list.map((value) => ({ ...it, [name]: value })));
  }
  const possible = (all as Case[]).filter(isPossible);
  const missing = new Set(possible.flatMap(pairsOf));
  for (const pair of knownCases.flatMap(pairsOf)) missing.delete(pair);
  const gainOf = (it: Case): number => pairsOf(it).filter((pair) => missing.has(pair)).length;
  const cases: Case[] = [];
  while (missing.size > 0) {
    // Otherwise the first values would win every tie.
    possible.reverse();
    const best = possible.reduce((a, b) => (gainOf(b) > gainOf(a) ? b : a));
    for (const pair of pairsOf(best)) missing.delete(pair);
    cases.push(best);
  }
  return cases;
}
