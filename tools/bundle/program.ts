// Loads the bundled etcdctl or server. Each is one script with V8's code cache for it.

import { readFileSync } from "node:fs";
import { Script } from "node:vm";
import type { main } from "../../src/assembly/main.ts";
import type { runEtcdctl } from "../../src/ctl/index.ts";

/** Both files are next to the launcher. The script is a function expression. */
export interface ProgramFiles {
  readonly script: string;
  readonly cache: string;
}

export const etcdctlFiles: ProgramFiles = {
  script: "etcdctl-program.cjs",
  cache: "etcdctl-program.cache",
};
export const serverFiles: ProgramFiles = {
  script: "server-program.cjs",
  cache: "server-program.cache",
};

type Loaded<Exports> = Exports & { readonly script: Script };
type Require = (name: string) => unknown;

export const loadEtcdctl = (folder: string): Loaded<{ runEtcdctl: typeof runEtcdctl }> =>
  load(folder, etcdctlFiles, lazyBuiltin);

/** `require` must find the packages that are not in the script. */
export const loadServer = (folder: string, require: Require): Loaded<{ main: typeof main }> =>
  load(folder, serverFiles, require);

/** If the cache is missing or is from another build of Node, V8 compiles the script instead. */
function load<Exports>(folder: string, files: ProgramFiles, require: Require): Loaded<Exports> {
  const filename = `${folder}/${files.script}`;
  const source = readFileSync(filename);
  const cachedData = cacheAt(`${folder}/${files.cache}`);
  // The bundle is ASCII; as latin1 it stays one byte a character.
  const script = new Script(source.toString("latin1"), { filename, cachedData });
  free(source);
  if (cachedData !== undefined) free(cachedData);
  const module = {} as { exports: Exports };
  script.runInThisContext()(module, require);
  return { script, ...module.exports };
}

/** Frees a file's buffer now, because an idle member may never collect it. Node's shared pool stays. */
function free({ buffer, length }: Buffer): void {
  if (length === buffer.byteLength) (buffer as ArrayBuffer).transfer(0);
}

function cacheAt(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch {
    return undefined;
  }
}

/** etcdctl's script requires the Node modules of all commands. This proxy loads each on first use. */
const lazyBuiltin = (name: string): object =>
  new Proxy({}, { get: (_, key) => Reflect.get(process.getBuiltinModule(name) as object, key) });
