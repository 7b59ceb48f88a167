// Runs the commands of docs/continuous-backup.md.

import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Page, Shell } from "../../../rigs/manual-page.ts";
import { createMembers, quoin } from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { Hopeless, until } from "../../../rigs/until.ts";
import { startCluster } from "./archiver-rig.ts";

test("the page's commands archive a cluster, restore it to a time, and promote a standby", async () => {
  const page = new Page("docs/continuous-backup.md");
  await using cluster = await startCluster(1);
  const { folder, client, members } = cluster;
  await using seed = (await createMembers(quoin, join(folder, "seed"), 1))[0]!;
  const env = {
    PATH: `${launchers}:${process.env["PATH"]}`,
    ENDPOINTS: members[0]!.endpoint,
    PEER: seed.peerUrl,
  };
  using shell = new Shell(env);
  const follow = (heading: string, before = ""): Promise<string> =>
    shell.run(`cd ${folder}\n${before}\n${page.commands(heading)}`);
  const valueIn = async (dataDir: string): Promise<string> => {
    await using running = seed;
    running.start({ flags: [`--data-dir=${join(folder, dataDir)}`] });
    await running.ready();
    using reader = running.client();
    const { kvs, header } = await reader.kv.get("key");
    assert.ok(header!.revision > 1_000_000_000);
    return Buffer.from(kvs[0]!.value).toString();
  };

  // A shell ends what it has left running, so the archiver's shell waits for a file.
  using terminal = new Shell(env);
  const stop = join(folder, "stop");
  const waiting = `until [ -e ${stop} ]; do kill -0 $!; sleep 0.1; done; kill $!; wait $!`;
  const archiving = terminal.run(`cd ${folder}\n${page.commands("Archive")}${waiting}`);
  let failure: Error | undefined;
  const ended = archiving.catch((error: Error) => {
    failure = error;
  });
  const archived = async (): Promise<void> => {
    const log = join(terminal.folder, "output");
    const now = new Date().toISOString();
    await until("the writes to be archived", () => {
      if (failure !== undefined) throw new Hopeless(failure.message);
      const text = existsSync(log) ? readFileSync(log, "utf8") : "";
      return [...text.matchAll(/"Archiving".*"completeTime":"(.*?)"/g)].some((it) => it[1]! > now);
    });
  };
  try {
    await archived();
    await client.kv.put("key", "right");
    await archived();
    const time = new Date().toISOString();
    await archived();
    await client.kv.put("key", "wrong");
    await archived();
    assert.match(await follow("Restore", `TIME=${time}`), /Restored revision 2,/);
  } finally {
    writeFileSync(stop, "");
    await ended;
  }
  await archiving;
  assert.equal(await valueIn("restored"), "right");
  await follow("Follow and promote");
  assert.equal(await valueIn("standby"), "wrong");
  assert.deepEqual(page.unusedHeadings(), []);
});
