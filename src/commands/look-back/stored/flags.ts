// The flags that name a storage. They are those of `quoin backup`.

import {
  destinationSpecs,
  storageFlag,
  storageUrlOf,
  withStorageUrl,
} from "../../../backup/index.ts";
import { type FlagSpec, type Flags, flag, inSection } from "../../../cli/index.ts";

/** They are accepted, so that a Job's flags can be copied. */
const forWriting = ["s3-kms-key-id", "s3-storage-class"];

export const storageFlags: readonly FlagSpec[] = [
  ...inSection("Backups and the archive", [
    storageFlag,
    flag("--cluster=NS/NAME", "the cluster's name in the storage (default: the only one there)"),
    flag("--lineage=ID", "chooses among unrelated clusters that had that name"),
    flag("--history=ID", "chooses among histories of the archive that have the same revision"),
    flag("--identity-file=FILE", "private keys of age", { type: "strings" }),
    flag("--scratch-dir=DIR", "a folder for temporary files (default $TMPDIR or /tmp)"),
  ]),
  ...destinationSpecs.map((it) => (forWriting.includes(it.name) ? { ...it, hidden: true } : it)),
];

/** The flags of the destination that were given, or that its URL stands for. Throws BackupError. */
export function givenDestination(
  flags: Flags,
  env: NodeJS.ProcessEnv,
): ReadonlyMap<string, string> {
  const names = destinationSpecs.map(({ name }) => name).filter((name) => flags.changed(name));
  const given = new Map(names.map((name) => [name, flags.string(name)]));
  const url = flags.changed("storage") ? flags.string("storage") : undefined;
  return withStorageUrl(given, storageUrlOf(url, given, env));
}
