// A conversion that meets a power loss, a second conversion, or a folder that cannot be renamed.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { dirname } from "node:path";
import { test } from "node:test";
import { execute } from "../../../rigs/commands.ts";
import { LoopDisk, obstacle } from "../../../rigs/machine/loop-disk.ts";
import { mayMount } from "../../../rigs/machine/may-mount.ts";
import { quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { converting, failedStart, failingAt, look, needsEtcd, run, started, used } from "./rig.ts";

for (const isApart of [false, true]) {
  test(`a power loss at any step loses nothing, with the log on ${isApart ? "another" : "the same"} disk`, {
    skip: needsEtcd.skip || obstacle(),
  }, async (t) => {
    const { member, expected } = await used(t, "etcd", (folder) =>
      isApart ? [`--wal-dir=${folder}/log`] : [],
    );
    const paths = [member.dataDir, ...(isApart ? [`${dirname(member.dataDir)}/log`] : [])];
    const volumes = paths.map((path) => {
      renameSync(path, `${path}.kept`);
      mkdirSync(`${path}.disk`);
      return { path, disk: new LoopDisk(`${path}.disk`, 500 << 20) };
    });
    const remount = async (): Promise<void> => {
      for (const { path, disk } of volumes) {
        await disk.down();
        rmSync(path, { force: true });
        symlinkSync(await disk.up(), path);
      }
    };
    try {
      await remount();
      let step = 0;
      for (let isDone = false; !isDone; step++) {
        const reset = 'rm -rf "$0"/*; cp -a --sparse=always "$0".kept/. "$0"/; sync -f "$0"/';
        for (const path of paths) await run("sh", "-euc", reset, path);
        const kill = `convertStep=${step > 0 ? `${step}*off->` : ""}panic;raftBeforeSave=panic`;
        const { log } = await failedStart(member, failingAt(kill));
        assert.equal(member.killedBy, "SIGKILL", log);
        isDone = log.includes("converted etcd's data");
        for (const { path, disk } of volumes) disk.cutPower(`${path}/`);
        await remount();
        assert.notEqual((await failedStart(member)).code, "serves", `step ${step}`);
        await started(member, converting);
        assert.deepEqual(await look(member), expected, `step ${step}`);
        await member.stop("SIGKILL");
      }
      assert.ok(step >= 10, `${step} steps`);
    } finally {
      await member.stop("SIGKILL");
      for (const { disk } of volumes) await disk.down();
    }
  });
}

test("a second conversion is refused, and leaves the first one's files", needsEtcd, async (t) => {
  const { member } = await used(t, "etcd");
  member.start(failingAt('convertStep=sleep("1h")'));
  await until("the build", () => member.log().includes("converting etcd's data"));
  const flags = [
    `--data-dir=${member.dataDir}`,
    `--listen-client-urls=${member.endpoint}`,
    `--advertise-client-urls=${member.endpoint}`,
    `--listen-peer-urls=${member.peerUrl}`,
  ];
  const { code, output } = await execute([...quoin.command, ...flags], converting.env);
  assert.equal(code, 1);
  assert.match(output, /another process is converting/);
  assert.deepEqual(readdirSync(member.dataDir), ["member", "member.converting", "proxy"]);
});

test("a folder in an image's layer converts, with a kill after each move", {
  skip: needsEtcd.skip || (!mayMount() && "this process cannot mount"),
}, async (t) => {
  const { member, expected } = await used(t, "etcd");
  const { dataDir } = member;
  for (const name of ["upper", "work"]) mkdirSync(`${dataDir}.${name}`);
  const layers = 'lowerdir="$0",upperdir="$0".upper,workdir="$0".work,redirect_dir=off';
  const script = `mount -t overlay -o ${layers} overlay "$0" && exec "$@"`;
  const command = ["unshare", "--mount", "sh", "-c", script, dataDir, ...quoin.command] as const;
  const program = { name: quoin.name, command };
  for (let steps = 4; ; steps = 1) {
    const kill = failingAt(`convertStep=${steps}*off->panic`);
    const { code, log } = await failedStart(member, { ...kill, program });
    if (code === "serves") break;
    assert.equal(member.killedBy, "SIGKILL", log);
  }
  await started(member, { program });
  assert.deepEqual(await look(member), expected);
  assert.ok(existsSync(`${dataDir}.upper/member.etcd/snap/db`));
});
