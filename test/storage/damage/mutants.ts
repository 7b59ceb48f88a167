// Deliberate bugs in the checks of a data directory. Each takes one check away.

/** `find` must occur exactly once in the file, and `put` replaces it. */
export interface DamageMutant {
  readonly name: string;
  /** Below src. */
  readonly file: string;
  readonly find: string;
  readonly put: string;
  /** A part of the name of the test that must fail. */
  readonly killedBy: string;
  /** Below test. Default: checks.test.ts in this folder. */
  readonly testFile?: string;
}

const records = "storage/tables/log-file.ts";
const folder = "storage/backend/rocks-folder.ts";
const rocks = "storage/backend/rocks.ts";
const scan = "storage/wal/scan.ts";
const read = "storage/wal/read.ts";
const boot = "server/boot/damage.ts";

export const damageMutants: readonly DamageMutant[] = [
  {
    name: "overwrite-row-count",
    file: "storage/backend/backend.ts",
    find: "rows !== this.#rows && bytes !== this.#logicalBytes",
    put: "false",
    killedBy: "lost or gained rows",
    testFile: "storage/backend/backend.test.ts",
  },
  {
    name: "any-record-type",
    file: records,
    find: "type < Fragment.whole || type > Fragment.last",
    put: "false",
    killedBy: "can spin",
  },
  {
    name: "any-record-checksum",
    file: records,
    find: "crc !== block.readUInt32LE(at)",
    put: "false",
    killedBy: "wrong checksum",
  },
  {
    name: "record-after-zeros",
    file: records,
    find: "if (this.#hasSkipped)",
    put: "if (false)",
    killedBy: "zeros may end",
  },
  {
    name: "record-beyond-block",
    file: records,
    find: "block.length < blockBytes",
    put: "true",
    killedBy: "end of its block",
  },
  {
    name: "new-engine-over-tables",
    file: folder,
    find: "tables.length + logs.length === 0",
    put: "true",
    killedBy: "without CURRENT",
  },
  {
    name: "any-current",
    file: folder,
    find: " && existsSync(path)",
    put: "",
    killedBy: "names no MANIFEST",
  },
  {
    name: "missing-table",
    file: folder,
    find: "missing !== undefined",
    put: "false",
    killedBy: "missing table",
  },
  {
    name: "shortened-manifest",
    file: folder,
    find: " && log < below",
    put: "",
    killedBy: "shortened MANIFEST",
  },
  {
    name: "refuse-crashed-flush",
    file: folder,
    find: "log >= from && log < below",
    put: "false",
    killedBy: "interrupted in a flush",
  },
  {
    name: "replay-across-gap",
    file: folder,
    find: "first > next",
    put: "false",
    killedBy: "gap, by a member",
  },
  {
    name: "read-across-gap",
    file: rocks,
    find: "readOnly && broken !== undefined",
    put: "false",
    killedBy: "gap, by a reader",
  },
  {
    name: "replay-flawed-log",
    file: folder,
    find: "if (gap ?? flaw)",
    put: "if (gap)",
    killedBy: "logs are dropped",
  },
  {
    name: "any-torn-length",
    file: scan,
    find: "  hasTrueLength(there, this.#offset, header.size) &&",
    put: "",
    killedBy: "reaches into the zeros",
  },
  {
    name: "zero-length-ends-log",
    file: scan,
    find: "!isZero(there, 0, sectorEnd(there, this.#offset, 0))",
    put: "false",
    killedBy: "has become zero",
  },
  {
    name: "part-of-sector-is-torn",
    file: scan,
    find: "isZero(there, from, sectorEnd(there, offset, from))",
    put: "isZero(there, from, Math.min(length, sectorEnd(there, offset, from)))",
    killedBy: "merely ends with zeros",
  },
  {
    name: "blind-after-zeros",
    file: scan,
    find: "await this.#hasRemnant(0)",
    put: "false",
    killedBy: "only voter",
  },
  {
    name: "falling-term",
    file: read,
    find: "state.term < this.#hardState.term",
    put: "false",
    killedBy: "not read as a hard state",
  },
  {
    name: "entry-without-term",
    file: read,
    find: "entry.term === 0",
    put: "false",
    killedBy: "not read as an entry",
  },
  {
    name: "cut-before-refusal",
    file: "storage/wal/wal.ts",
    find: "    check?.(",
    put: "    await (await SegmentFiles.open(options, dir, log.segments, log.end.offset)).close();\n    check?.(",
    killedBy: "before it cuts",
  },
  {
    name: "any-applied-term",
    file: boot,
    find: "logged.term !== appliedTerm",
    put: "false",
    killedBy: "another entry",
  },
  {
    name: "gap-of-only-voter",
    file: boot,
    find: "commitAfterGap <= last",
    put: "true",
    killedBy: "only voter",
  },
  {
    name: "recovery-across-gap",
    file: "server/boot/data-dir.ts",
    find: "await commitAfterGap(disk, walDir, found)",
    put: "0",
    killedBy: "a recovery refuses",
  },
  {
    name: "drop-remnant",
    file: "storage/wal/wal.ts",
    find: "if (gap !== undefined)",
    put: "if (false)",
    killedBy: "keeps a copy",
  },
  {
    name: "unsealed-snapshot",
    file: "server/snapshots/install.ts",
    find: "await seal(file);",
    put: "",
    killedBy: "changed on the disk",
  },
  {
    name: "unchecked-seal",
    file: "server/snapshots/install.ts",
    find: "await checkSeal(p.disk, path, p.stopping);",
    put: "",
    killedBy: "changed on the disk",
  },
];
