// Where tests find Quoin's programs. The test runner builds a package once a run, because its bundle
// starts five times as fast as the sources. A file that runs alone uses the sources.

import { join } from "node:path";
import { root } from "./checkout.ts";

/** The folder of the run's package. */
export const built = process.env["TEST_PACKAGE"];

/** The folder with the launchers `quoin`, `etcd`, `etcdctl`, `etcdutl` and `kubectl-quoin`. */
export const launchers = join(built ?? root, "bin");

/** The module that starts every program. */
export const quoinEntry =
  built === undefined ? join(root, "src/bin/quoin.ts") : join(built, "dist/bin/quoin.js");
