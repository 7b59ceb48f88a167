// The figures and aims of the benchmark with a noisy client, from made-up requests.

import assert from "node:assert/strict";
import { test } from "node:test";
import { missedAims, type Outcome, type QuietRequest, quietFiguresOf } from "../noisy/figures.ts";

const span = { fromMs: 5000, toMs: 7000 };
const request = (kind: QuietRequest["kind"], dueMs: number, tookMs: number): QuietRequest => ({
  kind,
  dueMs,
  tookMs,
});
const good: Outcome = { p99Ms: 50, failures: [], slowestLoginMs: undefined, rate: 70 };

test("a request counts if it was due in the span, and a failed one has its time in the p99", () => {
  const outside = [request("put", 4999, 9000), { ...request("get", 7000, 9000), error: "late" }];
  const inside = [{ ...request("get", 6999, 5000), error: "timeout" }, request("put", 5000, 2)];
  assert.deepEqual(quietFiguresOf([...outside, ...inside], span), {
    p99Ms: 5000,
    failures: ["timeout"],
    slowestLoginMs: undefined,
  });
});

test("the p99 is over puts and gets together, and leaves out the slowest hundredth", () => {
  const requests = Array.from({ length: 300 }, (_, i) =>
    request(i < 150 ? "put" : "get", 5000, 300 - i),
  );
  assert.equal(quietFiguresOf(requests, span).p99Ms, 298);
});

test("logins count as failures, but not in the p99", () => {
  const logins = [request("login", 5000, 90), { ...request("login", 6000, 70), error: "refused" }];
  assert.deepEqual(quietFiguresOf([request("put", 5000, 2), ...logins], span), {
    p99Ms: 2,
    failures: ["refused"],
    slowestLoginMs: 90,
  });
});

test("a span without requests is no success", () => {
  assert.throws(() => quietFiguresOf([], span), /no request/);
});

test("the p99 may be 50 ms, or twice a single entry's time, and nothing may fail", () => {
  assert.deepEqual(missedAims({ ...good, aloneMs: 1 }), []);
  assert.deepEqual(missedAims({ ...good, p99Ms: 51 }), ["a p99 of at most 50 ms"]);
  assert.deepEqual(missedAims({ ...good, p99Ms: 600, aloneMs: 300 }), []);
  assert.deepEqual(missedAims({ ...good, p99Ms: 601, aloneMs: 300 }), ["a p99 of at most 600 ms"]);
  assert.deepEqual(missedAims({ ...good, failures: ["timeout"] }), ["no failure"]);
});

test("the abuser keeps 0.7 of its rate, and is never starved", () => {
  assert.deepEqual(missedAims(good, { ...good, rate: 100 }), []);
  assert.deepEqual(missedAims(good, { ...good, rate: 101 }), ["0.7 of the abuser's rate"]);
  assert.deepEqual(missedAims({ ...good, rate: 0 }), ["an abuser that completes something"]);
});
