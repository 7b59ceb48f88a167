// The launcher of the bundled etcdctl. It is built as CommonJS, which starts faster than an ES module.

import { exitDespiteLookups } from "../../src/assembly/process/exit.ts";
import { keepHangupIgnored } from "../../src/bin/hangup.ts";
import { loadEtcdctl } from "./program.ts";

keepHangupIgnored();
exitDespiteLookups();
const snapshotWork = async () =>
  (await import("../../src/assembly/offline/snapshot-work.ts")).snapshotFileWork();

async function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  if (env["ETCDCTL_API"] === "2")
    return (await import("../../src/bin/etcdctl-v2.ts")).main(argv, env);
  return loadEtcdctl(__dirname).runEtcdctl(argv, env, snapshotWork);
}

void main(process.argv.slice(2), process.env)
  // Writes to pipes are synchronous on Linux: see quoin.ts.
  .then((code) => process.exit(code));
