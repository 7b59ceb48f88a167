// The JavaScript that is bundled into each single-file program to start it and to load its addons.

import { writeFileSync } from "node:fs";
import { getRawAsset } from "node:sea";
import { loadKoffi } from "../../../src/assembly/koffi.ts";
import { exitDespiteLookups } from "../../../src/assembly/process/exit.ts";
import { keepHangupIgnored } from "../../../src/bin/hangup.ts";

type Main = (argv: string[], env: NodeJS.ProcessEnv) => Promise<number>;

/** The empty file in memory that launcher.c has opened for koffi. A child does not have it. */
const koffiFd = Number(process.env["QUOIN_KOFFI_FD"]);
delete process.env["QUOIN_KOFFI_FD"];

/** Runs the program and exits with its code. */
export function start(main: Main): void {
  const { env } = process;
  // The launcher's values are for this process. A child does not have the files in LD_PRELOAD.
  for (const name of ["LD_PRELOAD", "NODE_OPTIONS"]) {
    const callers = env[`QUOIN_${name}`];
    delete env[`QUOIN_${name}`];
    if (callers === undefined) delete env[name];
    else env[name] = callers;
  }
  keepHangupIgnored();
  exitDespiteLookups();
  void main(process.argv.slice(2), env).then((code) => process.exit(code));
}

/** Loads an embedded native addon through a file in memory, so no folder has to be writable. */
export function loadAddon(name: string): unknown {
  const fd = name.endsWith("/koffi.node") ? koffiFd : createMemoryFile(name);
  if (fd < 0) throw new Error(`cannot load ${name}: memfd_create failed`);
  writeFileSync(fd, new Uint8Array(getRawAsset(name)));
  // The file stays open. The linker identifies a library by its path, so the number must not be reused.
  const addon = { exports: {} };
  process.dlopen(addon, `/proc/self/fd/${fd}`);
  return addon.exports;
}

function createMemoryFile(name: string): number {
  const create = loadKoffi()
    .load(null)
    .func("int memfd_create(const char *name, unsigned int flags)");
  const closeOnExec = 1;
  return create(name, closeOnExec) as number;
}
