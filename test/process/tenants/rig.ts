// Sets quotas on real members, and shows that they hold.

import assert from "node:assert/strict";
import type { Member } from "../../../rigs/members/member.ts";
import { runQuoin } from "../top/rig.ts";

export const noSpace = /etcdserver: mvcc: database space exceeded/;

/** The output of `quoin quota`. */
export const quota = async ({ endpoint }: Member, words: string, code = 0): Promise<string> =>
  (await runQuoin(`quota ${words}`, { ETCDCTL_ENDPOINTS: endpoint }, code)).output;

/** Gives each child of /t/ 100 bytes, and fills /t/a/. */
export async function fill(member: Member): Promise<void> {
  await quota(member, "set /t/ --each-child --bytes=100");
  using client = member.client();
  await client.kv.put("/t/a/key", "x".repeat(92));
  await assertFull(member);
}

/** /t/a/ is refused, without an alarm, and /t/b/ is not. */
export async function assertFull(member: Member): Promise<void> {
  using client = member.client();
  await assert.rejects(client.kv.put("/t/a/more", ""), noSpace);
  await client.kv.put("/t/b/key", "x".repeat(92));
  assert.deepEqual((await client.maintenance.status(member.endpoint)).errors, []);
}

export async function restart(
  member: Member,
  change: Parameters<Member["start"]>[0] = {},
): Promise<void> {
  await member.stop("SIGKILL");
  member.start(change);
  await member.ready(120_000);
}
