// The operations that the load generator sends to a server. e2e/tools/bench/breadth has their code.

import { type Group, type Operation, runLoad, valueBytes } from "./stage.ts";

type Input = Pick<Operation, "unit" | "small" | "large">;

const input = (small: number, large: number, unit: string): Input => ({ small, large, unit });

/** `workload` is the load generator's name for it. A second run of a `once` would find no work. */
const request = (name: string, workload: string, sizes: Input, runs?: "once"): Operation => ({
  name,
  ...sizes,
  measure: async (stage, size) => {
    const seconds = runs === "once" ? 0 : stage.seconds;
    const result = await runLoad(stage, [
      "-workload=breadth",
      `-operation=${workload}`,
      `-key-space=${size}`,
      `-value-size=${valueBytes}`,
      "-shuffle",
      `-warmup=${seconds}s`,
      `-duration=${seconds}s`,
    ]);
    const timeMs = (1000 * result.seconds) / result.ops;
    return { timeMs, cpuMs: (result.cpuMicrosPerOp ?? 0) / 1000 };
  },
});

const keys = input(100, 50_000, "keys");
const events = input(100, 50_000, "events");
const bytes = input(valueBytes, 500_000, "bytes");
const watchers = input(10, 1000, "watchers");
const leases = input(1, 2000, "leases");
const contenders = input(1, 100, "contenders");
const roles = input(1, 100, "roles");
const clients = input(1, 32, "clients");

const list = request("list", "list", keys);
const oldEvents = request("watch of old events", "old-events", events);
const putToWatchers = request("put to watchers", "put-to-watchers", watchers);
const createWatchers = request("create and cancel watchers", "create-watchers", watchers);
const grant = request("grant and revoke", "grant", leases);
const renew = request("renew once", "renew", leases);
const mutex = request("mutex", "mutex", contenders);

const onMember = (name: string, ...operations: Operation[]): Group => ({
  name,
  subject: "member",
  operations,
});

export const requestGroups: readonly Group[] = [
  onMember(
    "range",
    list,
    request("only keys", "keys", keys),
    request("count", "count", keys),
    request("count at an old revision", "old-count", keys),
    request("page of 500 at an old revision", "old-page", keys),
    request("last key", "last-key", keys),
    request("first created", "first-created", keys),
    request("last modified", "last-modified", keys),
    request("modified in the last revision", "modified-since", keys),
    request("sorted by modification", "sorted", keys),
    request("txn of gets", "txn-gets", input(2, 128, "gets")),
  ),
  onMember(
    "watch",
    oldEvents,
    request("one key from an old revision", "old-event", events),
    createWatchers,
    putToWatchers,
    request("put beside other watchers", "put-past-watches", input(10, 5000, "watchers")),
  ),
  onMember(
    "lease",
    grant,
    renew,
    request("time to live with keys", "time-to-live", input(1, 5000, "keys")),
    request("list", "leases", leases),
  ),
  onMember("lock", mutex, request("election", "election", contenders)),
  onMember(
    "auth",
    request("add and delete roles with 5 rights", "add-roles", roles),
    request("login", "login", roles),
    request("put", "auth-put", roles),
    request("get", "auth-get", roles),
    request("change a role, then get", "change-role", roles),
  ),
  onMember(
    "JSON",
    request("list", "json-list", input(1, 10_000, "keys")),
    request("watch of old events", "json-old-events", input(1, 10_000, "events")),
    request("lock", "json-lock", contenders),
    request("election", "json-election", contenders),
    request("put", "json-put", bytes),
  ),
  onMember(
    "monitor",
    ...["health", "readyz", "livez", "version", "metrics"].map((page) =>
      request(`/${page}`, page, clients),
    ),
    request("status", "status", clients),
    request("member list", "members", clients),
    request("new connection and get", "connect", clients),
  ),
  onMember(
    "maintenance",
    request("hash", "hash", keys),
    request("defragment after a delete of all", "defragment", keys, "once"),
  ),
  {
    name: "proxy",
    subject: "proxy",
    operations: [
      list,
      oldEvents,
      createWatchers,
      putToWatchers,
      grant,
      renew,
      mutex,
      request("put", "put", bytes),
    ],
  },
];
