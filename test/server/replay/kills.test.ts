// A replay that is killed while it applies entries, and while it finishes.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { until } from "../../../rigs/until.ts";
import type { Disk, Engine } from "../../../src/ports/index.ts";
import { Replay, refuseUnfinishedRestore } from "../../../src/server/index.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { replayingName } from "../../../src/storage/snapshot/index.ts";
import { memberPorts, tempDir } from "../rig.ts";
import { endlessBatch } from "./endless.ts";
import { booted, changes, identity } from "./new-member.ts";
import { assertAt, contentOf, load, type Moment, record, replayOptions, replayTo } from "./rig.ts";

const folder = await tempDir();
after(() => folder[Symbol.asyncDispose]());
const log = await record(folder.path, 4, 300);
const [first, last] = [log.moments[0], log.moments.at(-1)] as [Moment, Moment];
let dirs = 0;
const newDir = (): string => join(folder.path, `data-${dirs++}`);

async function replayedTo(moment: Moment, dir: string, change = {}): Promise<Replay> {
  const replay = await load(first, replayOptions(dir, change));
  await replayTo(replay, log, { index: moment.index });
  return replay;
}

/** Ports that call `step` before each change of the disk or an engine. */
function stepping(step: () => void) {
  const before = <T extends object>(target: T, names: readonly (keyof T)[]): T => {
    for (const name of names) {
      const call = (target[name] as (...args: unknown[]) => unknown).bind(target);
      const stepped = async (...args: unknown[]): Promise<unknown> => {
        step();
        return await call(...args);
      };
      Object.assign(target, { [name]: stepped });
    }
    return target;
  };
  const disk: Disk = before(memberPorts().disk, [
    "open",
    "mkdir",
    "rename",
    "remove",
    "removeAll",
    "syncDir",
  ]);
  const openEngine = async (dir: string): Promise<Engine> =>
    before(await openRocksEngine(dir), ["write", "flush"]);
  return { disk, openEngine };
}

/** What a restore does when it runs again. Resolves to whether the member was complete. */
async function rerun(dataDir: string): Promise<boolean> {
  const options = replayOptions(join(dataDir, replayingName));
  if (fs.existsSync(join(dataDir, "member"))) {
    await Replay.remove(options.disk, options.dir);
    return true;
  }
  await assert.rejects(refuseUnfinishedRestore({ dataDir, walDir: undefined }, options), {
    code: "half",
  });
  const replay = await Replay.open(options);
  assert.ok(replay, "the replay can be resumed");
  await replayTo(replay, log, { index: last.index });
  await assertAt(replay, last);
  await replay.finish({ ...identity, ...changes, dataDir });
  return false;
}

test("after a kill at any step, the member is complete or the replay goes on", async () => {
  const dataDir = newDir();
  const images: string[] = [];
  let isFinishing = false;
  // A kill leaves the files as they are. RocksDB's threads may delete one during the copy.
  const copy = (): void => {
    const image = newDir();
    try {
      fs.cpSync(dataDir, image, { recursive: true });
      images.push(image);
    } catch (error) {
      assert.equal((error as NodeJS.ErrnoException).code, "ENOENT");
    }
  };
  const ports = stepping(() => isFinishing && copy());
  const replay = await replayedTo(last, join(dataDir, replayingName), ports);
  isFinishing = true;
  await replay.finish({ ...identity, ...changes, dataDir });
  const wanted = await booted(dataDir);
  const outcomes = new Set<boolean>();
  for (const image of images) {
    outcomes.add(await rerun(image));
    assert.deepEqual(fs.readdirSync(image), ["member"]);
    // The note names the log's folder, and the copy has moved it.
    fs.writeFileSync(join(image, "member/restored"), join(image, "member/wal"));
    assert.deepEqual(await booted(image), wanted);
    fs.rmSync(image, { recursive: true });
  }
  assert.ok(images.length > 20 && outcomes.size === 2, `${images.length} steps`);
});

test("a process that is killed again and again reaches the state of an undisturbed replay", async () => {
  const options = replayOptions(newDir());
  await (await load(first, options)).close();
  let durable = first.index;
  for (let kills = 0; kills < 5; kills++) {
    const args = [join(import.meta.dirname, "endless.ts"), options.dir];
    const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
    const ended = once(child, "close");
    let lines = "";
    child.stdout.on("data", (chunk) => {
      lines += chunk;
    });
    const printed = () => lines.split("\n").slice(0, -1).map(Number);
    await until("checkpoints", () => printed().length > 2 + kills).finally(() =>
      child.kill("SIGKILL"),
    );
    await ended;
    assert.ok((printed()[0] as number) >= durable, "it resumes at its last checkpoint or later");
    durable = printed().at(-1) as number;
  }
  await using killed = (await Replay.open(options)) as Replay;
  await using undisturbed = await load(first, replayOptions(newDir()));
  const { index } = killed.position;
  while (!(await undisturbed.apply(endlessBatch(undisturbed.position), { index })));
  assert.deepEqual(killed.position, undisturbed.position);
  assert.deepEqual(await killed.hashKV(), await undisturbed.hashKV());
  assert.deepEqual(await contentOf(killed.state), await contentOf(undisturbed.state));
});
