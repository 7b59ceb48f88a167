// Replaces Node's files, timers, randomness and child processes. What is not here fails to import.

import { EventEmitter } from "node:events";
import { encodeReport } from "../../../../src/backup/report.ts";
import type { Program } from "../program.ts";
import { running } from "./running.ts";

export { createHash } from "node:crypto";

export function randomBytes(length: number): Buffer {
  const { random } = running().world;
  return Buffer.from(Array.from({ length }, () => random.below(256)));
}

export const setFlagsFromString = (): void => {};

/** That of node:timers/promises. */
export function setTimeout(
  ms: number,
  _value?: undefined,
  { signal }: { signal?: AbortSignal } = {},
): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const timer = globalThis.setTimeout(() => {
      signal?.removeEventListener("abort", abort);
      resolve();
    }, ms);
    const abort = (): void => {
      clearTimeout(timer);
      reject(signal?.reason);
    };
    signal?.addEventListener("abort", abort, { once: true });
  });
}

/** One object, because a standby asks five times a second for a file that is not there. */
const noSuchFile = Object.assign(new Error("ENOENT: no such file"), { code: "ENOENT" });

export function readFileSync(path: string, encoding?: "utf8"): string | Buffer {
  const text = running().files.read(path);
  if (text === undefined) throw noSuchFile;
  return encoding === undefined ? Buffer.from(text) : text;
}

export function statSync(path: string): { size: number; mtimeMs: number } {
  const size = readFileSync(path).length;
  return { size, mtimeMs: running().files.modifiedMs(path) ?? 0 };
}

export const existsSync = (path: string): boolean => running().files.exists(path);
export const constants = { W_OK: 2 };
export const accessSync = (): void => {};
export const rmSync = (path: string): void => running().files.remove(path);
export const unlinkSync = rmSync;

export const readFile = async (path: string, encoding?: "utf8") => readFileSync(path, encoding);
export const writeFile = async (path: string, text: string) => running().files.write(path, text);
export const rm = async (path: string) => rmSync(path);
export const stat = async (path: string) => statSync(path);
export const readdir = async (dir: string) => running().files.list(dir);
export const statfs = async () => ({ bavail: 2 ** 30, frsize: 4096 });

/** The only child is the archiver's `quoin backup save`. */
export function spawn(
  _program: string,
  argv: readonly string[],
  { env }: { env: Record<string, string> },
): EventEmitter {
  const parent = running();
  const child: Program = parent.spawn(argv.slice(argv.indexOf("backup") + 1), env);
  const stdout = Object.assign(new EventEmitter(), { setEncoding: () => stdout });
  const handle = Object.assign(new EventEmitter(), { stdout, kill: () => child.terminate() });
  void child.ended.then((report) =>
    parent.world.after(1, parent, () => {
      if (report === undefined) return void handle.emit("close", null, "SIGKILL");
      stdout.emit("data", encodeReport(report));
      handle.emit("close", report.outcome === "Succeeded" ? 0 : 1, null);
    }),
  );
  return handle;
}
