// Runs the commands of docs/migration-snapshot.md and docs/migration.md#back-to-etcd: a real etcd's
// data goes to Quoin and back with one hash. Also checks the fields of both pages' manifests.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { parse } from "yaml";
import { root } from "../../../rigs/checkout.ts";
import { etcd } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { launchers } from "../../../rigs/programs.ts";
import { until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import { memberOf, realTools, scratch } from "./snapshot-tools.ts";

const pages = ["migration-snapshot.md", "migration.md"]
  .map((name) => readFileSync(join(root, "docs", name), "utf8"))
  .join("");
const blocks = (language: string): string[] =>
  [...pages.matchAll(new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\``, "gm"))].map(
    (match) => match[1] as string,
  );
const skip = realTools === undefined ? "real etcd needs Go to build" : false;

/** Resolves when the member at `endpoint` answers. */
async function serving(endpoint: string): Promise<void> {
  using client = new Client({ endpoints: [endpoint], dialTimeoutMs: 500 });
  await until(`${endpoint} to serve`, () => client.kv.get("x", { timeoutMs: 1000 }));
}

async function hashOf(endpoint: string): Promise<{ hash: number; revision: number }> {
  using client = new Client({ endpoints: [endpoint] });
  const { hash, header } = await client.maintenance.hashKv(endpoint);
  return { hash, revision: header?.revision ?? 0 };
}

test("the migration pages' commands take etcd's data to Quoin and back", {
  skip,
}, async (t) => {
  const groups: ChildProcess[] = [];
  // Before the folder goes: what is told first to be done after the test is done first.
  t.after(() => {
    // Servers that a block left in the background are of its process group.
    for (const { pid } of groups) {
      try {
        process.kill(-(pid as number), "SIGKILL");
      } catch {}
    }
  });
  const dir = scratch(t);
  await using old = await memberOf(etcd() as NonNullable<ReturnType<typeof etcd>>, dir, "old-one");
  old.start();
  await old.ready();
  {
    using client = old.client();
    const { id } = await client.lease.grant(1000);
    for (let i = 0; i < 50; i++) await client.kv.put(`k${i % 30}`, `v${i}`, { lease: id });
    await client.kv.delete("k7");
  }
  const path = join(dir, "path");
  mkdirSync(path);
  symlinkSync(join(launchers, "quoin"), join(path, "quoin"));
  const ports = await freePorts(4);
  const url = (i: number): string => `http://127.0.0.1:${ports[i]}`;
  const env = {
    PATH: `${path}:${realTools}:${process.env["PATH"]}`,
    OLD: old.endpoint,
    NEW: url(0),
    NEW_PEER: url(1),
    BACK: url(2),
    BACK_PEER: url(3),
  };
  const run = async (block: string): Promise<string> => {
    const child = spawn("bash", ["-euc", `exec 2>>log\n${block}`], {
      cwd: dir,
      env,
      detached: true,
      stdio: ["ignore", "pipe", "ignore"],
    });
    groups.push(child);
    // The servers go on, and hold the pipe; the shell's own end is what counts.
    const out = block.includes("&\n") ? Promise.resolve("") : text(child.stdout);
    const code = await new Promise((resolve) => child.once("exit", resolve));
    assert.equal(code, 0, `${block}\n${readFileSync(join(dir, "log"), "utf8").slice(-2000)}`);
    return out;
  };

  const local = blocks("sh").filter((block) => !block.startsWith("kubectl "));
  const [save, restore, compare, back] = local as [string, string, string, string];
  assert.equal(local.length, 4);
  const before = await hashOf(old.endpoint);
  assert.match(await run(save), new RegExp(`│ +${before.revision} │ +29 │`));
  await run(restore);
  await serving(env.NEW);
  assert.match(await run(compare), /is healthy/);
  const hashIn = (file: string): unknown =>
    JSON.parse(readFileSync(join(dir, file), "utf8"))[0].HashKV.hash;
  assert.equal(hashIn("hash.json"), before.hash);
  assert.equal(hashIn("new-hash.json"), before.hash);
  await run(back);
  await serving(env.BACK);
  assert.deepEqual(await hashOf(env.BACK), before);
});

test("the migration pages' manifests have only fields of the definition", () => {
  const manifests = blocks("yaml").filter((block) => block.includes("kind: EtcdCluster"));
  assert.equal(manifests.length, 2);
  const crd = parse(readFileSync(join(root, "crds", "quoin.dev_etcdclusters.yaml"), "utf8"));
  const schema = crd.spec.versions[0].schema.openAPIV3Schema.properties.spec;
  const check = (
    value: unknown,
    at: { properties?: Record<string, never> },
    where: string,
  ): void => {
    if (typeof value !== "object" || value === null || at.properties === undefined) return;
    for (const [name, inner] of Object.entries(value)) {
      const next: object | undefined = at.properties[name];
      assert.ok(next !== undefined, `${where}.${name} is no field`);
      check(inner, next, `${where}.${name}`);
    }
  };
  for (const manifest of manifests) check(parse(manifest).spec, schema, "spec");
});
