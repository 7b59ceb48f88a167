/** Watches when members cut their logs. */
import type { Member } from "../../../src/server/index.ts";
import type { World2 } from "./cluster.ts";

/** Calls back as each cut begins, until the member installs a snapshot. Only a cut takes the fence. */
export function watchCuts(member: Member, onCut: () => void): void {
  const { backend } = member.state;
  const fence = backend.fence.bind(backend);
  backend.fence = () => {
    onCut();
    return fence();
  };
}

/** Counts the cuts that only the rota explains. */
export function countSlots(w: World2): void {
  const { snapshotCount, voters } = w.swarm;
  w.onBoot.push((host, member) => {
    let lastIndex = Number.NEGATIVE_INFINITY;
    watchCuts(member, () => {
      const isSoon = member.appliedIndex - lastIndex < snapshotCount / 2;
      lastIndex = member.appliedIndex;
      if (!isSoon || host.log?.wal.segmentCount !== 1 || member.options.diskBudget) return;
      const hasChanged = member.state.backend.meta.confState?.voters.length !== voters;
      w.happened(hasChanged ? "cut in a slot, after the voters have changed" : "cut in a slot");
    });
  });
}
