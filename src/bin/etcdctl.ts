// `quoin ctl`, also named `etcdctl`. It loads the storage engine only for the commands on snapshot
// files that older versions of etcdctl had.

import { runEtcdctl } from "../ctl/index.ts";

export async function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  if (env["ETCDCTL_API"] === "2") return (await import("./etcdctl-v2.ts")).main(argv, env);
  return runEtcdctl(argv, env, async () =>
    (await import("../assembly/offline/snapshot-work.ts")).snapshotFileWork(),
  );
}
