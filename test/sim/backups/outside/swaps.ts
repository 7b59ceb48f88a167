// Gives the code in src/backup a modelled outside, and puts a mutant's bug into the source as it loads.

import { registerHooks } from "node:module";
import type { BackupMutant } from "../mutants.ts";

const src = new URL("../../../../src/", import.meta.url).href;

/** By the file that replaces them. Paths are below src. */
const replaced = {
  "node.ts": ["fs", "fs/promises", "timers/promises", "crypto", "child_process", "v8"].map(
    (name) => `node:${name}`,
  ),
  "age.ts": ["age-encryption"],
  "client.ts": ["client/index.ts", "client/archive/index.ts"],
  "replay.ts": ["server/index.ts", "storage/snapshot/index.ts", "backup/verify/trial-restore.ts"],
};

/** Call it before anything of src is imported. It affects only this thread. */
export function swapModules(mutant: Omit<BackupMutant, "seed"> | undefined): void {
  registerHooks({
    resolve(specifier, context, next) {
      const { parentURL = "" } = context;
      if (!parentURL.startsWith(`${src}backup/`)) return next(specifier, context);
      const isFile = specifier.startsWith(".");
      const name = isFile ? new URL(specifier, parentURL).href.slice(src.length) : specifier;
      const [file] = Object.entries(replaced).find(([, names]) => names.includes(name)) ?? [];
      if (file === undefined) return next(specifier, context);
      return { url: new URL(file, import.meta.url).href, shortCircuit: true };
    },
    load(url, context, next) {
      const loaded = next(url, context);
      if (mutant === undefined || url !== `${src}${mutant.file}`) return loaded;
      const parts = Buffer.from(loaded.source as Uint8Array)
        .toString()
        .split(mutant.find);
      if (parts.length !== 2) throw new Error(`the text of mutant ${mutant.name} is not unique`);
      return { ...loaded, source: parts.join(mutant.put) };
    },
  });
}
