// `quoin util`, also named `etcdutl`. It loads the storage and boot code only for commands that need
// it.

import { runEtcdutl } from "../ctl/index.ts";

export const main = (argv: string[], env: NodeJS.ProcessEnv): Promise<number> =>
  runEtcdutl(argv, env, async () =>
    (await import("../assembly/offline/util-work.ts")).utilWork(env),
  );
