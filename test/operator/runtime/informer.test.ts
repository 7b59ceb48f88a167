// Tests the informer against a server with scripted responses.

import assert from "node:assert/strict";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { KubeConfig } from "@kubernetes/client-node";
import { until } from "../../../rigs/until.ts";
import { createClock, createLogger, createRandom } from "../../../src/io/index.ts";
import { Informer, KubeApi } from "../../../src/operator/runtime/index.ts";
import { type KubeObject, resources } from "../../../src/operator/types/index.ts";
import type { Clock } from "../../../src/ports/index.ts";
import { hastyWatches } from "./hasty-watches.ts";
import { ManualClock } from "./manual-clock.ts";

type Answer = (response: ServerResponse, query: URLSearchParams) => void;

const pod = (name: string, version: number): object => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name, namespace: "n", resourceVersion: String(version) },
});
const json = (response: ServerResponse, status: number, body: object): void => {
  response.writeHead(status, { "content-type": "application/json" });
  response.end(JSON.stringify(body));
};
const list =
  (version: number, ...pods: object[]): Answer =>
  (response) =>
    json(response, 200, { metadata: { resourceVersion: String(version) }, items: pods });
const event = (type: string, object: object): string => `${JSON.stringify({ type, object })}\n`;

/** A watch that sends these events and then ends, breaks or stays open. */
const watch =
  (how: "end" | "break" | "stay", ...events: string[]): Answer =>
  (response) => {
    response.writeHead(200);
    response.write(events.join(""), () => {
      if (how === "end") response.end();
      if (how === "break") response.destroy();
    });
  };

interface Run {
  readonly requests: string[];
  readonly changes: string[];
  readonly names: () => string[];
  readonly informer: Informer<KubeObject>;
}

interface Setting {
  readonly clock?: Clock;
  readonly Api?: typeof KubeApi;
}

const real = createClock();
/** Waits are a hundred times shorter. */
const hasty: Clock = { ...real, after: (ms, f) => real.after(ms / 100, f) };

