/**
 * `quoin check-peers`: dials an old cluster's peer ports as a new member would. An import runs it as
 * a Job, because the operator's own pod has other labels, another name and other routes.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { JobReport } from "../backup/index.ts";
import { messageOf } from "../lib/caught.ts";
import { readAnyText } from "../lib/text.ts";
import { get, hostOf } from "./etcd/page.ts";

const usage =
  "usage: quoin check-peers --cluster-id=HEX [--tls-dir=DIR] [--seconds=N] [--report=FILE] URL...\n";

const options = {
  "cluster-id": { type: "string" },
  "tls-dir": { type: "string" },
  // etcd checks a peer's certificate against the reverse DNS name of its address. A new pod's name
  // appears late, and CoreDNS remembers a failed look-up for 30 s.
  seconds: { type: "string", default: "45" },
  report: { type: "string" },
} as const;

const dialMs = 5_000;

/** Resolves to the exit code: 0 every peer answers, 1 one does not, 2 bad flags. */
export async function checkPeers(args: string[]): Promise<number> {
  const line = parse(args);
  if (line?.values["cluster-id"] === undefined || line.positionals.length === 0) {
    process.stderr.write(usage);
    return 2;
  }
  const { "cluster-id": clusterId, "tls-dir": tlsDir, seconds, report: file } = line.values;
  const dialAll = async (): Promise<string[]> => {
    const found = await Promise.all(line.positionals.map((url) => dial(url, clusterId, tlsDir)));
    return found.filter((fault) => fault !== undefined);
  };
  const endMs = performance.now() + 1000 * Number(seconds);
  let faults = await dialAll();
  while (faults.length > 0 && performance.now() < endMs) faults = await sleep(1_000).then(dialAll);
  const report: JobReport = {
    outcome: faults.length === 0 ? "Succeeded" : "Failed",
    message: faults.join("; ").slice(0, 700) || "every peer answers",
    seconds: {},
  };
  process.stdout.write(`${report.message}\n`);
  if (file !== undefined) writeFileSync(file, JSON.stringify(report));
  return Number(faults.length > 0);
}

function parse(args: string[]) {
  try {
    return parseArgs({ args, options, allowPositionals: true });
  } catch (error) {
    process.stderr.write(`quoin check-peers: ${messageOf(error)}\n`);
    return undefined;
  }
}

/** Undefined if a member of this cluster answers. */
async function dial(url: string, clusterId: string, tlsDir?: string): Promise<string | undefined> {
  const signal = AbortSignal.timeout(dialMs);
  const read = (name: string): string => readAnyText(readFileSync(`${tlsDir}/${name}`));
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
