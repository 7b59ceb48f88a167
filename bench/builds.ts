// Builds the packages that a run compares. Each has its own launcher, whose settings affect the figures.

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { root } from "../rigs/checkout.ts";
import { linkLibraries } from "../rigs/members/libraries.ts";
import type { Program } from "../rigs/members/member.ts";
import { packageQuoin } from "../rigs/members/package-quoin.ts";
import { refuse, temporaryFolder } from "./processes.ts";

/** For `parseFlags`. */
export const buildOptions = {
  commit: { type: "string", multiple: true },
  checkout: { type: "string", multiple: true },
} as const;

interface BuildFlags {
  readonly commit?: readonly string[];
  readonly checkout?: readonly string[];
  readonly docs?: boolean;
}

function unpackCommit(commit: string, folder: string): string {
  const paths = ["src", "bin", "tools/bundle", "package.json", "tsconfig.json"];
  const tar = spawnSync("git", ["archive", commit, ...paths], { cwd: root, maxBuffer: 64 << 20 });
  if (tar.status !== 0)
    refuse(`--commit is ${commit}; give a commit of Quoin (${String(tar.stderr).trim()})`);
  execFileSync("tar", ["-x", "-C", folder], { input: tar.stdout });
  linkLibraries(commit, folder);
  return folder;
}

function checkedFolder(checkout: string): string {
  if (["bin/quoin", "node_modules"].every((path) => existsSync(join(checkout, path))))
    return resolve(checkout);
  refuse(`--checkout is ${checkout}; give a checkout of Quoin in which npm ci has run`);
}

/** The server of this checkout, and then those of the others. Their files are removed with the stack. */
export async function buildServers(
  { commit = [], checkout = [], docs }: BuildFlags,
  stack: AsyncDisposableStack,
): Promise<[Program, ...Program[]]> {
  if (docs && commit.length + checkout.length > 0)
    refuse("--docs records only this checkout; run it without --commit and --checkout");
  const others = new Map([
    ...commit.map((name) => [name, unpackCommit(name, temporaryFolder(stack))] as const),
    ...checkout.map(checkedFolder).map((folder) => [folder, folder] as const),
  ]);
  const build = async (name: string, sources: string): Promise<Program> => {
    console.error(`building ${name}`);
    const launchers = await packageQuoin(temporaryFolder(stack), sources);
    return { name, command: [join(launchers, "quoin"), "server"] };
  };
  const servers: [Program, ...Program[]] = [await build("quoin", root)];
  for (const [name, sources] of others) servers.push(await build(name, sources));
  return servers;
}
