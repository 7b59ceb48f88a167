// What the stages of one test run share.

import type { Passes } from "./passes.ts";
import type { Size } from "./sizes.ts";
import type { Tally } from "./tally.ts";

export interface Run {
  readonly size: Size;
  /** Whether stages leave it to their tests to build tools. One file needs few of its stage's. */
  readonly buildsOnDemand: boolean;
  readonly tally: Tally;
  readonly signal: AbortSignal;
  /** What TEST_MARK begins with in the processes of this run. */
  readonly mark: string;
  /** Only a run that can be resumed has them. */
  readonly passes: Passes | undefined;
}
