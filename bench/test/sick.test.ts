// The figures of the benchmark with a sick member, from made-up sightings.

import assert from "node:assert/strict";
import { test } from "node:test";
import { figuresOf, type Sighting } from "../sick/figures.ts";

const span = { fromMs: 5000, toMs: 7000 };
const put = (client: number, beganMs: number, tookMs: number, revision: number): Sighting => ({
  kind: "put",
  client,
  atMs: beganMs + tookMs,
  tookMs,
  revision,
});
const event = (client: number, atMs: number, revision: number): Sighting => ({
  ...put(client, atMs, 0, revision),
  kind: "event",
});

test("a put counts if it began in the span, and a failed one has its time in the p99", () => {
  const outside = [put(0, 4500, 1000, 0), put(0, 7000, 1000, 0)];
  const inside = [put(1, 5000, 2, 7), event(1, 5001, 7), put(1, 6900, 1000, 0)];
  assert.deepEqual(figuresOf([...outside, ...inside], span), {
    failedShare: 0.5,
    putsPerSecond: 0.5,
    p99Ms: 1000,
    staleWatches: 0,
  });
});

test("a watch is stale if an event is late or missing", () => {
  const timely = [put(0, 5000, 2, 7), event(0, 5900, 7)];
  const late = [put(1, 5000, 2, 8), event(1, 6100, 8)];
  const missing = [put(2, 5000, 2, 9), put(2, 5100, 2, 10)];
  assert.equal(figuresOf([...timely, ...late, ...missing], span).staleWatches, 2);
});

test("a span without puts is no success", () => {
  assert.throws(() => figuresOf([], span), /no put/);
});
