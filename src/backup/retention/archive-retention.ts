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
import { type Graph, graphOf, historiesOfFamily, type Labels } from "../graph/index.ts";
import { baseName } from "../object-keys.ts";
import type { Destination } from "../types.ts";
import { nowWithoutJumpMs } from "./age.ts";
import { type ExpiryRules, expiredKeys, graceMs, neededBases } from "./expiry.ts";
import { abandonedLogs, foreignLogs, type OwnLineHint } from "./own.ts";

/** Which backups and histories a schedule's retention is about. */
export interface ArchiveScope extends Labels, Pick<ExpiryRules, "windowMs" | "lockMs"> {
  /** `<namespace>/<cluster>/`: nothing else is looked at. */
  readonly prefix: string;
  /** `<namespace>/<name>`. An archiver without a schedule owns only its log and its extra bases. */
  readonly schedule: string | undefined;
  /** The Kubernetes that the run is in. */
  readonly site?: string | undefined;
}

/** Most objects of the archive that one run deletes. The next run continues. */
const deletionsMax = 20_000;

/** The archive of one scope. */
export class ArchiveRetention {
  readonly #destination: Destination;
  readonly #scope: ArchiveScope & OwnLineHint;
  readonly #graph: Graph;
  /** The keys of the scope's backups. */
  readonly #own: ReadonlySet<string>;
  /** The IDs of the histories that belong to other lines. This run must not expire them. */
  readonly #foreign: readonly string[];
  readonly #nowMs: number;
  /**
   * Computed once. Deleting bases removes stored times, which must not change the ages before the
   * log expires.
   */
  #rules: ExpiryRules | undefined;

  constructor(
    destination: Destination,
    scope: ArchiveScope & OwnLineHint,
    graph: Graph,
    ours: readonly StoredBackup[],
    nowMs: number,
  ) {
    this.#destination = destination;
    this.#scope = scope;
    this.#graph = graph;
    this.#own = new Set(ours.map(({ key }) => key));
    this.#foreign = foreignLogs(graph, scope, nowMs).map(({ id }) => id);
    this.#nowMs = nowMs;
  }

  neededBases(): ReadonlySet<string> {
    if (this.#graph.own.contents.histories.length === 0) return new Set();
    const contents = this.#ownContents(this.#graph);
    return neededBases(contents, this.#rulesFor(contents));
  }

  #rulesFor(contents: ArchiveContents): ExpiryRules {
    const { windowMs, lockMs } = this.#scope;
    const logMs = contents.histories.flatMap(({ segments }) => segments.map(({ endMs }) => endMs));
    const startMs = logMs.reduce((least, it) => Math.min(least, it), logMs[0] ?? 0);
    // Backups from before the log are left out. They may be weeks apart, and such a step would hide
    // a clock's jump.
    const backupsMs = manifestsOf(contents)
      .map(timeOfBase)
      .filter((it) => it > startMs);
    const spanMs = windowMs ?? graceMs;
    const nowMs = nowWithoutJumpMs([...logMs, ...backupsMs], this.#nowMs, spanMs, spanMs / 4);
    this.#rules ??= { windowMs, lockMs, own: this.#own, nowMs };
    return this.#rules;
  }

  /**
   * Deletes the log that is outside the window, or has lost its bases. A locked object stops the
   * work on its history.
   */
  async expire(
    deleted: ReadonlySet<string>,
    isDone: (removal: Promise<void>) => Promise<boolean>,
  ): Promise<void> {
    const { prefix, contents: before } = this.#graph.own;
    if (before.histories.length === 0) return;
    const left = before.backups.filter(({ key }) => !deleted.has(key));
    const after = await readArchive({ destination: this.#destination, prefix }, left);
    const graph = graphOf({ prefix, contents: after });
    const abandoned = abandonedLogs(graph, this.#scope, this.#nowMs);
    /** The contents with only the histories that this run may expire. */
    const contents = this.#ownContents(graph);
    const rules = this.#rulesFor(contents);
    // The age of an abandoned log is decided already, so the clock alone counts for it.
    const ofAbandoned = { ...rules, nowMs: this.#nowMs, windowMs: graceMs };
    const others = contents.histories.filter((it) => !abandoned.includes(it));
    const expired = [
      ...expiredKeys({ ...contents, histories: others }, prefix, rules),
      ...expiredKeys({ ...after, histories: abandoned }, prefix, ofAbandoned),
    ];
    let budget = deletionsMax;
    for (const keys of expired) {
      for (const key of keys) {
        if (budget-- <= 0 || !(await isDone(this.#destination.delete(key)))) break;
      }
    }
  }

  #ownContents(graph: Graph): ArchiveContents {
    const histories = historiesOfFamily(graph, this.#scope).filter(
      ({ id, schedule }) => schedule === this.#scope.schedule && !this.#foreign.includes(id),
    );
    return { ...graph.own.contents, histories };
  }
}

/**
 * A sentence about the times that can be restored only with this backup. Empty if there are none,
 * or if listing is refused.
 */
export async function describeLossWithout(destination: Destination, key: string): Promise<string> {
  const backup = await readBackup(destination, key);
  if (backup.kind !== "manifest" || backup.manifest.archive === undefined) return "";
  const place = { destination, prefix: key.slice(0, -baseName(key).length) };
  try {
    const archiveContents = await readArchive(place, await readCatalog(destination, place.prefix));
    const lost = stretchesOf(archiveContents).flatMap(({ bases, fromMs, toMs }) => {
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
