// The heavy operations, grouped by the content of the member that they run on.

import { randomBytes } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import {
  type Client,
  compare,
  keyRange,
  type LeaseId,
  leaseId,
  type Method,
  methods,
  op,
  type Revision,
  SortOrder,
  SortTarget,
} from "../src/client/index.ts";
import { openBidi } from "../src/client/stream.ts";
import { rpcpb } from "../src/proto/index.ts";

export interface Stage {
  readonly client: Client;
  readonly endpoint: string;
}

export interface Row {
  readonly name: string;
  readonly run: (stage: Stage) => Promise<unknown>;
  /** Later rows need its effect, so it runs even if it is filtered out. */
  readonly isNeeded?: boolean;
  /** The threshold of the operation's time. */
  readonly timesEtcd?: number;
}

/** Rows that run on one member, in order. */
export interface Scene {
  readonly isV2?: boolean;
  readonly fill: (stage: Stage) => Promise<unknown>;
  readonly rows: readonly Row[];
}

const manyKeys = 400_000;
const keyOf = (n: number): string => `/k/${String(n).padStart(36, "0")}`;
const all = keyRange("/k/", { prefix: true });
const span = (from: number, keys: number) =>
  keyRange(keyOf(from), { rangeEnd: keyOf(from + keys) });
const theLease = leaseId(1n);

/** Skips the decoding of a response, which would compete with the member for the processor. */
const undecoded = <Q>(method: Method<Q, unknown>): Method<Q, number> => ({
  ...method,
  decode: (bytes) => bytes.length,
});

const range = ({ client }: Stage, request: Partial<rpcpb.RangeRequest>) =>
  client.call(undecoded(methods.range), rpcpb.newRangeRequest(request));

const txn = ({ client }: Stage, request: Partial<rpcpb.TxnRequest>) =>
  client.call(undecoded(methods.txn), rpcpb.newTxnRequest(request));

const rangeOp = (request: Partial<rpcpb.RangeRequest>): rpcpb.RequestOp =>
  rpcpb.newRequestOp({ requestRange: rpcpb.newRangeRequest(request) });

const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));

/** Calls `send` for 0 to `count` - 1, with `width` calls in flight. */
async function inParallel(count: number, width: number, send: (n: number) => Promise<unknown>) {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await send(next++);
  };
  await Promise.all(times(width, work));
}

function fill({ client }: Stage, keys: number, bytes: number, leaseOf?: (n: number) => LeaseId) {
  const perTxn = Math.min(100, Math.ceil(500_000 / bytes));
  return inParallel(keys / perTxn, 8, (batch) => {
    const values = randomBytes(perTxn * bytes);
    const success = times(perTxn, (i) => {
      const n = batch * perTxn + i;
      const value = values.subarray(i * bytes, (i + 1) * bytes);
      return op.put(keyOf(n), value, leaseOf === undefined ? {} : { lease: leaseOf(n) });
    });
    return client.call(undecoded(methods.txn), rpcpb.newTxnRequest({ success }));
  });
}

/** Watches all keys, runs `then`, and waits for `bytes` of responses. */
async function watch(
  { client }: Stage,
  request: Partial<rpcpb.WatchCreateRequest>,
  bytes: number,
  then?: () => Promise<unknown>,
): Promise<void> {
  using stream = await openBidi(client, undecoded(methods.watch));
  const createRequest = rpcpb.newWatchCreateRequest({ ...all, ...request });
  stream.send(rpcpb.newWatchRequest({ createRequest }));
  let received = 0;
  for await (const length of stream) {
    if (received === 0) await then?.();
    received += length;
    if (received >= bytes) return;
  }
}

async function createWatchers({ client }: Stage, count: number): Promise<void> {
  using stream = await client.watch.open();
  for (let n = 0; n < count; n++) stream.create(span(n, 10));
  let created = 0;
  for await (const _ of stream) if (++created === count) return;
}

const revisionOf = async ({ client }: Stage): Promise<number> =>
  (await client.kv.put("mark", "")).header?.revision ?? 0;

const compact = async (stage: Stage) =>
  stage.client.kv.compact(await revisionOf(stage), { physical: true });

async function save({ client }: Stage): Promise<void> {
  for await (const _ of client.maintenance.snapshot());
}

