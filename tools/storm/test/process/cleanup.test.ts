// A storm that is stopped in the middle of a trouble leaves no process, mount or file behind.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../../../rigs/checkout.ts";
import { obstacle } from "../../../../rigs/machine/loop-disk.ts";
import { commandLinesWith } from "../../../../rigs/machine/proc.ts";
import { etcd } from "../../../../rigs/members/member.ts";
import { Hopeless, until } from "../../../../rigs/until.ts";

const cli = join(root, "tools/storm/cli.ts");
const skip = obstacle() || (etcd() === undefined && "the storm needs Go");
/** This seed has one member, and its first slow disk is frozen for 3 s. */
const seed = 1983;

/** The processes and loop devices that name the folder. */
function usersOf(folder: string): string[] {
  const devices = execFileSync("losetup", ["--all"], { encoding: "utf8" }).split("\n");
  return [...commandLinesWith(folder), ...devices.filter((line) => line.includes(folder))];
}

for (const signal of ["SIGTERM", "SIGKILL"] as const) {
  test(`a storm releases its members and disks after ${signal}`, { skip }, async (t) => {
    const folder = fs.mkdtempSync(join(tmpdir(), "quoin-cleanup-"));
    t.after(() => fs.rmSync(folder, { recursive: true, force: true }));
    const flags = ["--minutes=1", `--seed=${seed}`, "--trouble=slow disk"];
    using storm = spawn(process.execPath, [cli, ...flags], {
      env: { ...process.env, TMPDIR: folder },
      stdio: ["ignore", "pipe", "inherit"],
    });
    let output = "";
    storm.stdout.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
    const isInTrouble = (): boolean => {
      if (storm.exitCode !== null) throw new Hopeless(output);
      return output.includes("slow disk: m1");
    };
    await until("a slow disk", isInTrouble, 180);
    assert.ok(usersOf(folder).length >= 2, "a member runs on a loop device");

    storm.kill(signal);
    await once(storm, "exit");
    await until("the member and its disk to be gone", () => usersOf(folder).length === 0);
    if (signal === "SIGTERM") assert.deepEqual(fs.readdirSync(folder), []);
  });
}
