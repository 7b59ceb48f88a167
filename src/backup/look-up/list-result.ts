/**
 * The result of `quoin backup list`, and its table. The plugin prints it too.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { binarySize } from "../../lib/text/sizes.ts";
import { table } from "../../lib/text/table.ts";
import { type Gap, gapCauses } from "../archive-types.ts";
import type { TimeLine } from "../choice/time-line.ts";
import type { Lock, PassedVerification } from "../types.ts";

/** The optional fields come from the manifest. */
export interface ListedBackup {
  readonly key: string;
  /** `<namespace>/<name>`. */
  readonly cluster: string;
  /** When the snapshot began, in RFC 3339. */
  readonly time: string;
  readonly state: "Verified" | "Unverified" | "Damaged" | "Incomplete" | "NoManifest";
  readonly sizeBytes: number;
  /** It was deleted, and the storage still keeps a version of it. */
  readonly hidden?: boolean;
  readonly problem?: string | undefined;
  readonly revision?: number;
  readonly keys?: number;
  /** The size of volume to restore it into, as a quantity of Kubernetes. */
  readonly volumeSize?: string;
  /** Equal for the backups of one cluster, with no restore or fork between them. */
  readonly id?: string;
  readonly lineage?: string;
  readonly schedule?: string | undefined;
  readonly possiblyStale?: boolean;
  readonly verified?: PassedVerification | undefined;
  /** The public keys for which it is encrypted. */
  readonly recipients?: readonly string[] | undefined;
  readonly lock?: Lock | undefined;
  /** The histories of the archived log that it is a base of. */
  readonly histories?: readonly string[];
  /** The archiver took it. */
  readonly extra?: true;
}

export interface ListedGap extends Gap {
  /** A handover began it. Its cause stays Replaced, which older plugins know. */
  readonly handedOver?: true;
}

/** What the archived log of one cluster can restore. */
export interface ListedArchive extends TimeLine {
  /** `<namespace>/<name>`. */
  readonly cluster: string;
  readonly lineage: string;
  readonly gaps: readonly ListedGap[];
}

const head = [
  "CLUSTER",
  "TIME",
  "REVISION",
  "SIZE",
  "STATE",
  "LINEAGE",
  "KEY",
  "ENCRYPTED FOR",
  "KEYS",
  "ID",
  "VOLUME",
];

/** Whoever can write to the storage must not control the terminal. */
const printable = (text: string): string => text.replace(/\p{C}/gu, "?");
const inSeconds = (time: string): string => time.replace(/\.\d+Z$/, "Z");

/** Plugins find the JSON in a Job's log by its start, `{"backups":`, and its end, `]}`. */
export function formatListing(
  backups: readonly ListedBackup[],
  output: "table" | "json",
  archives: readonly ListedArchive[] = [],
): string {
  if (output === "json")
    return `${JSON.stringify({ backups, ...(archives.length > 0 && { archives }) })}\n`;
  return [backupTable(backups), ...archives.map(drawn)].join("\n");
}

function backupTable(backups: readonly ListedBackup[]): string {
  if (backups.length === 0) return "No backups.\n";
  const rows = backups.map((backup) =>
    [
      ...[backup.cluster, inSeconds(backup.time), backup.revision, binarySize(backup.sizeBytes)],
      ...[
        stateOf(backup),
        backup.lineage,
        backup.key,
        backup.recipients?.join(","),
        backup.keys,
        backup.id,
      ],
      backup.volumeSize,
    ].map((cell) => (cell === undefined ? cell : printable(String(cell)))),
  );
  return table(head, rows);
}

function stateOf({ state, verified, hidden, possiblyStale, extra }: ListedBackup): string {
  const notes = [
    verified?.kind,
    possiblyStale && "possibly stale",
    hidden && "hidden",
    extra && "extra base",
  ].filter(Boolean);
  return notes.length === 0 ? state : `${state} (${notes.join(", ")})`;
}

const barWidth = 72;

function drawn(archive: ListedArchive): string {
  const { cluster, lineage, windows, gaps, proven, proofProblem, logBytes } = archive;
  const title = printable(
    `Archived log of ${cluster}, lineage ${lineage} (${binarySize(logBytes)})`,
  );
  if (windows.length === 0) return `${title}: it has no base, so no time can be restored.\n`;
  // Times keep their milliseconds, so that each of them works as a target.
  const rows = [
    ...windows.map((stretch) => {
      const detail = `history ${stretch.history}, revisions ${stretch.firstRevision} to ${stretch.lastRevision}, bases: ${stretch.bases.length}`;
      return [stretch.from, stretch.to, "Restorable", detail];
    }),
    ...gaps.map((gap) => [
      gap.from,
      gap.to,
      "Gap",
      gap.handedOver ? "the cluster handed over, and no write was lost" : gapCauses[gap.cause],
    ]),
    ...(proven
      ? [[proven.from, proven.to, "Proven", `the last replay took ${proven.restoreSeconds}s`]]
      : []),
  ].sort(([a = ""], [b = ""]) => a.localeCompare(b));
  const failure =
    proofProblem === undefined ? "" : `The last proof failed: ${printable(proofProblem)}\n`;
  return `${title}\n${barOf(archive)}\n${table(["FROM", "TO", "STATE", "DETAIL"], rows)}${failure}`;
}

/** Gaps are drawn last, so that even a short one shows. */
function barOf({ windows, gaps, proven }: TimeLine): string {
  const times = [...windows, ...gaps].flatMap(({ from, to }) => [from, to]).sort();
  const first = times[0] ?? "";
  const last = times.at(-1) ?? "";
  const spanMs = Math.max(1, Date.parse(last) - Date.parse(first));
  const cellOf = (time: string): number =>
    Math.round(((Date.parse(time) - Date.parse(first)) / spanMs) * (barWidth - 1));
  const cells = Array<string>(barWidth).fill("-");
  if (proven) cells.fill("=", cellOf(proven.from), cellOf(proven.to) + 1);
  for (const { time } of windows.flatMap(({ bases }) => bases)) cells[cellOf(time)] = "B";
  for (const { from, to } of gaps)
    cells.fill(".", cellOf(from), to === last ? barWidth : Math.max(cellOf(to), cellOf(from) + 1));
  const ends = inSeconds(first) + inSeconds(last).padStart(barWidth - inSeconds(first).length);
  return `${ends}\n${cells.join("")}\nB base   - restorable   = proven   . gap\n`;
}
