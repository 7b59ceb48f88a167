// Changes the spec back at many points of a switch of TLS, and checks every connection after every
// step. Each reconcile is that of a new operator process, so every point is also a crash.

import assert from "node:assert/strict";
import { test } from "node:test";
import { harm } from "../recovery/losses.ts";
import { run } from "../story.ts";
import { advance, assertArrives, type Name, shape, shapeOfNew, specs, start } from "./switches.ts";

const pairs: [Name, Name][] = [
  ["plain", "own"],
  ["own", "plain"],
  ["own", "red"],
  ["red", "blue"],
  ["given", "own"],
];

/** EVERY_PASS=1 tries every point, which takes minutes. */
const stride = process.env["EVERY_PASS"] ? 1 : 7;

for (const [from, to] of pairs) {
  test(`plan() breaks no connection when ${from} to ${to} is changed back half-way`, () => {
    const world = start(specs[from]);
    const before = shape(world);
    const digest = world.cluster.status?.provenTemplate;
    for (let reconciles = 1, isDone = false; !isDone; reconciles += stride) {
      const story = `${from} to ${to}, changed back after ${reconciles} reconciles`;
      world.edit({ tls: specs[to] });
      isDone = advance(world, reconciles, story);
      if (isDone) assert.deepEqual(shape(world), shapeOfNew(to), story);
      world.edit({ tls: specs[from] });
      assertArrives(world, before, story);
      assert.equal(world.cluster.status?.provenTemplate, digest, story);
    }
  });
}

test("plan() breaks no connection when the spec jumps between all sources while the cluster scales", () => {
  const names = Object.keys(specs) as Name[];
  for (let seed = 1; seed <= 21 / stride; seed++) {
    let state = seed * 7919;
    const below = (n: number): number => {
      state = (state * 48271) % 2147483647;
      return state % n;
    };
    let name = names[seed % names.length] as Name;
    const world = start(specs[name]);
    for (let i = 0; i < 25; i++) {
      name = names[below(names.length)] as Name;
      world.edit({ tls: specs[name], replicas: below(4) === 0 ? 5 : 3 });
      advance(world, 1 + below(60), `seed ${seed}`);
    }
    assertArrives(world, shapeOfNew(name), `seed ${seed}`);
  }
});

test("plan() replaces a member that is lost during a switch", () => {
  const wanted = shapeOfNew("own");
  for (let reconciles = 1, isDone = false; !isDone; reconciles += 2 * stride) {
    const story = `lost after ${reconciles} reconciles`;
    const world = start(specs.plain, 5);
    world.edit({ tls: specs.own });
    isDone = advance(world, reconciles, story);
    harm(world, [...world.pods.keys()].find((name) => world.runs(name)) ?? "", "volume-gone", "");
    assertArrives(world, wanted, story);
    assert.equal(world.peers.length, 5, story);
  }
});

test("plan() completes a switch that a hibernation interrupts", () => {
  const wanted = shapeOfNew("own");
  for (let reconciles = 1, isDone = false; !isDone; reconciles += 3 * stride) {
    const story = `hibernated after ${reconciles} reconciles`;
    const world = start(specs.plain);
    world.edit({ tls: specs.own });
    isDone = advance(world, reconciles, story);
    world.edit({ hibernation: { enabled: true } });
    run(world, [], 400);
    assert.equal(world.pods.size, 0, story);
    world.edit({ hibernation: { enabled: false } });
    run(world, [], 400);
    assertArrives(world, wanted, story);
  }
});
