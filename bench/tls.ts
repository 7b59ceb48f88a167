// Rates with TLS on the client and peer ports: Quoin, etcd by default, and etcd with a separate HTTP port.
//
//   npm run bench -- tls [--rounds N] [--seconds N] [--docs] [--threads]
//
// --threads compares Quoin without and with client threads, and derives the rate on more cores.

import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { Client } from "../src/client/index.ts";
import { issueLeaf, makeAuthority } from "../src/pki/index.ts";
import { rpcpb } from "../src/proto/index.ts";
import { freePorts } from "../test/free-ports.ts";
import { etcd, Member, type Program } from "../test/process/member.ts";
import { h2load } from "./h2load.ts";
import { table, writePart } from "./markdown.ts";
import {
  cpuSecondsOf,
  etcdVersion,
  exitOnSignals,
  machine,
  quoinVersion,
  shipped,
  temporaryFolder,
} from "./processes.ts";
import { label, mean } from "./report.ts";

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "2" },
    seconds: { type: "string", default: "5" },
    threads: { type: "boolean", default: false },
    docs: { type: "boolean", default: false },
  },
});
const [rounds, seconds] = [Number(values.rounds), Number(values.seconds)];
const connections = 100;
const streams = 10;
const requestsMin = 10_000;
/** Rounds that do not count. They also find how many requests fill a round. */
const warmUps = 2;
const value = randomBytes(256);

interface Subject {
  readonly name: string;
  readonly program: Program;
  readonly hasHttpPort?: boolean;
  readonly flags?: readonly string[];
}

interface Workload {
  readonly name: string;
  readonly method: string;
  readonly request: (key: Uint8Array) => Uint8Array;
  /** Sends the request once, and returns the size of the response. */
  readonly probe: (client: Client, key: Uint8Array) => Promise<number>;
}

interface Window {
  readonly rate: number;
  readonly p99Ms: number;
  readonly cpuMicros: number;
  /** Of the busiest main thread of any member, and of the busiest other thread. */
  readonly mainMicros: number;
  readonly otherMicros: number;
}

/** Gets come first, so that no server is still writing earlier puts to disk. */
const workloads: readonly Workload[] = [
  {
    name: "linearizable get",
    method: "Range",
    request: (key) => rpcpb.encodeRangeRequest(rpcpb.newRangeRequest({ key })),
    probe: async (client, key) => {
      await client.kv.put(key, value);
      return rpcpb.encodeRangeResponse(await client.kv.get(key)).length;
    },
  },
  {
    name: "put",
    method: "Put",
    request: (key) => rpcpb.encodePutRequest(rpcpb.newPutRequest({ key, value })),
    probe: async (client, key) => rpcpb.encodePutResponse(await client.kv.put(key, value)).length,
  },
];

/** Peers must show a certificate. Clients need none, because h2load cannot send one. */
function writeCertificates(folder: string): { flags: string[]; ca: Uint8Array } {
  const validity = { notBefore: new Date(), notAfter: new Date(Date.now() + 86_400_000) };
  const authority = makeAuthority({ ...validity, commonName: "bench authority" });
  const { cert, key } = issueLeaf(authority, {
    ...validity,
    commonName: "member",
    hosts: ["127.0.0.1"],
    usages: ["server", "client"],
  });
  const files = {
    cert,
    key,
    "peer-cert": cert,
    "peer-key": key,
    "peer-trusted-ca": authority.cert,
  };
  const flags = Object.entries(files).map(([name, pem]) => {
    writeFileSync(join(folder, name), pem);
    return `--${name}-file=${join(folder, name)}`;
  });
  return { flags: [...flags, "--peer-client-cert-auth"], ca: Buffer.from(authority.cert) };
}

async function startCluster(
  { program, hasHttpPort, flags: chosen = [] }: Subject,
  count: number,
  stack: AsyncDisposableStack,
): Promise<Member[]> {
  const folder = temporaryFolder(stack);
  const { flags, ca } = writeCertificates(folder);
  flags.push("--quota-backend-bytes=8589934592", "--log-level=error", ...chosen);
  const ports = await freePorts(3 * count);
  const places = Array.from({ length: count }, (_, i) => {
    const [clientPort = 0, peerPort = 0, httpPort = 0] = ports.slice(3 * i);
    const own = hasHttpPort ? [`--listen-client-http-urls=https://127.0.0.1:${httpPort}`] : [];
    return { name: `m${i}`, clientPort, peerPort, flags: [...flags, ...own] };
  });
  const initialCluster = places.map((p) => `${p.name}=https://127.0.0.1:${p.peerPort}`).join(",");
  const members = places.map((place) =>
    stack.use(new Member({ ...place, program, folder, initialCluster, tls: { ca } })),
  );
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready()));
  return members;
}

async function measure(
  members: readonly Member[],
  workload: Workload,
  requests: number,
): Promise<Window> {
  execFileSync("sync"); // the previous server's writes must not count for this one
  const cpuSeconds = (): number =>
    members.reduce((sum, { pid }) => sum + cpuSecondsOf(pid as number), 0);
  const before = cpuSeconds();
  const threadsBefore = threadMicros(members);
  const loads = members.map(async (member, i) => {
    using client = member.client();
    const key = Buffer.from(`/bench/${member.name}`);
    return await h2load({
      url: `${member.endpoint}/etcdserverpb.KV/${workload.method}`,
      request: workload.request(key),
      responseBytes: await workload.probe(client, key),
      connections: Math.floor((connections + i) / members.length),
      streams,
      requests: Math.ceil(requests / members.length),
      filePrefix: member.logFile,
    });
  });
  const timings = (await Promise.all(loads)).flat();
  const spent = [...threadMicros(members)].map(([id, micros]) => ({
    isMain: members.some(({ pid }) => pid === id),
    micros: (micros - (threadsBefore.get(id) ?? 0)) / timings.length,
  }));
  const busiest = (isMain: boolean): number =>
    Math.max(...spent.filter((thread) => thread.isMain === isMain).map(({ micros }) => micros));
  const latencies = Float64Array.from(timings, (t) => t.latencyMs).sort();
  const firstMs = timings.reduce((ms, t) => Math.min(ms, t.startMs), Number.POSITIVE_INFINITY);
  const lastMs = timings.reduce((ms, t) => Math.max(ms, t.startMs + t.latencyMs), 0);
  return {
    rate: (1000 * timings.length) / (lastMs - firstMs),
    p99Ms: latencies[Math.floor(0.99 * latencies.length)] ?? Number.NaN,
    cpuMicros: (1e6 * (cpuSeconds() - before)) / latencies.length,
    mainMicros: busiest(true),
    otherMicros: busiest(false),
  };
}

