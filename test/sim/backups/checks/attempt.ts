// One restore or promotion, as the checks see it.

import type { JobReport } from "../../../../src/backup/types.ts";
import type { Restored } from "../outside/replay.ts";
import type { Program } from "../program.ts";
import type { StoredBackup } from "./ledger.ts";

export type Target =
  | { readonly kind: "newest"; readonly history?: string }
  | { readonly kind: "time"; readonly timeMs: number }
  | { readonly kind: "revision"; readonly revision: number }
  | { readonly kind: "key"; readonly backup: StoredBackup };

export interface Attempt {
  /** The name that it restores from. */
  readonly name: string;
  readonly target: Target;
  readonly program: Program;
  /** The storage may have changed since then. */
  readonly startMs: number;
  /** The private keys that it has. */
  readonly keys: readonly number[];
  readonly bump: number;
  readonly report: JobReport;
  /** The warnings of the restore, and of a lookup before it. */
  readonly warning: string;
  /** What it has put into the data directory. */
  readonly restored: Restored | undefined;
}
