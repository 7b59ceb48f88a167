// Formats the samples of bench/backup.ts as tables.

import { table } from "./markdown.ts";
import { mean } from "./report.ts";

/** The cost of one task for one process. */
export interface Measured {
  readonly seconds: number;
  readonly cpuSeconds: number;
  /** Highest resident set. */
  readonly peakBytes: number;
  /** Highest resident set without mapped files. */
  readonly anonymousBytes: number;
}

export interface BackupSample {
  readonly program: string;
  readonly status: Measured;
  readonly restore: Measured;
  /** The member, from its start to its first answer. */
  readonly boot: Measured;
  readonly hashSeconds: number;
  /** From a new member's start until it is promoted, and until it answers a read. */
  readonly join: { readonly promotedSeconds: number; readonly servesSeconds: number };
  readonly save: Measured;
  /** The member while etcd's etcdctl saves a snapshot, without other requests. */
  readonly member: Measured;
  /** Other clients' puts during a further save by etcd's etcdctl. */
  readonly puts: { readonly perSecond: number; readonly p99Ms: number };
  readonly savedBytes: number;
  /** What Quoin's Jobs do beside these: `quoin backup save`, the member meanwhile, `quoin backup restore`. */
  readonly jobs?: {
    readonly save: Measured;
    readonly member: Measured;
    readonly restore: Measured;
  };
}

interface BackupAbout {
  /** The machine and the versions. */
  readonly setup: string;
  readonly keys: number;
  readonly valueBytes: number;
  readonly fileBytes: number;
  readonly writers: number;
  readonly rounds: number;
}

/** The samples of one snapshot. */
export interface BackupRun {
  readonly about: BackupAbout;
  readonly samples: readonly BackupSample[];
}

const rows: readonly (readonly [key: keyof BackupSample & string, name: string])[] = [
  ["save", "`etcdctl snapshot save`"],
  ["member", "the member, during a save by etcd's etcdctl"],
  ["status", "`etcdutl snapshot status`"],
  ["restore", "`etcdutl snapshot restore` (bumped)"],
  ["boot", "boot of the restored member"],
];
const jobRows = [
  ["save", "`quoin backup save` (zstd, Checksum)"],
  ["member", "the member meanwhile"],
  ["restore", "`quoin backup restore` (bumped)"],
] as const;
const columns: readonly (readonly [
  key: keyof Measured,
  name: string,
  unit: number,
  digits: number,
])[] = [
  ["seconds", "seconds", 1, 1],
  ["cpuSeconds", "CPU seconds", 1, 1],
  ["peakBytes", "peak RSS MB", 1e6, 0],
  ["anonymousBytes", "anonymous MB", 1e6, 0],
];

const times = (ours: number, theirs: number): string =>
  theirs > 0 ? `${(ours / theirs).toFixed(2)}x` : "-";

/** Three lines for each task: etcd, Quoin and their ratio. Figures are means over the rounds. */
export function backupReport({ about, samples }: BackupRun): string {
  const names = [...new Set(samples.map((sample) => sample.program))];
  const of = (name: string, get: (sample: BackupSample) => number): number =>
    mean(samples.filter((sample) => sample.program === name).map(get));
  const lines: string[] = [];
  for (const [key, title] of rows) {
    const figures = names.map((name) =>
      columns.map(([column]) => of(name, (s) => (s[key] as Measured)[column])),
    );
    figures.forEach((cells, i) => {
      const shown = cells.map((n, c) => {
        const [, , unit, digits] = columns[c] as (typeof columns)[number];
        return (n / unit).toFixed(digits);
      });
      lines.push(`| ${i === 0 ? title : ""} | ${names[i]} | ${shown.join(" | ")} |`);
    });
    const [theirs = [], ours = []] = figures;
    lines.push(`| | ratio | ${ours.map((n, c) => times(n, theirs[c] ?? 0)).join(" | ")} |`);
  }
  const jobs = samples.flatMap((sample) => sample.jobs ?? []);
  for (const [key, title] of jobs.length > 0 ? jobRows : []) {
    const cells = columns.map(([column, , unit, digits]) =>
      (mean(jobs.map((it) => it[key][column])) / unit).toFixed(digits),
    );
    lines.push(`| ${title} | quoin | ${cells.join(" | ")} |`);
  }
  const puts = names.map(
    (n) =>
      `${n} ${Math.round(of(n, (s) => s.puts.perSecond))} puts/s with a p99 of ${of(n, (s) => s.puts.p99Ms).toFixed(1)} ms`,
  );
  const sizes = names.map((n) => `${n} ${(of(n, (s) => s.savedBytes) / 1e9).toFixed(2)} GB`);
  return `| work | program | ${columns.map(([, name]) => name).join(" | ")} |
|---|---|${columns.map(() => "---:").join("|")}|
${lines.join("\n")}

${about.setup}; ${about.rounds} round(s). The snapshot has ${about.keys} keys of ${about.valueBytes} bytes (${(about.fileBytes / 1e9).toFixed(2)} GB).
During a further save, ${about.writers} clients wrote: ${puts.join(", ")}. Saved files: ${sizes.join(", ")}.`;
}

const recoveryColumns: readonly (readonly [name: string, get: (s: BackupSample) => number])[] = [
  ["seconds to the first read", (s) => s.restore.seconds + s.boot.seconds],
  ["a new member: to its promotion", (s) => s.join.promotedSeconds],
  ["to its first read", (s) => s.join.servesSeconds],
  ["seconds to hash", (s) => s.hashSeconds],
];

/** The times that make up a recovery, for each snapshot: etcd, Quoin and their ratio. */
export function restoreReport(runs: readonly BackupRun[]): string {
  const lines = runs.flatMap(({ about, samples }) => {
    const snapshot = `${about.keys.toLocaleString("en")} keys of ${about.valueBytes.toLocaleString("en")} bytes`;
    const programs = [...Map.groupBy(samples, ({ program }) => program)].map(([name, rounds]) => ({
      name,
      figures: recoveryColumns.map(([, get]) => mean(rounds.map(get))),
    }));
    const [theirs = [], ours = []] = programs.map(({ figures }) => figures);
    return [
      ...programs.map(({ name, figures }) => [snapshot, name, ...figures.map((n) => n.toFixed(2))]),
      [snapshot, "ratio", ...ours.map((n, c) => times(n, theirs[c] ?? 0))],
    ];
  });
  return table(["snapshot", "program", ...recoveryColumns.map(([name]) => name)], lines);
}
