/**
 * `quoin check-peers`: dials the peer ports of an etcd that is to be imported, as a new member
 * would. The operator runs it as a Job, because its own pod has other labels, another name and
 * other routes than a member.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { JobReport } from "../backup/index.ts";
import {
  flag,
  type Invocation,
  type Program,
  processOutput,
  runProgram,
  UsageError,
} from "../cli/index.ts";
import { messageOf } from "../lib/caught.ts";
import { readKeyText } from "../lib/text/text.ts";
import { get, hostOf } from "./etcd/page.ts";

const program: Program = {
  name: "quoin check-peers",
  short: "Dial the peer ports of an etcd, as the Job of an import does",
  arguments: "--cluster-id=HEX URL...",
  flags: [
    flag("--cluster-id=HEX", "the cluster that must answer", { required: true }),
    flag("--tls-dir=DIR", "a folder with ca.crt, tls.crt and tls.key"),
    // etcd checks a peer's certificate against the reverse DNS name of its address. A new pod's name
    // appears late, and CoreDNS remembers a failed lookup for 30 s.
    flag("--seconds=N", "try for this long", { default: "45" }),
    flag("--report=FILE", "write a JSON report there"),
  ],
  commands: [],
  run,
  refuse: ({ message }, hint) => {
    processOutput.error(`quoin check-peers: ${message}\n${hint}\n`);
    return 2;
  },
};

const dialMs = 5_000;

/** Resolves to the exit code: 0 every peer answers, 1 one does not, 2 bad flags. */
export const checkPeers = (argv: string[], env: NodeJS.ProcessEnv): Promise<number> =>
  runProgram(program, argv, env, processOutput);

async function run({ args, flags, out }: Invocation): Promise<number> {
  if (args.length === 0) throw new UsageError("name the peers' URLs");
  const clusterId = flags.string("cluster-id");
  const tlsDir = flags.string("tls-dir");
  const file = flags.string("report");
  const dialAll = async (): Promise<string[]> => {
    const found = await Promise.all(args.map((url) => dial(url, clusterId, tlsDir)));
    return found.filter((fault) => fault !== undefined);
  };
  const endMs = performance.now() + 1000 * Number(flags.string("seconds"));
  let faults = await dialAll();
  while (faults.length > 0 && performance.now() < endMs) faults = await sleep(1_000).then(dialAll);
  const report: JobReport = {
    outcome: faults.length === 0 ? "Succeeded" : "Failed",
    message: faults.join("; ").slice(0, 700) || "every peer answers",
    seconds: {},
  };
  const json = JSON.stringify(report);
  // The operator reads the report from the log if Kubernetes has cut the file.
  out.text(`${file === "" ? report.message : json}\n`);
  if (file !== "") writeFileSync(file, json);
  return Number(faults.length > 0);
}

/** Undefined if a member of this cluster answers. */
async function dial(url: string, clusterId: string, tlsDir: string): Promise<string | undefined> {
  const signal = AbortSignal.timeout(dialMs);
  const read = (name: string): string => readKeyText(readFileSync(`${tlsDir}/${name}`));
  try {
    const tls = tlsDir
      ? { ca: read("ca.crt"), cert: read("tls.crt"), key: read("tls.key"), serverName: hostOf(url) }
      : undefined;
    const response = await get(`${url}/members`, tls, signal);
    response.destroy();
    if (response.headers["x-etcd-cluster-id"] === clusterId) return undefined;
    return `${url} is no peer port of cluster ${clusterId}`;
  } catch (error) {
    return `${url}: ${signal.aborted ? `no answer within ${dialMs} ms` : messageOf(error)}`;
  }
}
