// Whether tests can mount file systems and make namespaces. Root cannot in a plain container.

import { spawnSync } from "node:child_process";

export function mayMount(): boolean {
  return spawnSync("unshare", ["--mount", "mount", "-t", "tmpfs", "trial", "/tmp"]).status === 0;
}
