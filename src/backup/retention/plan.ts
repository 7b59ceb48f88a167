/**
 * Decides which backups a run of retention deletes, and checks that against the graph. Does no I/O.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { BackupWithManifest } from "../catalog/catalog.ts";
import { choose } from "../choice/choose.ts";
import { BackupError } from "../errors.ts";
import type { Graph } from "../graph/index.ts";
import type { RetentionRules } from "../options.ts";
import type { Manifest } from "../types.ts";
import { nowWithoutJumpMs } from "./age.ts";
import { intactOf, type PruneScope } from "./classify.ts";
import { retain } from "./retention.ts";

/**
 * The backups that the rules do not keep. Damaged backups and extra bases never displace another
 * backup. A damaged one stays as long as it would have without the damage, so that the user can
 * repair it. With a window, the rules keep only the newest extra bases, and the archive keeps those
 * that it needs.
 */
export function droppedOf(
  backups: readonly BackupWithManifest[],
  { windowMs }: PruneScope,
  rules: RetentionRules,
  presentMs: number,
): Manifest[] {
  const manifests = backups.map(({ manifest }) => manifest);
  const storedMs = manifests.map(({ startTime }) => Date.parse(startTime));
  const { maxAgeMs = 0 } = rules;
  const nowMs = nowWithoutJumpMs(storedMs, presentMs, maxAgeMs, Math.max(maxAgeMs / 4, 60_000));
  const isExtra = ({ archive }: Manifest): boolean => archive?.extra === true;
  const droppedAmong = (some: readonly Manifest[]): Manifest[] => {
    const ordinary = some.filter((it) => !isExtra(it));
    const all = retain(some, windowMs === undefined ? rules : { keepLast: 1 }, nowMs);
    return [...retain(ordinary, rules, nowMs).dropped, ...all.dropped.filter(isExtra)];
  };
  const intact = new Set(intactOf(backups));
  const damaged = droppedAmong(manifests).filter((it) => !intact.has(it));
  return [...damaged, ...droppedAmong([...intact])];
}

/**
 * A message if the run would delete the backup that a plain restore takes. That can happen because
 * the rules order backups by sequence alone, while a restore also compares IDs and revisions.
 */
export function lossOfNewest(graph: Graph, toDelete: readonly Manifest[]): string | undefined {
  try {
    const { backup } = choose(graph, {}, { acceptsCopy: true });
    if (backup === undefined || !toDelete.includes(backup)) return undefined;
    return `The rules would delete ${backup.key}, which a restore takes. Nothing was deleted; the next backup ends this.`;
  } catch (error) {
    // A refusal has several candidates, and the rules keep the newest backup of each.
    if (error instanceof BackupError) return undefined;
    throw error;
  }
}
