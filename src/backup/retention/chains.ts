/** What retention does about a cluster's log archive (src/backup/archive/DESIGN.md#expiry). */

import { utcText } from "../../lib/text/moment.ts";
import {
  type ArchiveContents,
  manifestsOf,
  readArchive,
  stretchesOf,
} from "../archive/contents.ts";
import { timeOfBase } from "../archive/history-record.ts";
import { readBackup, readCatalog, type StoredBackup } from "../catalog/catalog.ts";
import { isOf } from "../errors.ts";
import { graphOf, historiesOfFamily, type Labels } from "../graph/index.ts";
import { baseName } from "../object-keys.ts";
import type { Destination, Manifest } from "../types.ts";
import { provenNowMs } from "./age.ts";
import { type ExpiryRules, expiredKeys, graceMs, neededBases } from "./expiry.ts";

/** Which backups and histories a schedule's retention is about. */
export interface ChainScope extends Labels, Pick<ExpiryRules, "windowMs" | "lockMs"> {
  /** `<namespace>/<cluster>/`: nothing else is looked at. */
  readonly prefix: string;
  /** `<namespace>/<name>`. An archiver without a schedule owns only its log and its extra bases. */
  readonly schedule: string | undefined;
}

/** Whether the retention of this schedule, and no other, deletes the backup. */
export const isOwnedBy = (owner: string | undefined, { schedule, archive }: Manifest): boolean =>
  schedule === owner && (schedule !== undefined || archive?.extra === true);

/** Most objects of the archive that one run deletes. The next run continues. */
const deletionsMax = 20_000;

/** The archive of one scope. */
export class Chains {
  readonly #destination: Destination;
  readonly #scope: ChainScope;
  readonly #own: ReadonlySet<string>;
  readonly #foreign: readonly string[];
  readonly #nowMs: number;
  /** Set at the first reading. Deleting bases must not change the ages between the two steps. */
  #rules: ExpiryRules | undefined;

  /** `own` has the keys of the scope's backups, and `foreign` the histories of other lines. */
  constructor(
    destination: Destination,
    scope: ChainScope,
    { own, foreign }: Record<"own" | "foreign", readonly string[]>,
    nowMs: number,
  ) {
    this.#destination = destination;
    this.#scope = scope;
    this.#own = new Set(own);
    this.#foreign = foreign;
    this.#nowMs = nowMs;
  }

  neededBases(all: ArchiveContents): ReadonlySet<string> {
    if (all.histories.length === 0) return new Set();
    const contents = this.#narrowed(all);
    return neededBases(contents, this.#rulesFor(contents));
  }

  #rulesFor(contents: ArchiveContents): ExpiryRules {
    const { windowMs, lockMs } = this.#scope;
    const logMs = contents.histories.flatMap(({ segments }) => segments.map(({ endMs }) => endMs));
    const startMs = logMs.reduce((least, it) => Math.min(least, it), logMs[0] ?? 0);
    // Backups from before the log may be weeks apart, and a jump would pass for such a step.
    const backupsMs = manifestsOf(contents)
      .map(timeOfBase)
      .filter((it) => it > startMs);
    const spanMs = windowMs ?? graceMs;
    const nowMs = provenNowMs([...logMs, ...backupsMs], this.#nowMs, spanMs, spanMs / 4);
    this.#rules ??= { windowMs, lockMs, own: this.#own, nowMs };
    return this.#rules;
  }

  /** Deletes the log that `left` cannot or need not restore. A lock ends the work on its history. */
  async expire(
    left: readonly StoredBackup[],
    isDone: (removal: Promise<void>) => Promise<boolean>,
  ): Promise<void> {
    let budget = deletionsMax;
    const contents = this.#narrowed(
      await readArchive({ destination: this.#destination, prefix: this.#scope.prefix }, left),
    );
    for (const keys of expiredKeys(contents, this.#scope.prefix, this.#rulesFor(contents))) {
      for (const key of keys) {
        if (budget-- <= 0 || !(await isDone(this.#destination.delete(key)))) break;
      }
    }
  }

  #narrowed(all: ArchiveContents): ArchiveContents {
    const graph = graphOf({ prefix: this.#scope.prefix, contents: all });
    const histories = historiesOfFamily(graph, this.#scope).filter(
      ({ id, schedule }) => schedule === this.#scope.schedule && !this.#foreign.includes(id),
    );
    return { ...all, histories };
  }
}

/** Says which times can be restored only with this backup. Empty if there are none, or if listing is refused. */
export async function lossWithout(destination: Destination, key: string): Promise<string> {
  const backup = await readBackup(destination, key);
  if (backup.kind !== "manifest" || backup.manifest.archive === undefined) return "";
  const place = { destination, prefix: key.slice(0, -baseName(key).length) };
  try {
    const catalog = await readArchive(place, await readCatalog(destination, place.prefix));
    const lost = stretchesOf(catalog).flatMap(({ bases, fromMs, toMs }) => {
      const others = bases
        .filter(({ manifest }) => manifest.key !== key)
        .map(({ timeMs }) => timeMs);
      const nextMs = Math.min(toMs, ...others);
      return nextMs > fromMs ? [`from ${utcText(fromMs)} to ${utcText(nextMs)}`] : [];
    });
    if (lost.length === 0) return "";
    return ` It was a base of the archived log, so the times ${lost.join(" and ")} can no longer be restored.`;
  } catch (error) {
    if (isOf(error, ["AccessDenied", "InvalidConfig"])) return "";
    throw error;
  }
}
