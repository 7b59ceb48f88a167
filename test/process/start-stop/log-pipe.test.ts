// A lone member whose log is a pipe that nobody reads.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { constants } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { tempDir } from "../backup/backup-rig.ts";

test("a lone member serves while its log pipe is full", async () => {
  await using dir = await tempDir();
  const path = join(dir.path, "pipe");
  execFileSync("mkfifo", [path]);
  await using pipe = await open(path, constants.O_RDWR | constants.O_NONBLOCK);
  const flags = [`--log-outputs=${path}`, "--warning-unary-request-duration=1ns"];
  await using member = (await createMembers(quoin, dir.path, 1, flags))[0] as Member;
  member.start();
  await member.ready();
  const fill = async (): Promise<void> => {
    for (;;) await pipe.write(Buffer.alloc(4096));
  };
  await assert.rejects(fill, { code: "EAGAIN" });
  using client = member.client();
  // Each put is logged as slow. Their lines exceed what the pipe's last page may still take.
  for (let i = 0; i < 50; i++) await client.kv.put("k", "v");
});
