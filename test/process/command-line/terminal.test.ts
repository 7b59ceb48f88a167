// What `quoin` shows to a person: progress and results on a terminal, help, and completion.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { after, test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { Site } from "../undo/rig.ts";
import { Daemon } from "./rig.ts";

const site = await Site.start(quoin);
after(() => site[Symbol.asyncDispose]());

const skip = spawnSync("script", ["--version"]).status !== 0 && "needs script(1)";
const onTerminal = async (line: string, code = 0): Promise<string> =>
  (await site.run(`script -qefc '${line}' /dev/null`, code)).stdout;

test("a terminal gets progress and a sentence, and a pipe gets JSON", { skip }, async () => {
  const shown = await onTerminal("quoin backup save backups");
  assert.match(shown, /Storing the snapshot.*Stored revision 1.*The backup is file:/s);
  assert.doesNotMatch(shown, /[{}]/);
  assert.match(await onTerminal("quoin backup verify backups -o json"), /"outcome":"Succeeded"/);
  const { stdout, stderr } = await site.run("quoin backup save backups");
  assert.equal(JSON.parse(stdout).outcome, "Succeeded");
  for (const line of stderr.trim().split("\n")) assert.ok(JSON.parse(line).msg);
});

test("a mistake gets one error with advice, and in a pipe a report", { skip }, async () => {
  const shown = await onTerminal("quoin backup restore backups --datadir=x", 3);
  assert.match(
    shown,
    /^Error: unknown flag: --datadir. Did you mean --data-dir\?\s+Run "quoin backup restore --help"/,
  );
  const { reason, message } = JSON.parse((await site.run("quoin backup safe", 3)).stdout);
  assert.deepEqual(
    [reason, message],
    ["InvalidConfig", 'unknown command "safe". Did you mean save?'],
  );
  assert.match((await site.run("quoin backups", 2)).stderr, /Did you mean backup\?/);
  await site.run("quoin operator --workers=0", 2);
  await site.run("quoin check-peers", 2);
});

test("a key that is no backup's is not reported as deleted", async () => {
  const { stdout } = await site.run("quoin backup delete . --key=a.db.zst --lineage=l", 3);
  assert.match(stdout, /is no backup/);
});

test("a storage that does not answer is named at once", async () => {
  const [port] = await freePorts(1);
  const keys = "AWS_ACCESS_KEY_ID=fake AWS_SECRET_ACCESS_KEY=fake AWS_EC2_METADATA_DISABLED=true";
  const run = new Daemon(
    site,
    `env ${keys} quoin backup verify s3://b --s3-endpoint=http://127.0.0.1:${port} -o text`,
  );
  await run.logs("the cause", (log) => /^Warning: .*127.0.0.1.*Trying again/.test(log));
  await run.stop();
});

test("help leaves out internal commands and earlier names", async () => {
  assert.doesNotMatch((await site.run("quoin --help")).stdout, /past|check-peers/);
  await site.run("quoin check-peers --help");
  const { stdout } = await site.run("quoin help backup restore");
  assert.match(stdout, /Flags:\n +--data-dir=DIR.*--bump-revision/s);
  assert.doesNotMatch(stdout, /--target-|--revision-bump|--s3-bucket|--directory/);
  assert.doesNotMatch((await site.run("quoin undo --help")).stdout, /write-out|--s3-bucket/);
});

test("completion reaches the commands, flags and values of each program", async () => {
  const offered = async (words: string): Promise<string> =>
    (await site.run(`quoin __completeNoDesc ${words}`)).stdout.replaceAll("\n", " ");
  assert.equal(await offered("ba"), "backup :4 ");
  assert.equal(await offered("backup re"), "restore reopen :4 ");
  assert.equal(await offered("backup save --verify R"), "Restore :4 ");
  assert.equal(await offered("backup save --verify = R"), "Restore :4 ");
  assert.equal(await offered("undo --ov"), "--overwrite :4 ");
  assert.equal(await offered("operator --wo"), "--workers :4 ");
  assert.equal(await offered("ctl lease g"), "grant :4 ");
  await site.run(`bash -c 'source <(quoin completion bash) && complete -p quoin'`);
});
