/**
 * Formats what `kubectl quoin status` and `plan` say about a handover and its aftermath.
 *
 * In a handover, a cluster closes to clients so that its standby takes over without a loss. To void
 * the handover is to cancel it in the storage. See docs/concepts.md#standbys.
 */
import {
  conditionOf,
  type EtcdCluster,
  epochOf,
  hasReason,
  isClosed,
  isPrimary,
  lastReopening,
  lifeOf,
  otherSideOf,
  runbookOf,
  sideOf,
} from "../../operator/types/index.ts";
import { pluginFor, type Reach } from "../commands/printed.ts";
import { age, row } from "./table.ts";

const command = ({ metadata }: EtcdCluster, reach: Reach): string =>
  `${pluginFor(reach)} switchover ${metadata.name}`;

/**
 * Whether a standby was promoted in this cluster's place without a handover. That successor lacks
 * this cluster's later writes.
 */
export const isSuperseded = (cluster: EtcdCluster): boolean =>
  conditionOf(cluster, "Superseded")?.status === "True";

/** The steps of a switchover that are still to come, whoever takes them. */
export function handoverWork(cluster: EtcdCluster, reach: Reach): string[] {
  const { phase, standby = "its standby" } = cluster.status?.handover ?? {};
  const follow = (successor: string): string =>
    `become a standby of ${successor}, if you run ${command(cluster, reach)} --to=${successor.includes("/") ? successor : "NAMESPACE/NAME"}`;
  if (cluster.status?.demotion !== undefined) return ["stop the members, and become a standby"];
  // After a reopening, this side may have the clients' writes. So the operator's own advice is shown, and not "become a standby".
  if (lastReopening(cluster) !== undefined && isSuperseded(cluster))
    return [conditionOf(cluster, "Superseded")?.message ?? ""];
  if (cluster.status?.standby !== undefined) return [];
  const agrees = cluster.spec.pair ? " names itself as the primary and" : "";
  if (phase === "Preparing") return [`close once ${standby}${agrees} is ready to take over`];
  // A side that has closed because the other side claimed a later epoch names no standby, and waits for none.
  if (phase === "Closed" && cluster.status?.handover?.standby !== undefined)
    return [`stay closed until ${standby} takes over`];
  if (phase === "Reopening") return ["void the handover, and serve again"];
  const other = otherSideOf(cluster);
  if (phase === "HandedOver") {
    const demotesItself = other !== undefined && !cluster.spec.pair?.keepClosed;
    return [
      demotesItself ? `become a standby of ${other}, once that has stored a base` : follow(standby),
    ];
  }
  if (!isSuperseded(cluster)) return [];
  if (cluster.status?.problems?.some((it) => hasReason(it, "TurnLost")))
    return ["wait for your choice, as problem TurnLost says"];
  return [follow(other ?? "its successor")];
}

export function describePair(cluster: EtcdCluster): string {
  const { pair } = cluster.spec;
  if (pair === undefined) return "";
  const epoch = epochText(cluster);
  const primary = `this side's spec names ${pair.primary} as the primary`;
  return row("Pair", `with ${otherSideOf(cluster)}; ${primary}${epoch ? `; ${epoch}` : ""}`);
}

/** A standby has no epoch, and needs none. */
function epochText(cluster: EtcdCluster): string | undefined {
  const epoch = epochOf(cluster);
  switch (epoch.kind) {
    case "Claimed":
      return `it last claimed epoch ${epoch.number}`;
    case "Forced":
      return `no epoch yet: it serves by a consent given at ${epoch.forcedAt}`;
    case "Unread":
      return "a reopening has claimed an epoch, whose number is not known yet";
    case "None":
      return lifeOf(cluster).kind === "Formed" ? "no epoch" : undefined;
  }
}

export function describeHandover(cluster: EtcdCluster, nowMs: number, reach: Reach): string {
  const next = row("Next", handoverWork(cluster, reach)[0]);
  const handover = cluster.status?.handover;
  if (isSuperseded(cluster)) {
    const page = row("What to do", runbookOf("cluster", "SuccessorFound"));
    return `SUPERSEDED: a standby was promoted, and lacks this cluster's later writes\n${next}${page}`;
  }
  if (handover === undefined) return "";
  const { id, standby, phase, since, revision, stored, bumped, message } = handover;
  const storage = stored || phase === "HandedOver" ? "has" : "does not yet have";
  const wayBack = cluster.spec.pair
    ? `set spec.pair.primary to ${sideOf(cluster)} on both sides`
    : `${command(cluster, reach)} --reopen`;
  return [
    `HANDOVER ${id}${standby ? ` to ${standby}` : ""}: ${phase}, for ${age(since, nowMs)}\n`,
    row(
      "Closed",
      isClosed(cluster) && `no client is served; the storage ${storage} the last write`,
    ),
    row("Revision", revision !== undefined && `${revision}${bumped ? ", after a jump" : ""}`),
    row("Message", message),
    next,
    row("To go back", isClosed(cluster) && !isPrimary(cluster) && wayBack),
  ].join("");
}

/** The writes that only this cluster had when it became its successor's standby. */
export function describeAbandoned({ status }: EtcdCluster): string {
  if (status?.abandoned === undefined) return "";
  const { fromRevision, toRevision, history, backup, message } = status.abandoned;
  const end = toRevision === undefined ? "and later" : `to ${toRevision}`;
  return [
    `ABANDONED WRITES: revisions ${fromRevision} ${end}\n`,
    row("Backup", backup),
    row("History", history),
    row("Message", message),
  ].join("");
}
