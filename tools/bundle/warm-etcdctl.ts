// warm-etcdctl.ts FOLDER: runs common commands of the bundled etcdctl against a stub server, and saves V8's
// code cache. Later runs then need not compile the functions that these commands use.

import { writeFileSync } from "node:fs";
import type { Revision } from "../../src/core/types.ts";
import { createClock } from "../../src/io/index.ts";
import type { Logger } from "../../src/ports/index.ts";
import { mvccpb, rpcpb } from "../../src/proto/index.ts";
import { type Method, RpcServer } from "../../src/rpc/index.ts";
import { etcdctlFiles, loadEtcdctl } from "./program.ts";

const silent: Logger = {
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
  child: () => silent,
};

/** A response with a key, so that the code that prints keys runs too. */
const { newResponseHeader, encodeRangeResponse, newRangeResponse } = rpcpb;
const header = newResponseHeader({ revision: 1 as Revision });
const kvs = [mvccpb.newKeyValue({ key: Buffer.from("k"), value: Buffer.from("v") })];
const range = encodeRangeResponse(newRangeResponse({ header, kvs, count: 1 }));
const empty = Buffer.alloc(0);

const answer = (message: Uint8Array): Method => ({
  kind: "unary",
  handle: (_, call) => call.respond(message),
});
const methods = new Map<string, Method>([
  ["/etcdserverpb.KV/Range", answer(range)],
  ["/etcdserverpb.KV/Put", answer(empty)],
  ["/etcdserverpb.KV/DeleteRange", answer(empty)],
  ["/etcdserverpb.Lease/LeaseGrant", answer(empty)],
  ["/etcdserverpb.Cluster/MemberList", answer(empty)],
  ["/etcdserverpb.Maintenance/Status", answer(empty)],
  ["/etcdserverpb.Maintenance/Alarm", answer(empty)],
]);
const commands = [
  "version",
  "put k v",
  "del k",
  "lease grant 60",
  "member list",
  "endpoint status",
  "endpoint health",
  "get k -w json",
  "get k",
];

const noFiles = (): never => {
  throw new Error("none of these commands works on files");
};

const [folder = ""] = process.argv.slice(2);
const server = new RpcServer({ methods, clock: createClock(), logger: silent });
const { address } = await server.listen({ host: "127.0.0.1", port: 0 });
const { script, runEtcdctl } = loadEtcdctl(folder);
for (const command of commands) {
  const env = { ETCDCTL_ENDPOINTS: address };
  const code = await runEtcdctl(command.split(" "), env, noFiles);
  if (code !== 0) throw new Error(`etcdctl ${command}: exit code ${code}`);
}
writeFileSync(`${folder}/${etcdctlFiles.cache}`, script.createCachedData());
await server.close();
