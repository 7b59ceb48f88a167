// Runs every example that the help of `quoin backup`, `history`, `diff`, `undo`, `du` and `export` prints.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { buildTools } from "../../../rigs/commands.ts";
import { quoin } from "../../../rigs/members/member.ts";
import { S3Server } from "../../../rigs/storage/s3-server.ts";
import { backupCommands } from "../../../src/backup/flags/commands.ts";
import { lookBackCommands } from "../../../src/commands/look-back/index.ts";
import { Site } from "../undo/rig.ts";
import { backupsOf, Daemon } from "./rig.ts";

test("the examples work", async () => {
  await buildTools(["versitygw"]);
  await using s3 = await S3Server.start();
  await s3.createBucket("etcd-backups");
  await using site = await Site.start(quoin);
  const left = new Set([
    ...Object.entries(backupCommands).flatMap(([name, it]) =>
      "hidden" in it ? [] : `backup ${name}`,
    ),
    ...Object.keys(lookBackCommands),
  ]);
  let coveredMs = 0;

  /** The bucket is on the test's server, and "two days ago" is a time that the test's archive has. */
  const local = (line: string): string => {
    const endpoint = `--${line.includes(" copy ") ? "to-" : ""}s3-endpoint=${s3.endpoint}`;
    const keys = Object.entries({ ...s3.env, AWS_EC2_METADATA_DISABLED: "true" }).map((it) =>
      it.join("="),
    );
    const timed = line.replace(/ 2d\b/, ` ${new Date(coveredMs).toISOString()}`);
    return line.includes("s3://") ? `env ${keys.join(" ")} ${timed} ${endpoint}` : timed;
  };
  const examplesOf = async (command: string): Promise<string[]> => {
    const { stdout } = await site.run(`quoin ${command} --help`);
    const lines = [...stdout.replaceAll("\\\n", "").matchAll(/^ {2}# .*\n {2}(.*)/gm)];
    assert.ok(lines.length === 2 || lines.length === 3, stdout);
    assert.ok(left.delete(command));
    return lines.map(([, line]) => local(line!));
  };
  const runAll = async (command: string, filled = (line: string) => line): Promise<string> => {
    let printed = "";
    for (const line of await examplesOf(command)) printed += (await site.run(filled(line))).stdout;
    return printed;
  };

  const [slow = "", fast = ""] = await examplesOf("backup archive");
  const first = new Daemon(site, slow);
  await first.archived();
  assert.equal(await first.stop(), 0);
  const archiver = new Daemon(site, fast);
  await site.put({ "config/timeout": "5s" });
  await archiver.archived();
  coveredMs = Date.now();
  await archiver.archived();
  await site.put({ "config/timeout": "0s", "config/retries": "3" });
  await archiver.archived();
  assert.equal(await archiver.stop(), 0);

  assert.equal((await runAll("backup save")).match(/Stored revision 3/g)?.length, 3);
  assert.match(await runAll("backup list"), /default\/etcd/);
  assert.match(
    await runAll("backup restore"),
    /Restored revision 3.*would create.*Restored revision 2/s,
  );
  for (const command of ["backup newest", "backup verify", "backup pull"]) await runAll(command);
  for (const line of await examplesOf("backup standby")) {
    writeFileSync(join(site.folder, "promote"), "Force");
    assert.match((await site.run(line)).stdout, /revision 3/);
  }
  assert.match(await runAll("history"), /5s/);
  assert.match(await runAll("diff"), /config\/retries/);
  assert.match(await runAll("du"), /config\//);
  assert.match(await runAll("export"), /Wrote 3 versions.*Wrote 1 version/s);
  await runAll("undo");
  assert.equal((await site.values("config/"))["config/timeout"], "5s");

  const third = new Daemon(site, fast);
  writeFileSync(join(site.folder, "promote"), "TakeOver move-1");
  const standby = site.spawn("quoin backup standby backups --data-dir next --promote-file promote");
  assert.equal((await runAll("backup hand-over")).match(/Handed over/g)?.length, 2);
  assert.equal((await standby.ended).code, 0);
  const [reopen = "", forced = ""] = await examplesOf("backup reopen");
  assert.equal((await site.spawn(reopen).ended).code, 3);
  assert.match((await site.run(forced)).stdout, /serves again/);
  assert.match((await site.run(reopen)).stdout, /is open/);
  assert.equal(await third.stop(), 0);

  const backups = await backupsOf(site);
  const { key, lineage = "" } = backups.at(-1)!;
  assert.deepEqual(new Set(backups.map((it) => it.lineage)), new Set([lineage]));
  const filled = (line: string): string =>
    line.replace("$KEY", key).replaceAll("$LINEAGE", lineage);
  await runAll("backup copy", filled);
  await runAll("backup delete", filled);
  assert.equal((await backupsOf(site)).length, backups.length - 1);
  assert.deepEqual([...left], []);
});
