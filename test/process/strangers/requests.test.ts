// Clients without a password neither make a member or a proxy grow, nor keep others out.

import type { Setting } from "./targets.ts";
import { type Nuisance, withstands } from "./trial.ts";
import {
  abandoned,
  callFields,
  http1,
  http2,
  login,
  padding,
  pageFields,
  put,
  refused,
} from "./visits.ts";

const KiB = 1024;
const long = (bytes: number): string => "x".repeat(bytes);
const basic = (password: string): string => `Authorization: Basic ${btoa(`app:${password}`)}`;
/** Its number is the index of an entry that the member waits for. */
const futureToken = "forged.999999999";
const unfinished = { lacks: "end of stream" } as const;

type Row = [name: string, connections: number, bytes: () => Buffer | string, Setting["port"][]];

const left: Row[] = [
  ["wrong passwords", 40, () => http2(login("app", "wrong"), 100), ["client", "thread", "proxy"]],
  ["bad tokens", 40, () => http2(put("wrong", 10), 100), ["client"]],
  [
    "wrong passwords of v2",
    2000,
    () => http1("GET /v2/keys/a", [basic(long(8 * KiB))]),
    ["client"],
  ],
  ["idle connections", 2000, () => http2({ fields: [] }, 0), ["client", "thread"]],
  [
    "unfinished heads of HTTP/1",
    2000,
    () => http1("GET /version", Array(120).fill(`a: ${long(120)}`)).slice(0, -2),
    ["client", "thread", "peer", "metrics", "proxy"],
  ],
  [
    "unfinished bodies for the leader",
    1000,
    () => http1("POST /quoin/v2/writes", ["Content-Length: 2000000"], long(900 * KiB)),
    ["peer"],
  ],
  [
    "pipelined scrapes",
    20,
    () => http1("GET /metrics").repeat(1500),
    ["client", "metrics", "proxy"],
  ],
  ["pipelined requests", 60, () => http1("GET /version").repeat(1500), ["client", "peer"]],
  [
    "unread scrapes of HTTP/2",
    4,
    () => http2({ fields: pageFields("GET", "/metrics") }, 1000),
    ["client", "metrics", "proxy"],
  ],
];

/** These fill the budget for requests, or the limit on calls, before anything is refused. */
const filling: Row[] = [
  [
    "long wrong passwords",
    1000,
    () => http2(login("app", long(900 * KiB))),
    ["client", "thread", "proxy"],
  ],
  ["long unknown users", 1000, () => http2(login(long(900 * KiB), "wrong")), ["client"]],
  ["forged tokens with large values", 1000, () => http2(put(futureToken, 900 * KiB)), ["client"]],
  [
    "wrong passwords of v2 with large values",
    1000,
    () =>
      http1(
        "PUT /v2/keys/a",
        [
          basic("wrong"),
          "Content-Type: application/x-www-form-urlencoded",
          `Content-Length: ${900 * KiB + 6}`,
        ],
        `value=${long(900 * KiB)}`,
      ),
    ["client"],
  ],
  [
    "unfinished bodies of HTTP/1",
    3000,
    () => http1("POST /v3/kv/put", ["Content-Length: 2000000"], long(900 * KiB)),
    ["client", "thread", "metrics", "proxy"],
  ],
  [
    "unfinished headers of HTTP/2",
    3000,
    () => http2({ fields: callFields("KV/Put", ...padding(90 * KiB)), lacks: "end of headers" }),
    ["client", "metrics"],
  ],
  [
    "open calls with large headers",
    40,
    () => http2({ fields: callFields("KV/Put", ...padding(60 * KiB)), ...unfinished }, 100),
    ["client", "thread", "proxy"],
  ],
  [
    "open watches",
    100,
    () => http2({ fields: callFields("Watch/Watch"), ...unfinished }, 2000),
    ["client", "thread", "proxy"],
  ],
  [
    "open watches on many connections",
    300,
    () => http2({ fields: callFields("Watch/Watch"), ...unfinished }, 2000),
    ["thread"],
  ],
  [
    "open pages",
    100,
    () => http2({ fields: pageFields("POST", "/v3/watch"), ...unfinished }, 1000),
    ["client"],
  ],
  [
    "unfinished messages",
    1000,
    () => http2({ ...put("wrong", 900 * KiB), ...unfinished }),
    ["client", "thread", "proxy"],
  ],
];

const closed: Row[] = [
  [
    "oversized heads of HTTP/1",
    2000,
    () => http1("GET /version", [`a: ${long(100 * KiB)}`]),
    ["client", "peer"],
  ],
  [
    "oversized bodies of HTTP/1",
    300,
    () =>
      http1(
        "POST /v3/kv/put",
        ["Connection: close", `Content-Length: ${5000 * KiB}`],
        long(5000 * KiB),
      ),
    ["client"],
  ],
  [
    "oversized headers of HTTP/2",
    2000,
    () => http2({ fields: callFields("KV/Put", ...padding(200 * KiB)) }),
    ["client"],
  ],
];

/**
 * These rows miss the aim of 100 MiB (docs/security.md#clients-without-credentials). The budget for requests
 * is 64 MiB, and as much again is garbage until the next collection. Or 32,768 open calls take 4 KB each.
 * The proxy keeps a copy of each request and a second call. A client thread has a heap of its own, and each
 * connection that waits for the main thread holds up to three reads of 64 KiB.
 */
const fillingMiB = { client: 128, peer: 128, metrics: 128, proxy: 192, thread: 352 };

for (const [rows, visitOf] of [
  [left, abandoned],
  [filling, abandoned],
  [closed, refused],
] as const) {
  for (const [name, connections, bytes, ports] of rows) {
    for (const port of ports) {
      const budgetMiB = rows === filling ? fillingMiB[port] : 0;
      // A filled client thread does not fit in 512 MiB. By default, none starts below 2 GiB.
      const limitMiB = rows === filling && port === "thread" ? 768 : 512;
      const nuisance: Nuisance = { name, connections, budgetMiB, visit: () => visitOf(bytes()) };
      withstands({ needs: "password", port, limitMiB }, nuisance);
    }
  }
}
