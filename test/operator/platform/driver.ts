/** A storage driver, which expands a claim or says in its conditions why not. */

import { expansionOf } from "../../../src/operator/cluster/observe/growth.ts";
import type { VolumeState } from "../world.ts";

/** `offline` grows the file system at the next mount. `unmountable` only promises that. */
export const drivers = ["online", "slow", "offline", "unmountable", "failing", "absent"] as const;
export type Driver = (typeof drivers)[number];

const slowMs = 480_000;

const pending = {
  type: "FileSystemResizePending",
  message: "Waiting for user to (re-)start a pod to finish file system resize of volume on node.",
};
const conditions: Record<Driver, readonly { type: string; message?: string }[]> = {
  online: [],
  slow: [{ type: "Resizing" }],
  offline: [pending],
  unmountable: [pending],
  failing: [{ type: "Resizing" }, { type: "ControllerResizeError", message: "rate exceeded" }],
  absent: [],
};

export function expand(
  driver: Driver,
  volume: VolumeState,
  now: string,
  isMounting: boolean,
): void {
  const since = volume.expansion?.since ?? now;
  const isDone =
    driver === "online" ||
    (driver === "slow" && Date.parse(now) - Date.parse(since) >= slowMs) ||
    (driver === "offline" && isMounting);
  if (isDone || volume.capacity === undefined) volume.capacity = volume.size;
  const holding = volume.capacity === volume.size ? [] : conditions[driver];
  volume.expansion = expansionOf({
    conditions: holding.map((it) => ({
      ...it,
      status: "True",
      lastTransitionTime: new Date(since),
    })),
  });
}
