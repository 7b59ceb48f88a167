// Known bugs that the backup simulator must find. Each breaks one rule of src/backup/archive/DESIGN.md.

export interface BackupMutant {
  readonly name: string;
  readonly breaks: string;
  /** Below src. `find` occurs once in it. */
  readonly file: string;
  readonly find: string;
  readonly put: string;
  /** Only such a failure counts. */
  readonly diesOf: RegExp;
  /** It is known to find the bug. */
  readonly seed: string;
}

export const backupMutants: readonly BackupMutant[] = [
  {
    name: "entry-without-checksum",
    breaks: "identity is content",
    file: "server/archive/archive.ts",
    find: "if (theirs.checksum === 0 || theirs.checksum === ours.checksum) return ours;",
    put: "return ours;",
    diesOf: /has existed|gives its target|reported time|completeTime|HashMismatch|DrillFailed/,
    seed: "281",
  },
  {
    name: "ended-history-never-grows",
    breaks: "a history that has grown is alive",
    file: "backup/archive/descent.ts",
    find: 'if (added.length === 0) return "None";',
    put: 'if (added.length >= 0) return "None";',
    diesOf: /went on beside it| too$/,
    seed: "92",
  },
  {
    name: "backup-keeps-first-listing",
    breaks: "a backup records where the histories ended when it began",
    file: "backup/save/save.ts",
    find: "if (performance.now() - listedMs > toleranceMs)",
    put: "if (performance.now() < listedMs)",
    diesOf: /AmbiguousSource/,
    seed: "1798599749673",
  },
  {
    name: "successor-is-ignored",
    breaks: "descent crosses names",
    file: "backup/look-up/target.ts",
    find: "if (newest !== undefined && successors.length > 0) {",
    put: "if (newest !== undefined && successors.length < 0) {",
    diesOf: /has taken over/,
    seed: "promotions/57",
  },
  {
    name: "standby-follows-anybody",
    breaks: "a standby keeps to its source",
    file: "backup/standby/course.ts",
    find: "const related = newer.filter((it) => isRelated(it, followed, histories));",
    put: "const related = newer;",
    diesOf: /keeps to its source/,
    seed: "14",
  },
  {
    name: "promote-file-stays",
    breaks: "a promote file is used once",
    file: "backup/standby/promotion.ts",
    find: "    unlinkSync(path);",
    put: "",
    diesOf: /nobody asked/,
    seed: "20",
  },
  {
    name: "archiver-clock-wins",
    breaks: "no archiver's clock moves a write",
    file: "backup/archiver/times.ts",
    find: "const [low, high] = [Math.min(...credible), Math.max(...credible)];",
    put: "const [low, high] = [own, own];",
    diesOf: /gives its target \(time\)|completeTime|reported time/,
    seed: "723",
  },
  {
    name: "age-by-the-clock",
    breaks: "one wrong clock cannot empty the window",
    file: "backup/retention/age.ts",
    find: "  return nowMs - excess();",
    put: "  return nowMs;",
    diesOf: /retention keeps|before the archive's start/,
    seed: "2323",
  },
  {
    name: "complete-when-received",
    breaks: "completeTime is a proof",
    file: "backup/archiver/writer.ts",
    find: "isAllStored ? this.receivedMs : 0,",
    put: "this.receivedMs,",
    diesOf: /completeTime/,
    seed: "2",
  },
  {
    name: "no-last-batch",
    breaks: "a member that stops sends the rest of its log",
    file: "server/archive/archive.ts",
    find: 'if (this.#isClosed) throw new EtcdError("Stopped");',
    put: 'if (this.#isStopped) throw new EtcdError("Stopped");',
    diesOf: /clean stop/,
    seed: "45",
  },
  {
    name: "new-key-needs-no-base",
    breaks: "new recipients bring a base",
    file: "backup/archiver/upkeep.ts",
    find: "basesFor(history, isForAll(this.#store.keys), sealing.logs)",
    put: "basesFor(history, () => true, sealing.logs)",
    diesOf: /archive heals|KeyMissing/,
    seed: "keys/1678",
  },
  {
    name: "damage-is-forgotten",
    breaks: "known damage brings a base",
    file: "backup/archive/contents.ts",
    find: "rejections.length > 0 &&",
    put: "rejections.length < 0 &&",
    diesOf: /archive heals/,
    seed: "136",
  },
  {
    name: "key-restore-repeats-revisions",
    breaks: "no restore repeats a revision",
    file: "backup/restore/restore.ts",
    find: "    start,\n",
    put: "found ? start : { ...start, revision: 2 ** 52 },",
    diesOf: /no revision is repeated/,
    seed: "6",
  },
  {
    name: "namesake-takes-over",
    breaks: "a handover has one standby",
    file: "backup/standby/takeover.ts",
    find: 'held.note.folder ??= randomBytes(8).toString("hex");',
    put: 'held.note.folder ??= "same";',
    diesOf: /one side writes/,
    seed: "switchovers/142",
  },
  {
    name: "reopening-never-bumps",
    breaks: "a source that had closed reopens with a bump",
    file: "backup/handover/reopen.ts",
    find: "const bump = await bumpOf(o, voiding, state, job);",
    put: "const bump = 0;",
    diesOf: /without a bump/,
    seed: "switchovers/15",
  },
  {
    name: "takeover-before-the-close",
    breaks: "a standby takes over at the source's last entry",
    file: "backup/standby/takeover.ts",
    find: "if (ready.folder !== held.note.folder) throw reserved(id);",
    put: "return ready.folder === held.note.folder;",
    diesOf: /one side writes|loses nothing/,
    seed: "switchovers/15",
  },
  {
    name: "closed-source-goes-on-storing",
    breaks: "a source that has handed over stores nothing more",
    file: "backup/archiver/writer.ts",
    find: "if (await this.#hasHandedOver()) {",
    put: "if (this.isHandedOver) {",
    diesOf: /a closed source is over/,
    seed: "switchovers/27",
  },
];
