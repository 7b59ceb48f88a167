// The health check that docs/install.md gives to Argo CD, run on what the operator writes.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test } from "node:test";
import { parse } from "yaml";
import { harm } from "../recovery/losses.ts";
import { reconcile, run } from "../story.ts";
import { SharedStorage, Site, standbySpec } from "../switchover/site.ts";
import { World } from "../world.ts";
import { resting, unfinished } from "./states.ts";

// Lua in JavaScript, since the check is a script that Argo CD runs. It has no types.
const { lua, lauxlib, lualib, to_luastring, to_jsstring } = createRequire(import.meta.url)(
  "fengari",
);

const key = "resource.customizations.health.quoin.dev_EtcdCluster";

function script(): string {
  const text = readFileSync(new URL("../../../docs/install.md", import.meta.url), "utf8");
  const blocks = [...text.matchAll(/```yaml\n(.*?)```/gs)].map(([, block = ""]) => block);
  return parse(blocks.find((block) => block.includes(key)) ?? "").data[key];
}

/** A JSON value as a Lua expression. */
function literal(value: unknown): string {
  if (typeof value !== "object" || value === null) return JSON.stringify(value ?? null) ?? "nil";
  const fields = Array.isArray(value)
    ? value.map(literal)
    : Object.entries(value).map(([name, field]) => `[${JSON.stringify(name)}] = ${literal(field)}`);
  return `{${fields.join(", ")}}`;
}

/** "STATUS: message" for this cluster as the API server would show it. */
function health({ cluster }: Pick<World, "cluster">): string {
  const state = lauxlib.luaL_newstate();
  lualib.luaL_openlibs(state);
  const object = literal(JSON.parse(JSON.stringify(cluster)));
  const program = `obj = ${object}
    local hs = (function() ${script()} end)()
    return hs.status .. ": " .. hs.message`;
  const code = lauxlib.luaL_dostring(state, to_luastring(program));
  const result = to_jsstring(lua.lua_tostring(state, -1));
  assert.equal(code, lua.LUA_OK, result);
  return result;
}

test("Argo CD's health check agrees with the operator's status", () => {
  const world = new World("a", { replicas: 3, storage: { size: "1Gi" } });
  assert.match(health(world), /^Progressing: .*operator/);
  reconcile(world);
  reconcile(world);
  assert.match(health(world), /^Progressing: applying/);
  run(world);
  assert.match(health(world), /^Healthy: .*serves/);
  world.edit({ paused: true });
  assert.match(health(world), /^Progressing: .*operator/);
  run(world);
  assert.match(health(world), /^Healthy: /);
  world.edit({ replicas: 5 });
  run(world);
  assert.match(health(world), /^Suspended: spec.paused is true/);
  world.edit({ paused: false, replicas: 3 });
  run(world);
  world.edit({ hibernation: { enabled: true } });
  run(world);
  assert.match(health(world), /^Healthy: .*spec.hibernation.enabled/s);
  world.edit({ hibernation: { enabled: false } });
  run(world);
  for (const name of [...world.pods.keys()].slice(0, 2)) harm(world, name, "emptied");
  run(world);
  assert.match(health(world), /^Degraded: \w+: /);
});

test("a cluster is not healthy while the operator waits for its CRDs", () => {
  const world = new World("a", { replicas: 1, storage: { size: "1Gi" } });
  run(world);
  const managed = { type: "Managed", status: "False", reason: "DefinitionOutdated", message: "x" };
  const status = { ...world.cluster.status };
  const conditions = [...(status.conditions ?? []), managed];
  const cluster = { ...world.cluster, status: Object.assign(status, { conditions }) };
  assert.equal(health({ cluster }), "Degraded: DefinitionOutdated: x");
});

test("a standby is healthy, and so is a closed source once its standby has taken over", () => {
  const storage = new SharedStorage();
  const a = new Site("a", storage);
  const b = new Site("b", storage, standbySpec({}));
  for (const site of [a, b]) run(site);
  assert.match(health(b), /^Healthy: .*standby/);
  b.edit(standbySpec({ takeOver: "x" }));
  for (const site of [b, b]) run(site);
  assert.match(health(b), /^Healthy: .*ready to take over/);
  a.edit({ handover: { id: "x", standby: "ns/b" } });
  for (const site of [a, a]) run(site);
  assert.match(health(a), /^Progressing: .*closed/);
  a.nowMs += 60_000;
  run(a);
  assert.match(health(a), /^Degraded: NobodyServes/);
  for (const site of [b, b, a, a]) run(site);
  assert.match(health(a), /^Healthy: .*ns\/b has taken over/);
});

// A sync waits for a resource that is Suspended, so only Healthy will do.
for (const [title, reach] of Object.entries(resting)) {
  test(`Healthy: ${title}`, async () => assert.match(health(await reach()), /^Healthy: ./));
}

for (const [title, reach] of Object.entries(unfinished)) {
  test(`not Healthy: ${title}`, () => assert.match(health(reach()), /^(Suspended|Degraded): /));
}
