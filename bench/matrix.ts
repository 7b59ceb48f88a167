// The rows of the benchmark: a workload of e2e/tools/bench and the aim for it.

export interface Sizes {
  /** Keys of 256 bytes that put and get draw from. */
  readonly keys: number;
  /** Objects of 1 KiB that the Kubernetes write updates. */
  readonly objects: number;
  /** Keys of 1 KiB in the short and in the long list. */
  readonly listKeys: number;
  readonly pageKeys: number;
  readonly watchers: number;
  readonly leases: number;
  /** Leases that run out at once. */
  readonly expiring: number;
}

export const fullSizes: Sizes = {
  keys: 100_000,
  objects: 20_000,
  listKeys: 10_000,
  pageKeys: 150_000,
  watchers: 10_000,
  leases: 10_000,
  expiring: 30_000,
};

export const quickSizes: Sizes = {
  keys: 10_000,
  objects: 5_000,
  listKeys: 10_000,
  pageKeys: 20_000,
  watchers: 1_000,
  leases: 1_000,
  expiring: 3_000,
};

export interface Aim {
  /** At least this many times etcd's rate. */
  readonly rate: number;
  /** At most this part of etcd's CPU per operation. */
  readonly cpu?: number;
  /** At most this part of etcd's p99. Default: 1. */
  readonly p99?: number;
}

export type MemberCount = 1 | 3;

/**
 * With TLS, etcd serves gRPC through Go's general HTTP server. A separate HTTP port lets it use
 * gRPC's own server, which is faster.
 */
export const allPorts = ["tls", "tlsWithHttpPort", "plain"] as const;
export type Ports = (typeof allPorts)[number];

export interface Row {
  readonly name: string;
  /** The name of a workload of e2e/tools/bench. */
  readonly workload: string;
  readonly clients: number;
  readonly conns: number;
  /** The timed requests use the load generator's own gRPC client instead of etcd's. */
  readonly isLight?: boolean;
  /** Two other busy processes run for each core. Each process has its own cgroup, if that is allowed. */
  readonly isBusy?: boolean;
  /** Which of three members the first connection is to; default: the leader. */
  readonly at?: "follower";
  readonly flags: (sizes: Sizes) => readonly string[];
  /** Default: plain. */
  readonly ports?: Ports;
  /** Sizes of the clusters it runs on. */
  readonly members: readonly MemberCount[];
  /** It gets new clusters and long windows. */
  readonly isHeadline?: boolean;
  readonly aim?: Aim;
  /** Replaces `aim` on one member. */
  readonly aimAlone?: Aim;
}

const both: readonly MemberCount[] = [1, 3];
const alone: readonly MemberCount[] = [1];
const one = { clients: 1, conns: 1, members: both };
const thousand = { clients: 1000, conns: 100, isLight: true, members: both };

const keys: Row["flags"] = (s) => ["-key-space", `${s.keys}`];
const objects: Row["flags"] = (s) => ["-key-space", `${s.objects}`, "-value-size", "1024"];

const put = { workload: "put", flags: keys };
const get = { workload: "get", flags: keys };
const write = { workload: "k8s", flags: objects };
const puts = { name: "put, 1000 clients", ...put, ...thousand };
const gets = { name: "linearizable get, 1000 clients", ...get, ...thousand };
const writes = { name: "Kubernetes write, 1000 clients", ...write, ...thousand };
const lonePut = { name: "put, 1 client", ...put, ...one };
const atFollower = { ...one, at: "follower", members: [3] } as const;

/** Values of 1 KiB. */
function list(name: string, workload: string, count: keyof Sizes): Row {
  const flags: Row["flags"] = (s) => ["-key-space", `${s[count]}`, "-value-size", "1024"];
  return { name, workload, ...one, isLight: true, flags };
}

function fanOut(name: string, workload: string): Row {
  const flags: Row["flags"] = (s) => ["-watchers", `${s.watchers}`];
  return { name, workload, ...one, conns: 100, isLight: true, flags, aim: { rate: 3 } };
}

const withTls = (row: Row): Row => ({ ...row, name: `TLS: ${row.name}`, ports: "tls" });
const withHttpPort = (row: Row): Row => ({
  ...row,
  name: `TLS, separate HTTP port: ${row.name}`,
  ports: "tlsWithHttpPort",
});

/**
 * Rows that share a cluster run in this order. Workloads that leave much data come last.
 * A thousand clients come before one, so that V8 has compiled the code by then.
 */
export const rows: readonly Row[] = [
  withTls({
    ...puts,
    isHeadline: true,
    aim: { rate: 5, cpu: 1 / 6 },
    aimAlone: { rate: 6, cpu: 1 / 6 },
  }),
  withTls({ ...gets, isHeadline: true, aim: { rate: 8 } }),
  withTls({ ...writes, isHeadline: true, aim: { rate: 3, p99: 0.7 }, aimAlone: { rate: 4 } }),
  withTls({
    name: "new connection, 20 clients",
    workload: "connect",
    ...one,
    clients: 20,
    flags: () => [],
    aim: { rate: 1.3 },
  }),
  withHttpPort({ ...puts, members: [3] }),
  withHttpPort({ ...gets, members: [3] }),
  { ...puts, aim: { rate: 2.5, cpu: 0.3 } },
  { ...puts, name: "put, 1000 of etcd's clients", isLight: false },
  { ...lonePut, members: [1], aim: { rate: 1.3 } },
  { ...lonePut, members: [3], aim: { rate: 1.1 } },
  { name: "put, 1 client at a follower", ...put, ...atFollower },
  { ...lonePut, name: "put, 1 client, busy machine", isBusy: true, aim: { rate: 1 / 1.1 } },
  { ...gets, aim: { rate: 3 } },
  { name: "linearizable get, 1 client", ...get, ...one },
  { name: "linearizable get, 1 client at a follower", ...get, ...atFollower },
  { ...gets, name: "serializable get, 1000 clients", workload: "sget", members: alone },
  writes,
  { name: "Kubernetes write, 1 client", ...write, ...one },
  { ...list("list of 10k keys", "list10k", "listKeys"), isHeadline: true, aim: { rate: 3 } },
  { ...list("150k keys by pages of 10,000", "page10k", "pageKeys"), aim: { rate: 3 } },
  { ...list("150k keys by pages of 500", "page500", "pageKeys"), members: alone, aim: { rate: 3 } },
  {
    ...list("150k keys by RangeStream", "rangestream", "pageKeys"),
    members: alone,
    isLight: false,
  },
  { ...list("count of 150k keys", "count", "pageKeys"), members: alone },
  { ...fanOut("watch fan-out to 10k", "fanout"), isHeadline: true },
  { ...fanOut("watch fan-out to 10k, prevKV", "fanoutprev"), members: alone },
  {
    name: "keep-alive of 10k leases",
    workload: "keepalive",
    ...thousand,
    flags: (s) => ["-leases", `${s.leases}`],
    aim: { rate: 3 },
  },
  {
    name: "30k leases expire at once",
    workload: "expiry",
    ...one,
    conns: 3,
    flags: (s) => ["-leases", `${s.expiring}`],
  },
  {
    name: "put of 1 MiB, 64 clients",
    workload: "largeput",
    clients: 64,
    conns: 8,
    members: alone,
    flags: () => ["-key-space", "64", "-value-size", `${1 << 20}`],
    aim: { rate: 1.2 },
  },
];
