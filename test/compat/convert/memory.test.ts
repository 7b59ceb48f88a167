import assert from "node:assert/strict";
import { test } from "node:test";
import { etcd } from "../../../rigs/members/member.ts";
import { createDisk } from "../../../src/io/index.ts";
import { readEtcdFolder } from "../../../src/server/convert/etcd-folder.ts";
import { quiet } from "../../peer/rig.ts";
import { membersOf, needsEtcd, started } from "./rig.ts";

test("a conversion keeps no value of an applied entry in memory", needsEtcd, async (t) => {
  const [member] = await membersOf(t, etcd("etcd35")!, 1);
  await started(member);
  using client = member.client();
  const value = Buffer.alloc(100_000);
  for (let i = 0; i < 30; i++) await client.kv.put("key", value);
  await member.stop("SIGTERM", 60_000);
  const paths = { dataDir: member.dataDir, walDir: undefined };
  const { entries } = (await readEtcdFolder(paths, { disk: createDisk(), logger: quiet })).log;
  const retained = entries.reduce((sum, { data }) => sum + data.buffer.byteLength, 0);
  assert.ok(entries.length > 30 && retained < value.length, `${retained} bytes`);
});
