// `etcdutl defrag`: frees the unused disk space of a stopped member.

import { type Command, CommandError, exitCode, goMessageOf } from "../../../cli/index.ts";
import type { LoadDataDirWork } from "./data-dir.ts";

export const defragCommand = (load: LoadDataDirWork): Command => ({
  use: "defrag",
  flags: [
    {
      name: "data-dir",
      type: "string",
      default: "",
      usage: "data directory of a stopped member",
      required: true,
    },
  ],
  run: async ({ flags }) => {
    const dataDir = flags.string("data-dir");
    const work = await load();
    try {
      await work.defrag(dataDir);
    } catch (error) {
      const text = `Failed to defragment etcd data[${dataDir}] (${goMessageOf(error)})`;
      throw new CommandError(exitCode.error, text);
    }
  },
});
