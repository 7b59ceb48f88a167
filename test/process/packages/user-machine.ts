// What a user of our packages has: a Node of some version, npm or pnpm, and a registry.

import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { root } from "../../../rigs/checkout.ts";

/** `npm run test:all` and `npm run test:packages` set this variable. It adds the slowest cases. */
export const isFullRun = process.env["QUOIN_TEST_PACKAGES"] === "all";

/** The oldest Node that `engines` allows. */
export const oldestNode = "26.0.0";

/** Resolves to the standard output. If the command fails, the error holds both outputs. */
export function run(
  command: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
): Promise<string> {
  const [file = "", ...args] = command;
  return new Promise((resolve, reject) => {
    execFile(file, args, { cwd, env, timeout: 540_000 }, (error, stdout) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${error.message}\n${stdout}`));
    });
  });
}

/** Our environment with `nodeFolder` first in PATH, and without what `npm test` adds to it. */
export function userEnvironment(nodeFolder?: string): NodeJS.ProcessEnv {
  const addedByNpm = /^(npm_(?!config_(registry|cache|userconfig|cafile)$)|INIT_CWD$|NODE_TEST_)/;
  const kept = Object.entries(process.env).filter(([name]) => !addedByNpm.test(name));
  const path = (process.env["PATH"] ?? "").split(":").filter((it) => !it.startsWith(`${root}/`));
  return {
    ...Object.fromEntries(kept),
    PATH: (nodeFolder === undefined ? path : [nodeFolder, ...path]).join(":"),
    npm_config_prefer_offline: "true",
    npm_config_audit: "false",
    npm_config_update_notifier: "false",
  };
}

/** The folder of an unpacked package of the registry. It is fetched once and kept in the cache. */
export async function fetchPackage(name: string, version: string): Promise<string> {
  const cache = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "quoin", "npm");
  const folder = join(cache, `${name}-${version}`);
  if (existsSync(folder)) return folder;
  mkdirSync(cache, { recursive: true });
  const scratch = mkdtempSync(join(cache, "fetch-"));
  try {
    const env = userEnvironment();
    const file = await run(["npm", "pack", "--silent", `${name}@${version}`], scratch, env);
    await run(["tar", "xf", file.trim(), "--exclude=package/include"], scratch, env);
    renameSync(join(scratch, "package"), folder);
  } catch (error) {
    // Another test file may have fetched the same package meanwhile.
    if (!existsSync(folder)) throw error;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
  return folder;
}

/** The environment of a user who has this version of Node. */
export async function withNode(version: string): Promise<NodeJS.ProcessEnv> {
  return userEnvironment(join(await fetchPackage(`node-linux-${process.arch}`, version), "bin"));
}

/** Packs the package in `folder` and resolves to the tarball's path. */
export async function pack(folder: string, into: string, env: NodeJS.ProcessEnv): Promise<string> {
  const file = await run(["npm", "pack", "--silent", "--pack-destination", into], folder, env);
  return join(into, file.trim());
}