/** The CPU time of the members' threads, by thread id. A main thread has the id of its process. */
function threadMicros(members: readonly Member[]): Map<number, number> {
  const files = members.flatMap(({ pid }) => globSync(`/proc/${pid}/task/*/schedstat`));
  return new Map(
    files.map((file) => [
      Number(file.split("/")[4]),
      Number.parseInt(readFileSync(file, "utf8"), 10) / 1000,
    ]),
  );
}

/** For each row, the windows of each subject. Rounds alternate the order. */
async function measureAll(subjects: readonly Subject[]): Promise<Map<string, Window[][]>> {
  const rows = new Map<string, Window[][]>();
  for (const count of [3, 1] as const) {
    await using stack = new AsyncDisposableStack();
    const clusters: Member[][] = [];
    for (const subject of subjects) clusters.push(await startCluster(subject, count, stack));
    for (const workload of workloads) {
      console.error(`TLS: ${label(workload.name, count)}`);
      const runs = clusters.map((members) => ({ members, windows: [] as Window[] }));
      for (let round = 0; round < warmUps + rounds; round++) {
        for (const { members, windows } of round % 2 === 0 ? runs : runs.toReversed()) {
          const requests = Math.max(requestsMin, seconds * (windows.at(-1)?.rate ?? 0));
          windows.push(await measure(members, workload, requests));
        }
      }
      rows.set(
        label(workload.name, count),
        runs.map(({ windows }) => windows.slice(warmUps)),
      );
    }
  }
  return rows;
}

const meanOf = (windows: readonly Window[], key: keyof Window): number =>
  mean(windows.map((window) => window[key]));

function cellsOf(windows: readonly Window[]): string[] {
  const rates = windows.map(({ rate }) => Math.round(rate));
  return [
    `${mean(rates).toFixed(0)} (${Math.min(...rates)}-${Math.max(...rates)})`,
    meanOf(windows, "p99Ms").toFixed(0),
    meanOf(windows, "cpuMicros").toFixed(0),
  ];
}

async function compareThreads(): Promise<void> {
  const subjects = [0, 3].map((threads) => ({
    name: String(threads),
    program: shipped,
    flags: [`--quoin-client-threads=${threads}`],
  }));
  const rows = [...(await measureAll(subjects))].flatMap(([name, all]) =>
    all.map((windows, i) => {
      const [main, other] = [meanOf(windows, "mainMicros"), meanOf(windows, "otherMicros")];
      return [
        i === 0 ? name : "",
        subjects[i]?.name ?? "",
        meanOf(windows, "rate").toFixed(0),
        ...[meanOf(windows, "cpuMicros"), main, other].map((micros) => micros.toFixed(1)),
        (Math.round(1000 / Math.max(main, other)) * 1000).toFixed(0),
      ];
    }),
  );
  const micros = ["all threads", "main thread", "busiest other"].map((of) => `CPU us/op, ${of}`);
  const head = [
    "with TLS",
    "client threads",
    "op/s, measured",
    ...micros,
    "op/s on eight cores, derived",
  ];
  const text = `${table(head, rows)}\n\n\`npm run bench -- tls --threads\`; ${machine()}; ${quoinVersion()}; ${rounds} rounds of about ${seconds} s.`;
  console.log(text);
  if (values.docs) writePart("docs/performance.md", "threads", text);
}

exitOnSignals();
if (values.threads) {
  await compareThreads();
  process.exit(0);
}
const oracle = etcd();
if (oracle === undefined) {
  console.error("bench: etcd could not be built: install Go");
  process.exit(2);
}
const subjects: readonly Subject[] = [
  { name: "Quoin", program: shipped },
  { name: "etcd", program: oracle },
  { name: "etcd, separate HTTP port", program: oracle, hasHttpPort: true },
];
const rows = [...(await measureAll(subjects))];
const figures = table(
  ["workload", "server", "op/s (lowest-highest round)", "p99 ms", "CPU us/op"],
  rows.flatMap(([name, all]) =>
    all.map((windows, i) => [i === 0 ? name : "", subjects[i]?.name ?? "", ...cellsOf(windows)]),
  ),
);
const ratios = table(
  [
    "Quoin's rate with TLS, as a multiple of",
    "etcd by default",
    "etcd with `--listen-client-http-urls`",
  ],
  rows.map(([name, [ours = [], ...others]]) => [
    name,
    ...others.map((theirs) => `${(meanOf(ours, "rate") / meanOf(theirs, "rate")).toFixed(1)}x`),
  ]),
);
const text = `${figures}\n\n${machine()}; ${etcdVersion(oracle)}; ${quoinVersion()}; ${rounds} rounds of about ${seconds} s.`;
console.log(`${ratios}\n\n${text}`);
if (values.docs) {
  writePart("docs/performance.md", "tls", text);
  writePart("README.md", "tls", ratios);
}
