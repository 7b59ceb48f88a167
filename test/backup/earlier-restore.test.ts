import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
  earlierRestore,
  identityOf,
  type NewMember,
  type RestoreMachine,
} from "../../src/backup/restore/member.ts";
import { createDisk } from "../../src/io/index.ts";
import { jobOn } from "./made-manifest.ts";
import { MemoryDestination } from "./memory-destination.ts";

test("a second run does not take an unreadable record of a replay for a restore without one", async () => {
  using volume = mkdtempDisposableSync(join(tmpdir(), "quoin-rerun-"));
  const member = {
    dataDir: volume.path,
    name: "m",
    initialCluster: "m=http://m:2380",
    token: "t",
    source: "a.db",
  } as NewMember;
  const readMember = async (_: string) => ({ ...identityOf(member), revision: 7 });
  const machine = { disk: createDisk(), readMember } as RestoreMachine;
  const rerun = () => earlierRestore(member, jobOn(new MemoryDestination()), machine);
  mkdirSync(join(volume.path, "member"));
  assert.equal((await rerun())?.outcome, "Succeeded");
  writeFileSync(join(volume.path, "member/replayed.json"), '{"target":');
  await assert.rejects(rerun(), {
    code: "AlreadyExists",
    message: /replayed.json.*cannot be read/,
  });
});
