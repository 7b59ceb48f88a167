// Tests what `kubectl quoin promote` prints and asks before it writes.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeApi } from "../../src/operator/runtime/index.ts";
import { runPlugin } from "../../src/plugin/index.ts";

const restore = { standby: {}, source: { location: { s3: { bucket: "b" }, cluster: "shop/a" } } };
const held = { state: "Following", revision: 40, replayedTime: "2026-01-01T00:00:00Z" };
const lacks = "other/a has already taken over from the source (revision 267).";
const pair = { sides: ["shop/a", "dr/a"], primary: "shop/a" };
const clusterToken = "0123456789";
const forced = { bootstrap: { restore: { standby: { promote: "Force" } } } };

const standbyWith = (standby: object) => ({
  spec: { bootstrap: { restore } },
  status: { clusterToken, transition: { phase: "Restoring", restore }, standby },
});

/** The cluster has the next of `states` after each pause. `printed` is the output before the write. */
async function promote(flags: string, ...states: object[]) {
  const result = { text: "", printed: "", written: undefined as unknown, patches: [] as object[] };
  let seconds = 0;
  const after = (_ms: number, wake: () => void): (() => void) => {
    seconds++;
    const timer = setImmediate(wake);
    return () => clearImmediate(timer);
  };
  const api = {
    get: async () => ({
      metadata: { namespace: "dr", name: "a" },
      ...(states[seconds] ?? states.at(-1)),
    }),
    list: async () => ({ items: [] }),
    async patch(_kind: unknown, _namespace: string, _name: string, body: { spec: object }) {
      result.patches.push({ seconds, ...body.spec });
      Object.assign(result, { written: body.spec, printed: result.text });
      return body;
    },
    close() {},
  } as unknown as KubeApi;
  const print = (more: string): string => (result.text += more);
  const code = await runPlugin(`promote a ${flags}`.trim().split(" "), {
    clock: { nowMs: () => seconds * 1000, wallMs: Date.now, after, soon: setImmediate },
    signal: new AbortController().signal,
    connect: () => ({ api, namespace: "dr" }),
    stdout: print,
    stderr: print,
  });
  return { code, ...result };
}

test("after an ordinary disaster, --force names the unarchived writes and asks nothing", async () => {
  const { code, printed, written } = await promote("--force", standbyWith(held));
  assert.deepEqual([code, written], [0, forced]);
  assert.match(printed, /not archived.*revision 40.*2026-01-01T00:00:00Z/);
  assert.match(printed, /If the storage.*archived or not/);
});

test("--force says that archived writes are lost too, unless the standby follows", async () => {
  for (const more of [{ state: "Failing", problem: "AccessDenied." }, { state: "Starting" }]) {
    const { code, printed, written } = await promote("--force", standbyWith({ ...held, ...more }));
    assert.deepEqual([code, written], [0, forced]);
    assert.match(printed, /archived or not.*revision 40.*2026-01-01T00:00:00Z/);
    assert.doesNotMatch(printed, /has not archived/);
  }
});

test("--force names the writes beyond a damaged archive, and a script still needs no --yes", async () => {
  const damaged = standbyWith({ ...held, lacks: "History h is stored up to revision 90." });
  const { printed, written } = await promote("--force", damaged);
  assert.deepEqual(written, forced);
  assert.match(printed, /revision 90/);
});

test("a successor's writes are left behind only with --yes, also with an older image", async () => {
  const old = standbyWith({ ...held, problem: lacks });
  for (const stale of [
    standbyWith({ ...held, lacks, successor: "other/a" }),
    { ...old, status: { ...old.status, version: "0.9.0" } },
  ]) {
    const { code, text, written } = await promote("--force", stale);
    assert.deepEqual([code, written], [1, undefined]);
    assert.match(text, /revision 267.*revision 40.*--yes/s);
    assert.match((await promote("--force --yes", stale)).printed, /revision 267/);
  }
});

test("--force waits until a new standby can report which writes it lacks", async () => {
  const early = [{ state: "Starting" }, { ...held, state: "Loading" }].map(standbyWith);
  assert.deepEqual((await promote("--force", ...early, standbyWith(held))).written, forced);
  for (const later of [[], [standbyWith({ ...held, lacks, successor: "other/a" })]]) {
    const { code, written } = await promote("--force --timeout=5s", ...early, ...later);
    assert.deepEqual([code, written], [1, undefined]);
  }
  assert.deepEqual((await promote("--force --yes", ...early)).written, forced);
});

test("a pair's side gets a consent and becomes the primary", async () => {
  const side = {
    spec: { pair },
    status: { ...standbyWith(held).status, pair: { start: "Standby" } },
  };
  const lookingUp = { spec: { pair }, status: { clusterToken, seed: "a-1" } };
  for (const [flags, cluster, consent] of [
    ["", side, "promote-01234567"],
    ["--force", side, "force-01234567"],
    ["", lookingUp, undefined],
    ["--force", lookingUp, undefined],
    ["--force --yes", lookingUp, "force-01234567"],
  ] as const) {
    const { text, written } = await promote(flags, cluster);
    assert.deepEqual(written, consent && { pair: { primary: "dr/a", consent } });
    if (consent) assert.match(text, /spec.pair.primary to dr\/a in Git/);
  }
});

test("--force in a pair says how long the old side takes writes", async () => {
  const { text } = await promote("--force", { ...standbyWith(held), spec: { pair } });
  assert.match(text, /shop\/a runs, it takes writes until its own spec.pair.primary/);
});

const lapsed = { ...held, promotionLapsed: true };
const asking = (promote: string | null) => ({ bootstrap: { restore: { standby: { promote } } } });

test("a lapsed request is withdrawn, and made again once the operator has seen that", async () => {
  const consent = "promote-01234567";
  for (const [before, after, withdrawal, request] of [
    [
      asking("IfSourceStopped"),
      { bootstrap: { restore } },
      asking(null),
      asking("IfSourceStopped"),
    ],
    [
      { pair: { ...pair, consent } },
      { pair },
      { pair: { consent: null } },
      { pair: { primary: "dr/a", consent } },
    ],
  ]) {
    const stale = { ...standbyWith(lapsed), spec: before };
    const settled = { ...standbyWith(held), spec: after };
    const { code, patches } = await promote("", stale, { ...stale, spec: after }, settled);
    assert.equal(code, 0);
    assert.deepEqual(patches[0], { seconds: 0, ...withdrawal });
    assert.deepEqual(patches[1], { seconds: 2, ...request });

    const putBack = await promote("", stale);
    assert.deepEqual([putBack.code, putBack.patches.length], [1, 1]);
    assert.match(putBack.text, /from Git/);
  }
});

test("--wait fails as soon as its request has lapsed", async () => {
  const spec = asking("IfSourceStopped");
  const states = [held, lapsed].map((it) => ({ ...standbyWith(it), spec }));
  const { code, text } = await promote("--wait", ...states);
  assert.equal(code, 1);
  assert.doesNotMatch(text, /timed out/);
});
