// A container runtime appends a command for etcd's image to this image's entry point, `quoin`.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { launchers } from "../../rigs/programs.ts";

const quoin = (...args: string[]) =>
  spawnSync(join(launchers, "quoin"), args, { encoding: "utf8" });

test("the first argument may be the name or the path of one of etcd's programs", () => {
  assert.match(quoin("etcd", "--version").stdout, /^etcd Version: /);
  assert.match(quoin("/usr/local/bin/etcdctl", "version").stdout, /^etcdctl version: /);
});

test("the path of another program is refused", () => {
  const { status, stderr } = quoin("/bin/sh", "-c", "etcd");
  assert.match(stderr, /unknown command "\/bin\/sh"/);
  assert.equal(status, 2);
});
