/** Parses spec.handover and spec.bootstrap. Pure. */

import { isHandedOver, usedTakeOver } from "../../../types/index.ts";
import type { Observed } from "../../observe/types.ts";
import type { StepsIntent } from "./types.ts";

export function stepsIntent({ cluster, bootstrapSource }: Observed): StepsIntent {
  const { bootstrap, handover } = cluster.spec;
  const { clusterID, usedHandovers = [], handover: last } = cluster.status ?? {};
  const { promote, takeOver, replaces } = bootstrap?.restore?.standby ?? {};
  const hasUsedTakeOver = takeOver !== undefined && usedHandovers.includes(usedTakeOver(takeOver));
  const isReplaced = replaces !== undefined && replaces === clusterID;
  const demotion = isHandedOver(cluster) ? "AfterHandover" : "GivingUp";
  return {
    kind: "Steps",
    restore: bootstrap?.restore,
    source: bootstrapSource,
    import: bootstrap?.import,
    promote,
    takeOver: hasUsedTakeOver ? undefined : takeOver,
    hasUsedTakeOver,
    handover: handover && {
      id: handover.id,
      standby: handover.standby,
      schedule: handover.scheduleRef?.name,
      reopen: handover.reopen ? "Forced" : undefined,
    },
    demote: isReplaced ? demotion : undefined,
    advice: {
      toForce: "set standby.promote to Force",
      toFollow: `set standby.replaces to "${clusterID}"`,
      toReopen: `set spec.handover to {id: ${last?.id}, standby: ${last?.standby ?? "none/none"}, reopen: true}`,
      promoteField: "standby.promote",
      demoteField: "standby.replaces",
    },
  };
}
