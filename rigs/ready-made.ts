// Programs that the tests take from conda-forge. e2e/cluster/programs.sh pins their versions.

import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { root } from "./checkout.ts";

const programs = (argument: string): string =>
  execFileSync("bash", [join(root, "e2e/cluster/programs.sh"), argument], {
    env: { ...process.env, PROGRAMS: "ready-made" },
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
  }).trim();

/** Installs the package if needed, and returns the folder of its programs. */
export const readyMade = (name: "compose" | "minio" | "seaweedfs"): string => programs(name);

/** Why `readyMade` cannot install anything. False if it can. */
export const lacksConda = (): string | false =>
  programs("--source") !== "conda-forge" && "needs micromamba, mamba or conda, on x86-64";
