// Checks the flags that etcd 3.7 has removed against the real 3.5 and 3.6.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../../rigs/checkout.ts";
import {
  createMembers,
  etcd,
  type Member,
  type Program,
  quoin,
} from "../../../rigs/members/member.ts";
import { flagTable, renamedFlags } from "../../../src/server/config/flag-table.ts";
import { parseServerConfig } from "../../../src/server/config/index.ts";

const releases = { etcd35: etcd("etcd35"), etcd36: etcd("etcd36") };
const skip = releases.etcd35 === undefined ? "real etcd needs Go to build" : false;

/** What etcd says to the flag. With --version it only parses the command line. */
const answerOf = (program: Program | undefined, flag: string): string =>
  spawnSync((program as Program).command[0], [flag, "--version"], { encoding: "utf8" }).stderr;

function sourceOf(tool: string): (file: string) => string {
  const args = ["mod", "download", "-json", "go.etcd.io/etcd/server/v3"];
  const cwd = join(root, "e2e", "tools", tool);
  const { Dir } = JSON.parse(execFileSync("go", args, { cwd, encoding: "utf8" }));
  return (file) => readFileSync(join(Dir, file), "utf8");
}

for (const [tool, program] of Object.entries(releases)) {
  test(`every flag and key of ${tool} is known`, { skip }, () => {
    // --help leaves flags out, so the candidates are the quoted words in the source.
    const read = sourceOf(tool);
    const source = read("etcdmain/config.go") + read("embed/config.go");
    const words = new Set(source.match(/(?<=")[a-z][a-z0-9.-]*(?=")/g));
    assert.ok(words.has("experimental-initial-corrupt-check"));
    const missing = [...words]
      .filter((name) => !flagTable.has(name))
      .filter((name) => !answerOf(program, `--${name}=1`).includes("not defined"));
    assert.deepEqual(missing, []);
    for (const key of source.match(/(?<=json:")experimental-[^",]+/g) ?? []) {
      const { log } = parseServerConfig(["--config-file=f"], {}, undefined, () => `${key}: 1`);
      assert.match(JSON.stringify(log), /--experimental-/, key);
    }
  });
}

test("3.5 or 3.6 takes each earlier name, with a value of its type", { skip }, () => {
  const samples: Readonly<Record<string, string>> = { bool: "true", duration: "7s", string: "x" };
  const unknown = renamedFlags
    .map(({ name, type }) => `--${name}=${samples[type] ?? 7}`)
    .filter((flag) => Object.values(releases).every((it) => answerOf(it, flag) !== ""));
  assert.deepEqual(unknown, []);
});

test("the earlier flags switch the gates that they switch in 3.6", { skip }, async () => {
  const gatesOf = async (program: Program, flags: readonly string[]): Promise<string[]> => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-gates-"));
    await using member = (await createMembers(program, folder.path, 1, flags))[0] as Member;
    member.start();
    await member.ready();
    const page = await (await fetch(`${member.endpoint}/metrics`)).text();
    return page.match(/^etcd_server_feature_enabled.*/gm) ?? [];
  };
  const flags = renamedFlags
    .filter(({ successor }) => typeof successor === "string")
    .map(({ name }) => `--${name}=${!name.includes("shared-buffer")}`);
  const [theirs, ours] = await Promise.all([
    gatesOf(releases.etcd36 as Program, flags),
    gatesOf(quoin, flags),
  ]);
  assert.ok(theirs.length >= flags.length);
  assert.deepEqual(
    theirs.filter((line) => !ours.includes(line)),
    [],
  );
});