const small: Scene = {
  async fill(stage) {
    await stage.client.lease.grant(3600, { id: theLease });
    await fill(stage, manyKeys, 256, () => theLease);
  },
  rows: [
    { name: "no heavy operation", run: () => setTimeout(1000) },
    { name: "range of 400,000 keys", run: (stage) => range(stage, all) },
    {
      name: "50 ranges of 10,000 keys at once",
      run: (stage) => Promise.all(times(50, (i) => range(stage, span(i * 1000, 10_000)))),
    },
    {
      name: "txn of 128 ranges of 1000 keys",
      run: (stage) => txn(stage, { success: times(128, (i) => rangeOp(span(i * 1000, 1000))) }),
    },
    {
      name: "txn of 16 ranges of 100,000 keys, sorted by value",
      run(stage) {
        const order = { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.DESCEND, limit: 1000 };
        return txn(stage, { success: times(16, () => rangeOp({ ...span(0, 100_000), ...order })) });
      },
    },
    {
      name: "put after a compare of 400,000 values",
      run: (stage) =>
        txn(stage, {
          compare: [{ ...compare.value("", "!=", "x"), ...all }],
          success: [op.put("compared", "")],
        }),
    },
    {
      name: "nested txn of 27,000 puts",
      run(stage) {
        const puts = (n: number) => op.txn({ success: times(30, (i) => op.put(`n${n}.${i}`, "")) });
        const middle = (n: number) => op.txn({ success: times(30, (i) => puts(30 * n + i)) });
        return txn(stage, { success: times(30, middle) });
      },
    },
    {
      name: "time to live of a lease with its 400,000 keys",
      run: ({ client }) =>
        client.call(undecoded(methods.leaseTimeToLive), { id: theLease, keys: true }),
    },
    {
      name: "hash of 400,000 keys",
      run: ({ client, endpoint }) => client.maintenance.hashKv(endpoint),
    },
    { name: "snapshot of 400,000 keys", run: save },
    {
      name: "watch of 100,000 past events",
      run: (stage) => watch(stage, { ...span(0, 100_000), startRevision: 1 as Revision }, 256e5),
    },
    { name: "creation of 10,000 watchers", run: (stage) => createWatchers(stage, 10_000) },
    {
      name: "revocation of a lease with 400,000 keys",
      run: ({ client }) => client.lease.revoke(theLease),
      isNeeded: true,
    },
    { name: "compaction of 800,000 rows", run: compact },
  ],
};

const deleted: Scene = {
  fill: (stage) => fill(stage, manyKeys, 256),
  rows: [
    {
      name: "delete of 400,000 keys, with a watcher",
      run: (stage) =>
        watch(stage, {}, 39 * manyKeys, () => stage.client.kv.delete("/k/", { prefix: true })),
    },
  ],
};

const large: Scene = {
  fill: (stage) => fill(stage, 400, 500_000),
  rows: [
    { name: "range of 400 values of 500 kB", run: (stage) => range(stage, all) },
    {
      name: "txn that reads 400 values of 500 kB",
      run: (stage) => txn(stage, { success: [rangeOp(all)] }),
    },
    {
      name: "delete of 400 values of 500 kB, with a watcher of previous values",
      run: (stage) =>
        watch(stage, { prevKv: true }, 2e8, () => stage.client.kv.delete("/k/", { prefix: true })),
      isNeeded: true,
    },
    { name: "compaction of 400 values of 500 kB", run: compact, timesEtcd: 1.5 },
  ],
};

const expiringLeases = 500;
const expiringOf = (n: number): LeaseId => leaseId(BigInt(1 + (n % expiringLeases)));

const expiring: Scene = {
  async fill(stage) {
    const { lease } = stage.client;
    const renew = () =>
      Promise.all(times(expiringLeases, (n) => lease.keepAliveOnce(expiringOf(n))));
    await Promise.all(times(expiringLeases, (n) => lease.grant(5, { id: expiringOf(n) })));
    const filled = fill(stage, 100_000, 256, expiringOf).then(() => true);
    while (!(await Promise.race([filled, setTimeout(1000, false)]))) await renew();
    await renew();
  },
  rows: [
    {
      name: "expiry of 500 leases with 200 keys each",
      async run({ client }) {
        while ((await client.lease.leases()).leases.length > 0) await setTimeout(100);
      },
    },
  ],
};

async function v2({ endpoint }: Stage, method: string, path: string): Promise<void> {
  const response = await fetch(`${endpoint}/v2/keys/${path}`, { method });
  await response.arrayBuffer();
  if (!response.ok) throw new Error(`${method} ${path}: status ${response.status}`);
}

const tree: Scene = {
  isV2: true,
  fill: (stage) =>
    inParallel(30_000, 64, (n) => v2(stage, "PUT", `d/${n % 100}/${n}?value=${"x".repeat(256)}`)),
  rows: [
    { name: "v2: recursive get of 30,000 keys", run: (s) => v2(s, "GET", "d?recursive=true") },
    {
      name: "v2: recursive delete of 30,000 keys",
      run: (s) => v2(s, "DELETE", "d?recursive=true"),
    },
  ],
};

export const scenes: readonly Scene[] = [small, deleted, large, expiring, tree];
