/**
 * What a standby needs to serve, checked before its source closes
 * (src/backup/archive/DESIGN.md#handovers).
 */

import { planCluster } from "../../storage/snapshot/index.ts";
import { BackupError } from "../errors.ts";
import type { StandbyOptions } from "../options.ts";
import { asBackupError, assertSpace } from "../restore/fetch.ts";
import {
  finishedMember,
  identityOf,
  lockOutProblem,
  type RestoreMachine,
} from "../restore/member.ts";
import { fillsQuota } from "../sizes.ts";
import type { LoadedState } from "./replica.ts";

/** For the new member's log and the engine's last flush. The engine's files are linked, and not copied. */
const finishBytes = 32 * 2 ** 20;

/** A standby that needs longer for a round would make the writes pause for that long. */
const roundMsMax = 5000;

/** Why a standby with such a round answers no handover. Undefined if it is quick enough. */
export function slownessOf(roundMs: number): string | undefined {
  if (roundMs < roundMsMax) return undefined;
  return (
    `This standby does not answer the handover, because its last round of reading and replaying the log took over ${roundMsMax / 1000} s. ` +
    "The source's writes would pause for that long. If that lasts, check the storage's speed and the standby's CPU."
  );
}

export class TakeoverChecks {
  readonly #options: StandbyOptions;
  readonly #machine: RestoreMachine;
  readonly #memberCount: number;

  /** Throws InvalidConfig for flags with which no promotion could succeed. */
  constructor(options: StandbyOptions, machine: RestoreMachine, signal: AbortSignal) {
    this.#options = options;
    this.#machine = machine;
    try {
      const { members } = planCluster({ ...options, initialClusterToken: options.token });
      this.#memberCount = members.length;
    } catch (error) {
      throw asBackupError(error, signal);
    }
  }

  /**
   * Whether the data leaves room in the new member's quota. It is checked only before the standby
   * answers the handover. Once the source has closed, a full cluster is better than none.
   */
  hasQuotaFor({ replay }: LoadedState): boolean {
    return !fillsQuota(replay.usedBytes, this.#options.quotaBytes ?? Infinity);
  }

  /** Rejects with BackupError if a takeover would not give a cluster that serves. */
  async assertCanServe({ replay }: LoadedState): Promise<void> {
    const options = this.#options;
    if (this.#memberCount > 1) {
      throw new BackupError(
        "InvalidConfig",
        `This standby cannot take over, because --initial-cluster has ${this.#memberCount} members, and a handover gives the data to only one. ` +
          `Start it again with only ${options.name}, and add the others afterwards.`,
      );
    }
    const noLogin = lockOutProblem(options, replay.state.auth.store.enabled);
    if (noLogin !== undefined) throw new BackupError("InvalidConfig", noLogin);
    // A file may have been put into the data directory since the start, such as the promotion file.
    await finishedMember(options, identityOf(options), this.#machine);
    await assertSpace(options.dataDir, finishBytes, "A takeover");
  }
}
