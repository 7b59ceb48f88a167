// The cases in which a loss may end otherwise than the status has said, each with its reason.

import type { AfterLoss } from "../../../../src/operator/types/index.ts";
import { isPinned } from "../files.ts";
import { newestOf } from "../model/storages.ts";
import type { Owner } from "../owner.ts";
import type { Checks, Outcome } from "./checks.ts";
import type { Obstacle } from "./obstacles.ts";

/** Unlike an `unforeseen` obstacle, an excuse allows only one wrong outcome after certain predictions. */
interface Excuse {
  /** Each is an outcome and a reason of status.afterLoss. */
  readonly told: RegExp;
  /** What may happen instead. */
  readonly outcomes: readonly (Outcome | "Waits")[];
  /** Is asked after the recovery. */
  readonly holds: () => boolean;
}

/** The archiver with the former keys runs this long after an edit. */
const replacementMs = 2000;

/** Call this before the loss. The result names the excuse for an outcome, if there is one. */
export function excusesOf(
  checks: Checks,
  owner: Owner,
  obstacles: readonly Obstacle[],
): (told: AfterLoss | undefined, outcome: Outcome | "Waits") => string | undefined {
  const { source = {} } = owner.files.cluster.bootstrap?.restore ?? {};
  const hasLeftover = isPinned(source) || obstacles.some((it) => it.name === "another source");
  const newest = newestOf(checks.named(owner));
  const isArchived = owner.namespace.schedules.some((it) => it.status?.stored?.history);
  const storages = Object.values(owner.files.schedules).map((it) =>
    owner.storageAt(it.destination),
  );
  const folder = source.location?.s3 && owner.storageAt(source.location);
  const isUnreported = folder !== undefined && !storages.includes(folder);
  const hasUnreportedData = isUnreported && checks.storages.restorable([folder]).length > 0;
  const hasOnlySafetyBackups =
    newest !== undefined && checks.named(owner).every((it) => it.isSafety);
  const excuses: Record<string, Excuse> = {
    // The status cannot always tell that nothing was written after a key, a target or a move.
    "a leftover source with the newest state": {
      told: / LeftoverSource$/,
      outcomes: ["Newest"],
      holds: () => hasLeftover,
    },
    // An archiver does not report whether its image records the site, so the status assumes that.
    "an archive without a site": {
      told: /^Waits DataOfOtherSite$/,
      outcomes: ["Newest"],
      holds: () => newest?.site === undefined,
    },
    // An archiver does not report its keys, so the status assumes that its log has the present ones.
    "an archive without a write since its keys changed": {
      told: /^Waits (KeyMissing|PublicKeysOnly)$/,
      outcomes: ["Newest"],
      holds: () => isArchived && (newest?.state.atMs ?? 0) < owner.keysChangedMs + replacementMs,
    },
    // Only a schedule's status knows what a folder has. The message says "unless".
    "data in a location without a schedule": {
      told: /^(Empty|Waits) (NoSchedule|OnlyVolumes|NothingStored|NewDestination)$/,
      outcomes: ["Newest", "Older", "Empty", "Foreign", "Waits"],
      holds: () => hasUnreportedData,
    },
    // A safety backup is no backup of the schedule, so the schedule's status lacks it.
    "only safety backups": {
      told: /^(Empty|Waits) (NothingStored|NewDestination)$/,
      outcomes: ["Newest", "Waits"],
      holds: () => hasOnlySafetyBackups,
    },
    // The status cannot tell whether the data of a location without a schedule can be restored. It says "at best".
    "a wait for a location without a schedule": {
      told: /^Older LeftoverSource$/,
      outcomes: ["Waits"],
      holds: () => isUnreported,
    },
    // A restore supersedes a second cluster until that stores again. An idle log does so minutes later.
    "a second cluster that seemed replaced": {
      told: /^Newest/,
      outcomes: ["Waits"],
      holds: secondClusterReturns(checks, owner, storages),
    },
  };
  return (told, outcome) =>
    Object.entries(excuses).find(
      ([, it]) =>
        it.told.test(`${told?.outcome} ${told?.reason}`) &&
        it.outcomes.includes(outcome) &&
        it.holds(),
    )?.[0];
}

/** Whether another owner's first segment since the serving life began came after that life's last report. */
function secondClusterReturns(
  checks: Checks,
  owner: Owner,
  storages: readonly string[],
): () => boolean {
  const life = owner.namespace.serving?.cluster.life;
  const reports = checks.named(owner).filter((it) => it.state.life === life && it.isReported);
  const returnsTo = (storage: string): boolean => {
    const report = reports.findLast((it) => it.storage === storage);
    const first = checks.storages.segmentWrites.find(
      (it) =>
        it.storage === storage &&
        checks.ownerOf(it.writer) !== owner &&
        it.storedMs > (life?.startMs ?? 0),
    );
    return first !== undefined && report !== undefined && first.storedMs > report.storedMs;
  };
  return () => storages.some(returnsTo);
}
