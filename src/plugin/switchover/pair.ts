/** A switchover by spec.pair: its stages, and the changes that name the primary. */
import {
  annotationPair,
  consentFor,
  consentsTo,
  type EtcdCluster,
  isClosed,
  isStandby,
} from "../../operator/types/index.ts";
import { Refusal } from "../context.ts";
import { doing } from "../spec-changes.ts";
import { followedSchedule } from "./archives.ts";
import type { SideChange, SwitchWay } from "./changes.ts";
import {
  awaitsHandover,
  checkUnpaused,
  follows,
  isSettled,
  refusalOfStandby,
  refusalOfStranger,
  type SwitchStage,
  serves,
  supersededAt,
} from "./position.ts";
import type { SwitchSide, SwitchSides } from "./sides.ts";

export const byPair: SwitchWay = {
  stageOf,
  ARM: (sides) => namePrimary(sides, sides.to, "first"),
  HAND_OVER: (sides) =>
    namePrimary(sides, sides.from, `once ${sides.to.title} is AwaitingHandover`),
  TURN_AROUND: turnAround,
};

export const hasPair = ({ from, to }: SwitchSides): boolean =>
  [from, to].some(({ cluster }) => cluster.spec.pair !== undefined);

export const namesPrimary = (side: SwitchSide, primary: SwitchSide): boolean =>
  side.cluster.spec.pair?.primary === primary.path;

/** A side that still looks up its role has no status.standby yet. */
const hasNoMembers = (cluster: EtcdCluster): boolean =>
  !serves(cluster) && (isStandby(cluster) || cluster.status?.clusterID === undefined);

const standsBy = (cluster: EtcdCluster): boolean =>
  hasNoMembers(cluster) || cluster.status?.demotion !== undefined || consentsTo("follow", cluster);

/** Empty if the side needs no change. A side without spec.pair gets the whole field. */
function namePrimary(
  sides: SwitchSides,
  side: SwitchSide,
  when: string,
  consent?: string,
): SideChange[] {
  const { from, to } = sides;
  if (namesPrimary(side, to) && consent === undefined) return [];
  const pair = { primary: to.path, ...(consent && { consent }) };
  const done = `${side.title} names ${to.path} as the primary${consent ? ", and gives up the writes that only it has" : ""}`;
  if (side.cluster.spec.pair !== undefined) return [{ side, when, done, body: { spec: { pair } } }];
  const name = ((side === from && followedSchedule(sides)) || side.schedules[0])?.metadata.name;
  const whole = {
    sides: (from.cluster.spec.pair ?? to.cluster.spec.pair)?.sides ?? [from.path, to.path],
    ...pair,
    ...(side.needsScheduleRef && name && { scheduleRef: { name } }),
  };
  const body = { metadata: { annotations: { [annotationPair]: "true" } }, spec: { pair: whole } };
  return [{ side, when, done: `${done}, in the new field spec.pair`, body }];
}

/**
 * After a handover, the old source turns around by itself. After a promotion it needs a consent, and
 * the promoted side must name itself first, or it would hand back at once.
 */
function turnAround(sides: SwitchSides): SideChange[] {
  const { from, to } = sides;
  if (standsBy(to.cluster)) return [];
  const losesWrites = !standsBy(from.cluster) && supersededAt(sides) !== undefined;
  const consent = losesWrites ? consentFor("follow", from.cluster) : undefined;
  const purpose = losesWrites ? "to give up the writes that only it has" : "to be the standby";
  return [...namePrimary(sides, to, "first"), ...namePrimary(sides, from, purpose, consent)];
}

function stageOf(sides: SwitchSides): SwitchStage {
  const { from, to } = sides;
  checkUnpaused(sides);
  checkSides(sides);
  if (standsBy(to.cluster)) return stageOfHandover(sides);
  if (isClosed(to.cluster) && !isClosed(from.cluster)) {
    throw new Refusal(`wait until ${to.title} is a standby: it is closed (${doing(to.cluster)})`);
  }
  const isReplaced = isClosed(from.cluster) || supersededAt(sides) !== undefined;
  if (!isReplaced && !standsBy(from.cluster)) throw refusalOfStranger(sides);
  if (!serves(to.cluster)) return "handingOver";
  if (!isSettled(to)) return "settling";
  if (turnAround(sides).length > 0) return "TURN_AROUND";
  return follows(from.cluster) ? "done" : "turning";
}

function stageOfHandover(sides: SwitchSides): SwitchStage {
  const { from, to } = sides;
  if (standsBy(from.cluster)) throw refusalOfStandby(from);
  if (consentsTo("promote", to.cluster) || consentsTo("force", to.cluster)) {
    throw new Refusal(`remove pair.consent from ${to.title}: a promotion can lose writes`);
  }
  if (!namesPrimary(to, to)) return "ARM";
  if (namesPrimary(from, to)) return "handingOver";
  return awaitsHandover(to.cluster) ? "HAND_OVER" : "arming";
}

function checkSides({ from, to }: SwitchSides): void {
  for (const { cluster, title } of [from, to]) {
    const named = cluster.spec.pair?.sides;
    if (!named || `${named.toSorted()}` === `${[from.path, to.path].sort()}`) continue;
    throw new Refusal(
      `correct --to, or pair.sides of ${title}: its sides are ${named.join(" and ")}, not ${from.path} and ${to.path}`,
    );
  }
}

export const leavingPage = "docs/switchover.md#leave-a-pair";

/** `sides` are as they were before the command's changes. */
export function adviceForGit({ from, to }: SwitchSides): string {
  if (from.cluster.spec.pair && to.cluster.spec.pair) {
    return `Put spec.pair.primary: ${to.path} into Git for both sides. Applying the earlier value switches back.\n`;
  }
  return [
    `This switchover adds spec.pair and the annotation ${annotationPair} to both sides. Put them into Git.`,
    "Beside spec.pair, spec.handover and spec.bootstrap.restore.standby have no effect, and --keep-closed is refused.",
    `To keep those, or to get them back, see ${leavingPage}.\n`,
  ].join("\n");
}
