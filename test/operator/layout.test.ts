// Checks the layout that src/operator/DESIGN.md describes.

import assert from "node:assert";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

const cwd = join(import.meta.dirname, "../../src/operator");

/** Every match of `pattern` in these files, as "file: match". */
function matches(glob: string, pattern: RegExp): string[] {
  const files = globSync(glob, { cwd });
  assert.ok(files.length > 0, `no file matches ${glob}`);
  return files.flatMap((file) =>
    (readFileSync(join(cwd, file), "utf8").match(pattern) ?? []).map((it) => `${file}: ${it}`),
  );
}

// It needs trust, because the API server's certificate is judged like any other.
test("runtime/ imports only dns, lib, ports and trust, and does not mention etcd", () => {
  assert.deepEqual(
    matches("runtime/*.ts", /"\.\.\/(?!\.\.\/(dns|lib|ports|trust)\/).*"|etcd\w*/gi),
    [],
  );
});

test("every resource has a controller, observe, plan, act and objects", () => {
  const parts = ["controller", "observe", "plan", "act", "objects"];
  const paths = ["cluster", "auth", "backup", "restore"].flatMap((dir) =>
    parts.map((p) => `${dir}/${p}`),
  );
  const missing = paths.filter((path) => globSync([path, `${path}.ts`], { cwd }).length === 0);
  assert.deepEqual(missing, []);
});

test("cluster/ imports neither backup/ nor restore/", () => {
  assert.deepEqual(matches("cluster/*.ts", /"\.\.\/(backup|restore)\/.*"/g), []);
  assert.deepEqual(matches("cluster/*/*/*.ts", /"(\.\.\/){3}(backup|restore)\/.*"/g), []);
  assert.deepEqual(matches("cluster/*/*.ts", /"\.\.\/\.\.\/(backup|restore)\/.*"/g), []);
});

test("plans wait for nothing, and read neither the clock nor random numbers", () => {
  assert.deepEqual(matches("*/plan/**/*.ts", /\bawait |Date\.now|new Date\(\)|Math\.random/g), []);
});

test("only types/cluster/life.ts takes an absent field of status for a state", () => {
  const absence = /status\??\.(clusterID|clusterToken|seed|turn) [!=]== undefined/g;
  assert.deepEqual(matches("{.,../plugin}/**/*.ts", absence), [
    "types/cluster/life.ts: status?.turn === undefined",
  ]);
});

test("plans read a Job's report only by its command's type", () => {
  assert.deepEqual(matches("*/plan/**/*.ts", /\bJobReport\b|\breport\??\.outcome\b/g), []);
});

test("members are called only through the bounded client", () => {
  assert.deepEqual(matches("**/*.ts", /(new|extends) Client\b/g), [
    "etcd/bounded-client.ts: extends Client",
  ]);
});
