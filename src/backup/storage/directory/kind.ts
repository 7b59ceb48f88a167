/** Storage in a directory, which on Kubernetes is in a PersistentVolumeClaim. */

import { option, say } from "../../wording.ts";
import { below, invalidFlags, type StorageKind } from "../kind.ts";
import type { DirectoryOptions, VolumeFields } from "./options.ts";

const flags = {
  directory: ["DIR"],
  "directory-uri": ["URI"],
} as const;

export const directory: StorageKind<"pvc", VolumeFields, DirectoryOptions, keyof typeof flags> = {
  field: "pvc",
  scheme: "pvc",
  uriForm: "pvc://CLAIM/FOLDER",
  describe({ claimName, subPath }, mounts) {
    const uri = below(`pvc://${claimName}`, subPath);
    const args = [`--directory=${below(mounts.claim, subPath)}`, `--directory-uri=${uri}`] as const;
    return { uri, args, claim: claimName };
  },
  fieldsAt: (claimName, subPath) => ({ claimName, ...(subPath && { subPath }) }),

  flags,
  parse(flag) {
    const directory = flag("directory");
    if (directory === undefined) return undefined;
    if (!directory.startsWith("/")) {
      throw invalidFlags(say`${option("directory", directory)} is not an absolute path`);
    }
    const uri = flag("directory-uri");
    return { kind: "directory", directory, ...(uri && { uri }) };
  },
  sweepMs: 600_000,
  open: async (options, signal) =>
    new (await import("./directory.ts")).DirectoryDestination(options, signal),
};
