/**
 * Refusals that keep a switchover from ending on a side that cannot serve, or that lacks the
 * clients' writes.
 *
 * The side `from` is to hand its clients to `to`. A side is reopened if it serves again after it
 * had closed for a handover.
 *
 * Terms: docs/concepts.md#standbys
 */

import { standbySizeRefusal } from "../../operator/cluster/objects/index.ts";
import { hasReason, hasReopenedSince, render, runbookOf } from "../../operator/types/index.ts";
import { Refusal } from "../context.ts";
import type { SwitchSides } from "./sides.ts";
import { successorOf } from "./stages.ts";

/** Refuses a standby that is too small. It also compares the source's used quota, because an older operator or image reports no such problem. */
export function checkStandbyCapacity({ from, to }: SwitchSides): void {
  const { problems, volumeSize } = to.cluster.status ?? {};
  const cause =
    problems?.find((it) => hasReason(it, "StandbyLacksRoom"))?.message ??
    standbySizeRefusal(to.cluster, from.cluster.status?.quota?.usedBytes ?? 0, volumeSize);
  if (cause !== undefined) throw new Refusal(`${to.title} could not serve: ${render(cause)}`);
}

/**
 * Refuses the switchover if one side was reopened after the other had taken over. Only the reopened
 * side has the clients' writes since then. A switchover in either direction would first make that
 * side a standby, which loses those writes.
 */
export function checkNotReopened(sides: SwitchSides): void {
  for (const direction of [sides, { ...sides, from: sides.to, to: sides.from }]) {
    const { from, to } = direction;
    const successor = successorOf(direction);
    if (!successor || !hasReopenedSince(from.cluster, successor)) continue;
    if (from.cluster.status?.demotion !== undefined) continue;
    throw new Refusal(
      `keep ${from.title}, and create ${to.title} again as its standby: ${from.title} was reopened, and only it has the writes since. To give those up instead, see ${runbookOf("cluster", "SuccessorFound")}`,
    );
  }
}
