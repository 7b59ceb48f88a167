import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
  createMembers,
  etcd,
  type Member,
  type Program,
  quoin,
} from "../../../rigs/members/member.ts";

const real = etcd();
const skip = real === undefined ? "no real etcd is built here" : false;

/** The names of the fields, and their values where they do not depend on the store. */
async function defragLine(program: Program, folder: string): Promise<Record<string, unknown>> {
  const flags = ["--bootstrap-defrag-threshold-megabytes=1000"];
  const [created] = await createMembers(program, join(folder, program.name), 1, flags);
  await using member = created as Member;
  member.start();
  await member.ready();
  const line = member
    .logTail(1000)
    .split("\n")
    .find((text) => text.includes('"msg":"Skipping defragmentation"'));
  const { ts: _ts, caller: _caller, ...fields } = JSON.parse(line ?? "{}");
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [name, name.startsWith("current") || value]),
  );
}

test("--bootstrap-defrag-threshold-megabytes is answered with etcd's line", { skip }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-start-lines-"));
  try {
    const theirs = await defragLine(real as Program, folder);
    assert.equal(theirs["bootstrap-defrag-threshold"], "1.0 GB");
    assert.deepEqual(await defragLine(quoin, folder), theirs);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
