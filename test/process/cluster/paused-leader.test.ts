// A leader whose process stands still for less than the election timeout, as in a snapshot of its VM.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { tempDir } from "../backup/backup-rig.ts";

/** The longest timeout that a member takes. A busy machine may lengthen every pause up to it. */
const patient = ["--election-timeout=50000"];

const lossesOf = (member: Member): number => member.log().split("lost leader").length - 1;

test("a paused leader keeps its follower, and the writes that were forwarded to it", async () => {
  await using dir = await tempDir();
  await using stack = new AsyncDisposableStack();
  const members = (await createMembers(quoin, dir.path, 3, patient)).map((it) => stack.use(it));
  const [first, leader, follower] = members as [Member, Member, Member];
  // Only a member with the default timeout wins the first election soon.
  first.start({ flags: [] });
  leader.start();
  follower.start();
  await Promise.all(members.map((member) => member.ready()));
  await leader.lead(members);
  await first.stop();
  using client = follower.client();
  await client.kv.put("key", "before");
  const losses = lossesOf(follower);

  const putDuringPause = async (pauseMs: number): Promise<void> => {
    leader.signal("SIGSTOP");
    const waking = pause(pauseMs).then(() => leader.signal("SIGCONT"));
    await Promise.all([client.kv.put("key", `${pauseMs}`), waking]);
    assert.equal(lossesOf(follower), losses, follower.logTail());
  };

  // The streams' keep-alives, which are 1.7 s apart, are sent at the end of this pause.
  await putDuringPause(2000);
  await pause(800);
  // This one ends over 5 s after them, which is the read timeout, but less than that after the last heartbeat.
  await putDuringPause(4400);
  // This one outlasts the read timeout on both sides.
  await putDuringPause(6000);
});
