// The libraries with which an earlier commit runs.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { root } from "../checkout.ts";

/**
 * These write stored data, so a commit gets the versions that its lock file pins. It borrows the
 * other libraries from this checkout, because all of them would take 600 MB for each commit.
 * Add a library here if a new version of it breaks an earlier commit.
 */
const pinned: readonly string[] = ["rocksdb-native", "@node-rs", "age-encryption"];

const cache = join(
  process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"),
  "quoin",
  "libraries",
);

/** The entry of node_modules that holds a library: its scope, or else its name. */
const entryOf = (name: string): string => name.split("/")[0]!;

/** Commits with the same versions of these libraries share one folder. Returns its node_modules. */
function install(commit: string, dependencies: Readonly<Record<string, string>>): string {
  const manifest = JSON.stringify({ dependencies });
  const folder = join(cache, createHash("sha256").update(manifest).digest("hex").slice(0, 16));
  if (!existsSync(join(folder, "done"))) {
    mkdirSync(folder, { recursive: true });
    // npm takes from the lock file only what this shorter manifest needs.
    const script = `test -e "$0/done" && exit
      git show "$1:package-lock.json" >"$0/package-lock.json"; cd "$0"; echo "$2" >package.json
      rm -rf node_modules; npm install --ignore-scripts --no-audit --no-fund; touch done`;
    execFileSync("flock", [folder, "sh", "-ec", script, folder, commit, manifest], { cwd: root });
  }
  return join(folder, "node_modules");
}

/** The paths that the commit's node_modules links to. The first call on a machine needs npm's registry. */
export function librariesOf(commit: string): string[] {
  const { dependencies }: { dependencies: Record<string, string> } = JSON.parse(
    execFileSync("git", ["show", `${commit}:package.json`], { cwd: root, encoding: "utf8" }),
  );
  const wanted = Object.entries(dependencies).filter(([name]) => pinned.includes(entryOf(name)));
  const own = install(commit, Object.fromEntries(wanted));
  const borrowed = join(root, "node_modules");
  return [
    ...readdirSync(own).flatMap((entry) => (pinned.includes(entry) ? join(own, entry) : [])),
    ...readdirSync(borrowed).flatMap((it) => (pinned.includes(it) ? [] : join(borrowed, it))),
  ];
}

/** Gives a commit that is unpacked in `home` its node_modules. */
export function linkLibraries(commit: string, home: string): void {
  mkdirSync(join(home, "node_modules"));
  execFileSync("ln", ["-s", ...librariesOf(commit), join(home, "node_modules")]);
}
