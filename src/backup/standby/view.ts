/** What a standby knows of the archive, kept up to date with few requests. */

import { utcText } from "../../lib/moment.ts";
import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveStore,
  pollSegments,
  type ResolvedTarget,
  readArchive,
  resolveTarget,
  type Segment,
  windowsOf,
} from "../archive/index.ts";
import type { ReachedPoint } from "../archive-types.ts";
import { familyOf } from "../catalog/family.ts";
import { BackupError, isOf } from "../errors.ts";
import { archivePrefix, hasArtifactName, parseRecordKey } from "../keys.ts";
import { dueMsOf, manifestsIn } from "../look-up/target.ts";
import type { BackupChoice } from "../options.ts";
import type { Manifest } from "../types.ts";

/** The longest pause between two readings of the catalog while something is amiss, in intervals. */
const roundsMax = 32;

export class ArchiveView {
  readonly store: ArchiveStore;
  readonly #choice: BackupChoice;
  /** The followed lineage. Once it is set, other families are ignored. */
  lineage: string | undefined;
  catalog: ArchiveContents = { histories: [], backups: [], newer: [] };
  /** The latest that any history of the family has stored and promised. Both only rise. */
  endMs = 0;
  growsUntilMs = 0;
  #rounds = { waited: 0, toWait: 0 };

  constructor(store: ArchiveStore, choice: BackupChoice) {
    this.store = store;
    this.#choice = choice;
    this.lineage = choice.lineage;
  }

  /** In the order in which they began. */
  get histories(): readonly ArchivedHistory[] {
    const { schedule } = this.#choice;
    const own = this.catalog.histories.filter((it) => (schedule ?? it.schedule) === it.schedule);
    if (this.lineage === undefined) return own;
    const manifests = manifestsIn(this.catalog);
    const family = familyOf({ lineage: this.lineage }, manifests);
    // A cluster that was created again archives before its first backup links it to the family.
    const isHeir = ({ lineage, ancestors = [] }: ArchivedHistory): boolean =>
      ancestors.some((it) => family.has(it)) && !manifests.some((it) => it.lineage === lineage);
    return own.filter((it) => family.has(it.lineage) || isHeir(it));
  }

  /** Reads the catalog if it `must`, if a backup has come, or with growing pauses while something is `amiss`. */
  async refresh(need: "must" | "amiss" | "none"): Promise<void> {
    const rounds = this.#rounds;
    const isDue = rounds.toWait === 0 || (need === "amiss" && ++rounds.waited >= rounds.toWait);
    if (need !== "must" && !isDue && !(await this.#hasNewBackup())) return;
    const known = this.catalog.backups.at(-1)?.key;
    this.catalog = await readArchive(this.store);
    const isNews = need === "none" || known !== this.catalog.backups.at(-1)?.key;
    const toWait = isNews ? 1 : Math.min(roundsMax, 2 * rounds.toWait || 1);
    this.#rounds = { waited: 0, toWait };
    // Before a family is chosen, the times may be a stranger's.
    if (this.lineage !== undefined) this.noteFamily();
  }

  noteFamily(): void {
    for (const history of this.histories) {
      this.#note(history.segments);
      this.growsUntilMs = Math.max(this.growsUntilMs, dueMsOf(history));
    }
  }

  #note(segments: readonly Segment[]): void {
    for (const { endMs, dueMs } of segments) {
      this.endMs = Math.max(this.endMs, endMs);
      this.growsUntilMs = Math.max(this.growsUntilMs, dueMs);
    }
  }

  async #hasNewBackup(): Promise<boolean> {
    const { destination, prefix } = this.store;
    const newest = this.catalog.backups.findLast(({ key }) => key < archivePrefix(prefix));
    const known = new Set([newest?.artifact, ...(newest?.records ?? [])].map((it) => it?.key));
    // Without its last letter, the key itself is listed too.
    const range = { after: newest?.key.slice(0, -1), before: archivePrefix(prefix) };
    for await (const { key } of destination.list(prefix, range)) {
      if (!known.has(key) && hasArtifactName(parseRecordKey(key)?.artifact ?? key)) return true;
    }
    return false;
  }

  /** The segments that end at this entry and time, or later. */
  async poll(history: string, last: number, timeMs: number): Promise<Segment[]> {
    const segments = await pollSegments(this.store, history, { last, endMs: timeMs - 1 });
    this.#note(segments);
    return segments;
  }

  /** The end of the newest window. Throws AmbiguousSource if no lineage chooses among families. */
  newest(): (ResolvedTarget & { readonly toMs: number }) | undefined {
    const window = windowsOf(this).at(-1);
    if (window === undefined) return undefined;
    const { toMs } = window;
    const choice = { ...this.#choice, lineage: this.lineage };
    const resolved = resolveTarget(this.catalog, { targetTime: utcText(toMs) }, choice);
    return resolved && { ...resolved, toMs };
  }

  /** A sentence about newer writes that no replay reaches. Throws BackupError if a promotion needs Force. */
  beyondReach({ history, revision, time }: ReachedPoint): string {
    const { lineage = "", catalog, endMs } = this;
    const timeMs = Date.parse(time);
    const manifests = manifestsIn(catalog);
    const family = familyOf({ lineage }, manifests);
    // A lower revision is newer only after a restore.
    const hasNews = (it: Manifest): boolean =>
      it.possiblyStale || it.archive?.histories.includes(history)
        ? it.revision > revision
        : it.revision !== revision;
    const later = manifests.findLast(
      (it) => family.has(it.lineage) && Date.parse(it.startTime) > timeMs && hasNews(it),
    );
    if (later !== undefined) {
      throw new BackupError(
        "TargetUnavailable",
        `The source ran on after its archive ended: the backup ${later.key} has revision ${later.revision}. ` +
          "To get those writes, restore that backup instead.",
      );
    }
    try {
      return resolveTarget(catalog, {}, { ...this.#choice, lineage })?.warning ?? "";
    } catch (error) {
      if (!isOf(error, ["TargetUnavailable"])) throw error;
      // The standby may have replayed the log that is now missing.
      if (timeMs >= endMs) return "";
      throw new BackupError(
        "TargetUnavailable",
        `The archive has log up to ${utcText(endMs)}, but a base or a segment before it is missing or damaged. ` +
          `The standby has the state of ${utcText(timeMs)}.`,
      );
    }
  }
}
