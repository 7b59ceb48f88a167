// The version that etcdctl and etcdutl report, and their `version` command.

import type { Command } from "../cli/index.ts";

/** The etcd release that these programs match. Other tools choose features by this version. */
export const etcdVersion = "3.7.4";
export const apiVersion = "3.7";

export const versionCommand = (program: string): Command => ({
  use: "version",
  run: async ({ out }) => {
    out.text(`${program} version: ${etcdVersion}\nAPI version: ${apiVersion}\n`);
  },
});
