// The flags that name a storage. They are those of `quoin backup`.

import { destinationFlags } from "../../backup/index.ts";
import { boolFlag, type FlagSpec, type Flags, stringFlag } from "../../cli/index.ts";

/** Those for writing are accepted too, so that a Job's flags can be copied. */
const destinationSpecs = destinationFlags.map((name) =>
  name === "s3-force-path-style"
    ? boolFlag(name, "as in quoin backup")
    : stringFlag(name, "as in quoin backup"),
);

export const storageFlags: readonly FlagSpec[] = [
  ...destinationSpecs,
  stringFlag(
    "cluster",
    "NAMESPACE/NAME of the cluster in the storage, for its archive and backup:newest",
  ),
  stringFlag("lineage", "chooses among unrelated clusters that had that name"),
  stringFlag("history", "chooses among histories of the archive that have the same revision"),
  { name: "identity-file", type: "strings", default: "", usage: "private keys of age" },
  stringFlag("scratch-dir", "folder for temporary files (default $TMPDIR or /tmp)"),
];

/** The flags of the destination that were given. */
export const givenDestination = (flags: Flags): Map<string, string> =>
  new Map(destinationFlags.filter((it) => flags.changed(it)).map((it) => [it, flags.text(it)]));
