/** `kubectl quoin switchover --reopen`: gives the consent to void a handover and serve again. */
import { type EtcdCluster, resources } from "../../operator/types/index.ts";
import type { CommandLine } from "../commands/line.ts";
import { Refusal } from "../context.ts";
import { follow, type Story } from "../follow.ts";
import { doing, isSeen, problemOf } from "../spec-changes.ts";
import { describeChange, type SideChange, sendIfKept } from "./changes.ts";
import { serves } from "./position.ts";
import type { SwitchSide } from "./sides.ts";

/** It does not ask the standby, which may be out of reach. */
export async function reopen(side: SwitchSide, line: CommandLine): Promise<number> {
  const { cluster, context, title } = side;
  const present = cluster.status?.handover;
  const isUnderWay = present && !["Reopened", "Withdrawn", "Failed"].includes(present.phase);
  const handover = isUnderWay ? present : cluster.spec.handover;
  if (handover === undefined || cluster.status?.standby !== undefined) {
    throw new Refusal(`${title} is in no handover, so there is nothing to reopen`);
  }
  if (cluster.spec.paused) throw new Refusal(`remove spec.paused from ${title} first`);
  const { id, standby = cluster.spec.handover?.standby ?? side.path } = handover;
  const change: SideChange = {
    side,
    when: `to void handover ${id}`,
    done: `${title} is asked to void handover ${id} and to serve again`,
    body: { spec: { handover: { id, standby, reopen: true } } },
  };
  if (!line.flags.apply) {
    const risk =
      present?.phase === "HandedOver"
        ? `${standby} HAS TAKEN OVER. Stop it first, or both clusters take writes. Its writes never reach ${title}.`
        : `If ${standby} takes over first, both clusters take writes.`;
    context.stdout(
      `${describeChange(change)}\n${risk}\nThe revision of a closed cluster jumps, so clients list again.\nNothing was changed. To consent, add --apply.\n`,
    );
    return 0;
  }
  await sendIfKept(change);
  context.stdout(`${change.done}\n`);
  return follow(resources.etcdClusters, side.name, story(id, standby), line.timeoutMs, context);
}

function story(id: string, standby: string): Story<EtcdCluster> {
  const end: Story<EtcdCluster>["end"] = (cluster) => {
    const { phase = "Withdrawn", bumped } =
      cluster.status?.handover?.id === id ? cluster.status.handover : {};
    const hasEnded = ["Reopened", "Withdrawn", "Failed"].includes(phase);
    if (!(hasEnded && isSeen(cluster) && serves(cluster))) return undefined;
    const text = bumped
      ? `The revision has jumped, because ${standby} may have taken over. Make sure that it serves no client. If it is still a standby, remove its standby.takeOver`
      : `The revision goes on. Check that ${standby} has not taken over, and remove its standby.takeOver`;
    return { ok: true, text: `Reopened: ${text}` };
  };
  return { end, lines: (cluster) => (end(cluster) ? [] : [doing(cluster), ...problemOf(cluster)]) };
}