/** Sends the answers in order, repeating the last one, until `done` is true. */
async function play(
  answers: Answer[],
  done: (run: Run) => boolean,
  { clock = hasty, Api = KubeApi }: Setting = {},
): Promise<Run> {
  const requests: string[] = [];
  const changes: string[] = [];
  const server = createServer((request, response) => {
    const query = new URL(request.url ?? "", "http://x").searchParams;
    requests.push(query.has("watch") ? `watch ${query.get("resourceVersion")}` : "list");
    const answer = answers.length > 1 ? answers.shift() : answers[0];
    answer?.(response, query);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const config = new KubeConfig();
  const { port } = server.address() as AddressInfo;
  config.loadFromOptions({
    clusters: [{ name: "c", server: `http://127.0.0.1:${port}`, skipTLSVerify: true }],
    users: [{ name: "u" }],
    contexts: [{ name: "x", cluster: "c", user: "u" }],
    currentContext: "x",
  });
  const stop = new AbortController();
  const informer = new Informer<KubeObject>({
    api: new Api(config),
    resource: resources.pods,
    clock,
    random: createRandom(),
    logger: createLogger({ write: () => {} }),
    onChange: (now, before) => {
      const sign = before === undefined ? "+" : now === undefined ? "-" : "~";
      changes.push(`${sign}${(now ?? before)?.metadata.name}`);
    },
  });
  const run = {
    requests,
    changes,
    informer,
    names: () => [...informer.values()].map((p) => p.metadata.name),
  };
  const running = informer.run(stop.signal);
  await until("the requests", () => done(run)).catch(() => undefined);
  stop.abort();
  await running;
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
  assert.ok(done(run), JSON.stringify(run));
  return run;
}

const stay = watch("stay");

test("Informer continues from the last version when a watch ends or breaks", async () => {
  const run = await play(
    [
      list(5, pod("a", 5)),
      watch("end", event("ADDED", pod("b", 6)), event("BOOKMARK", pod("", 9))),
      watch("break", event("MODIFIED", pod("b", 10))),
      stay,
    ],
    (r) => r.requests.length >= 4,
  );
  assert.deepEqual(run.requests, ["list", "watch 5", "watch 9", "watch 10"]);
  assert.deepEqual(run.changes, ["+a", "+b", "~b"]);
});

test("Informer lists again on 410, as a status and as an event, and reports what is gone", async () => {
  const gone = { kind: "Status", code: 410, reason: "Expired", message: "too old" };
  const run = await play(
    [
      list(5, pod("a", 4), pod("b", 5)),
      (response) => json(response, 410, gone),
      list(8, pod("b", 5), pod("c", 8)),
      watch("end", event("ERROR", gone)),
      list(9, pod("c", 9)),
      stay,
    ],
    (r) => r.requests.length >= 6,
  );
  assert.deepEqual(run.requests, ["list", "watch 5", "list", "watch 8", "list", "watch 9"]);
  assert.deepEqual(run.changes, ["+a", "+b", "+c", "-a", "~c", "-b"]);
});

test("Informer survives refusals, garbage and broken connections, in any order", async () => {
  const faults: Answer[] = [
    (response) => json(response, 500, { message: "etcd is away" }),
    (response) => json(response, 429, { message: "slow down" }),
    (response) => json(response, 401, {}),
    (response) => response.destroy(),
    (response) => response.end("<html>a proxy says no</html>"),
    watch("end", '{"type":"ADDED","obj', "ect\n"),
    watch("end", "not json\n"),
    watch("end", event("ERROR", { code: 500, message: "watch error" })),
    watch("break"),
  ];
  const lists = [...faults];
  const watches = [...faults, watch("stay", event("ADDED", pod("y", 7)))];
  const answer: Answer = (response, query) => {
    const next = query.has("watch") ? watches.shift() : (lists.shift() ?? list(5, pod("a", 5)));
    next?.(response, query);
  };
  const run = await play([answer], (r) => r.changes.includes("+y"));
  assert.deepEqual(run.changes, ["+a", "+y"]);
});

test("Informer counts the end of a silent watch as an answer", async () => {
  const clock = new ManualClock();
  const silent: Answer = (response, query) => {
    clock.advance(Number(query.get("timeoutSeconds")) * 1000);
    response.end();
  };
  const { requests, informer } = await play(
    [list(5), silent, silent, stay],
    (r) => r.requests.length >= 4,
    { clock },
  );
  assert.deepEqual(requests, ["list", "watch 5", "watch 5", "watch 5"]);
  assert.ok(clock.nowMs() < 2 * 60_000, "each watch ends within a minute");
  assert.deepEqual([informer.isWatching, informer.silentMs()], [true, 0]);
});

for (const [what, answer] of Object.entries({
  "ends at once": watch("end"),
  "ends after one bookmark": watch("end", event("BOOKMARK", pod("", 6))),
  "breaks after one bookmark": watch("break", event("BOOKMARK", pod("", 6))),
})) {
  test(`Informer waits if a watch ${what}`, async () => {
    const hasFailed = ({ informer }: Run): boolean => informer.synced && !informer.isWatching;
    const run = await play([list(5), answer], hasFailed, { clock: new ManualClock() });
    assert.deepEqual(run.requests, ["list", "watch 5"]);
  });
}

for (const [when, dead] of Object.entries<Answer>({
  "before the response": () => {},
  "during the response": (response) => response.flushHeaders(),
})) {
  test(`Informer gives up a connection that dies ${when}`, async () => {
    const answer: Answer = (response, query) =>
      (query.has("watch") ? dead : list(5))(response, query);
    const ends: string[] = [];
    const Api = hastyWatches(2000, (_, end) => ends.push(end));
    await play([answer], () => ends.length >= 2, { Api });
    for (const end of ends.slice(0, 2)) assert.match(end, /no answer within/);
  });
}

test("Informer reads a list page by page", async () => {
  const page: Answer = (response, query) =>
    query.has("continue")
      ? json(response, 200, { metadata: { resourceVersion: "7" }, items: [pod("b", 3)] })
      : json(response, 200, {
          metadata: { resourceVersion: "7", continue: "more" },
          items: [pod("a", 2)],
        });
  const run = await play([page, page, stay], (r) => r.requests.length >= 3);
  assert.deepEqual(run.changes, ["+a", "+b"]);
  assert.equal(run.requests.at(-1), "watch 7");
});

test("relist replaces an object whose resourceVersion is the same, and reports no change", async () => {
  const spec = { wasHidden: true };
  const answers = [list(1, pod("a", 1)), watch("stay"), list(1, { ...pod("a", 1), spec })];
  let isAsked = false;
  const run = await play([...answers, watch("stay")], ({ informer, requests }) => {
    if (!isAsked && requests.length === 2) {
      isAsked = true;
      informer.relist();
      assert.equal(informer.isWatching, false);
    }
    return requests.length === 4;
  });
  assert.deepEqual(run.requests, ["list", "watch 1", "list", "watch 1"]);
  assert.deepEqual([run.informer.get("n", "a")?.spec, run.changes.length], [spec, 1]);
});
