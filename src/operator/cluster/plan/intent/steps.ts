/**
 * Parses spec.handover and spec.bootstrap. Pure.
 *
 * The result is the `Intent` of a cluster without spec.pair, whose user asks for each step of a
 * switchover by its own field. `promote` starts a standby without a handover, and `replaces` turns
 * a cluster that has served into a standby.
 *
 * Terms: src/operator/DESIGN.md#terms
 */

import {
  editRemedy,
  hasLapsedPromotion,
  isClosed,
  isHandedOver,
  usedTakeOver,
} from "../../../types/index.ts";
import type { Observed } from "../../observe/types.ts";
import type { StepsIntent } from "./types.ts";

const standby = "spec.bootstrap.restore.standby";

export function stepsIntent({ cluster, bootstrapSource }: Observed): StepsIntent {
  const { bootstrap, handover } = cluster.spec;
  const { clusterID, usedHandovers = [], handover: last } = cluster.status ?? {};
  const { promote, takeOver, replaces } = bootstrap?.restore?.standby ?? {};
  const hasUsedTakeOver = takeOver !== undefined && usedHandovers.includes(usedTakeOver(takeOver));
  // `replaces` has to quote the cluster's ID. The next members get another ID, so the field acts
  // only once.
  const isReplaced = replaces !== undefined && replaces === clusterID;
  const demotion = isHandedOver(cluster) ? "AfterHandover" : "GivingUp";
  const reopening = {
    "spec.handover.id": last?.id ?? "",
    "spec.handover.standby": last?.standby ?? "none/none",
    "spec.handover.reopen": true,
  };
  const toForceOpen = editRemedy(reopening, "any writes that the standby has taken");
  return {
    kind: "Steps",
    restore: bootstrap?.restore,
    source: bootstrapSource,
    import: bootstrap?.import,
    promote: hasLapsedPromotion(cluster) ? undefined : promote,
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
      toForce: editRemedy(
        { [`${standby}.promote`]: "Force" },
        "the source's later writes, archived or not",
      ),
      toFollow: editRemedy(
        { [`${standby}.replaces`]: clusterID ?? "" },
        "any writes that only this cluster has",
      ),
      toReopen: isClosed(cluster) ? toForceOpen : editRemedy({ "spec.handover": null }),
      toForceOpen,
      toStayStandby: editRemedy({ [`${standby}.promote`]: null }),
      demoteField: "standby.replaces",
    },
  };
}
