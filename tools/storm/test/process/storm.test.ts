// Short runs of the storm. See docs/testing.md#the-storm.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { root } from "../../../../rigs/checkout.ts";
import { obstacle } from "../../../../rigs/machine/loop-disk.ts";
import { etcd } from "../../../../rigs/members/member.ts";

const cli = join(root, "tools/storm/cli.ts");
const skip = obstacle() || (etcd() === undefined && "the storm needs Go");

/** Expects no finding. The counts in `counted` are above 0 on a machine of any speed. */
async function runStorm(t: TestContext, flags: string[], counted: string[]): Promise<void> {
  const storm = spawn(process.execPath, [cli, ...flags], {
    signal: t.signal,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [output, [code]] = await Promise.all([text(storm.stdout), once(storm, "exit")]);
  assert.equal(code, 0, output);
  t.diagnostic(output);
  for (const name of counted) assert.match(output, new RegExp(`^ +[1-9]\\d*  ${name}$`, "m"));
}

// Three members of Quoin and etcd, then an upgrade of three members.
test("two minutes of the storm have no finding", { skip }, (t) =>
  runStorm(t, ["--minutes=2", "--seed=331"], ["upgrade of a member", "revisions", "watch events"]),
);

// Three Quoin members with TLS and authentication.
test("recoveries, changed permissions and demanding clients have no finding", { skip }, (t) => {
  const troubles = [
    "quorum recovery",
    "restore",
    "permissions change while a member is down",
    "client: run of keep-alives",
    "client: unread answers",
    "client: abandoned ranges",
    "client: slow reader",
  ];
  const flags = ["--minutes=0.01", "--seed=6", ...troubles.map((name) => `--trouble=${name}`)];
  return runStorm(t, flags, [
    ...troubles,
    "permissions after a restart",
    "events read from behind",
  ]);
});

// The same cluster. Each half of the round has at least one hang.
test("the other members go on while a disk hangs", { skip }, (t) =>
  runStorm(
    t,
    ["--minutes=0.5", "--seed=6", "--trouble=hung disk"],
    ["hung disk", "leases that expired beside a hung disk"],
  ),
);

test("an unknown trouble is refused with the list of troubles", () => {
  const args = [cli, "--minutes=1", "--trouble=hail"];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.equal(status, 2);
  assert.match(stderr, /^There is no trouble "hail"\. Choose from:\n.*^ {2}quorum recovery$/ms);
});
