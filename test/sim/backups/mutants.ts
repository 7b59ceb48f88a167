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

export const backupMutants: readonly BackupMutant[] = [];
