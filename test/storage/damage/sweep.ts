// Starts a member on each case, and judges what it does (docs/testing.md#damaged-files).

import assert from "node:assert/strict";
import { basename, dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { seededRandom } from "../../../rigs/random.ts";
import { replaceMemberAdvice } from "../../../src/lib/advice.ts";
import { exitCodeOf, suggestsEngineDamage } from "../../../src/server/index.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { type Case, draw, frameStarts, kindOf } from "./cases.ts";
import {
  type Files,
  isEngineLog,
  isSegment,
  isTable,
  pathsOf,
  readFiles,
  usedBytes,
  writeFiles,
} from "./files.ts";
import { live } from "./life.ts";
import { type State, stateOf } from "./model.ts";
import { type Story, tell } from "./story.ts";

export type Outcome = "serves" | "refuses" | "exits, then refuses" | "loses the WAL's end";

/** Seeds share a story, because a story costs as much as dozens of cases. */
const seedsOfStory = 100;
/** The exit codes for which the operator replaces a member. */
const lostData = [73, 74, 75, 77];
/** The state does not depend on these, so their damage must not stop a member. */
const dispensable = /^(N\.log|N\.snap|N\.tmp|LOCK|LOG.*|OPTIONS-N|SESSION_ID|quoin-.*)$/;

export class Sweep {
  readonly #folder: string;
  #told: { readonly number: number; readonly story: Story } | undefined;

  constructor(folder: string) {
    this.#folder = folder;
  }

  async draw(seed: number): Promise<{ story: Story; drawn: Case }> {
    const number = Math.floor(seed / seedsOfStory);
    if (this.#told?.number !== number)
      this.#told = { number, story: await tell(number, this.#folder) };
    const { story } = this.#told;
    return { story, drawn: draw(story, seededRandom(seed)) };
  }

  /** Rejects if the member breaks the promise. */
  async judge(story: Story, drawn: Case): Promise<Outcome> {
    const dataDir = join(this.#folder, "case");
    if (isTable(drawn.path)) await assertNotCopied(drawn, dataDir);
    writeFiles(dataDir, drawn.files);
    const warnings: string[] = [];
    const start = () =>
      live(dataDir, story.options, stateOf, (it) => warnings.push(it)).catch(
        (error: Error) => error,
      );
    const first = await start();
    if (drawn.harm === "none" && drawn.ending !== "power loss") {
      assert.deepEqual(
        warnings.filter((it) => /dropping|torn/.test(it)),
        [],
        "it repairs sound files",
      );
    }
    if (!(first instanceof Error)) return judgeState(story, drawn, first);
    const mayRefuse = drawn.harm !== "none" && !dispensable.test(kindOf(drawn.path));
    assert.ok(mayRefuse || lacksLogOfLeftover(drawn), `a false refusal: ${first.stack}`);
    const isLate = exitCodeOf(first) === 1 && suggestsEngineDamage(first);
    // A member that has served has appended to its log, and may have cut it.
    const before = isLate ? readFiles(dataDir) : drawn.files;
    if (!isLate) assertNothingLost(drawn, before, readFiles(dataDir));
    // A restart must not get past the refusal.
    const second = await start();
    if (isLate && !(second instanceof Error)) return judgeState(story, drawn, second);
    for (const error of isLate ? [second] : [first, second]) {
      assert.ok(error instanceof Error, `it serves after the refusal: ${first.message}`);
      assert.ok(
        lostData.includes(exitCodeOf(error)),
        `exit code ${exitCodeOf(error)}: ${error.stack}`,
      );
      assert.ok(hasAdvice(error.message), `no advice: ${error.message}`);
    }
    if (isLate) assertNothingLost(drawn, before, readFiles(dataDir));
    return isLate ? "exits, then refuses" : "refuses";
  }
}

/** A leader sends large engines as copies of their tables. */
async function assertNotCopied({ files, path, sound }: Case, dataDir: string): Promise<void> {
  const table = files.get(path);
  if (table === undefined || sound.files.get(path)?.includes(table)) return;
  writeFiles(dataDir, files);
  await using stack = new AsyncDisposableStack();
  try {
    const engine = await openRocksEngine(join(dataDir, dirname(path)), { memtableBytes: 1024 });
    stack.defer(() => engine.close());
    const scans = stack.adopt(await engine.bulkSnapshot(), (it) => it.release());
    const sent = Buffer.concat(await Array.fromAsync(scans.copy?.().chunks() ?? []));
    assert.ok(!sent.includes(table), "a copy has the damaged table");
  } catch (error) {
    if (!suggestsEngineDamage(error)) throw error;
  }
}

const hasAdvice = (message: string): boolean =>
  message.includes(replaceMemberAdvice) || /restore again|start with that --wal-dir/.test(message);

/** Without its log, a table that a crash has left unfinished looks like one that the MANIFEST has lost. */
const lacksLogOfLeftover = ({ harm, path, sound }: Case): boolean =>
  harm === "missing file" && isEngineLog(path) && sound.leftovers.length > 0;

function judgeState({ states }: Story, drawn: Case, state: State): Outcome {
  const { writes } = drawn.sound;
  const reached = states.findLastIndex((it) => isDeepStrictEqual(it, state));
  const expected = states[writes] as State;
  // A power loss may keep a write that was not acknowledged.
  const allowed = drawn.ending === "power loss" ? [expected, states[writes + 1]] : [expected];
  if (allowed.some((it) => isDeepStrictEqual(it, state))) return "serves";
  if (reached >= 0 && reached < writes && looksLikeCrash(drawn)) return "loses the WAL's end";
  const lacking = expected.filter((line) => !state.includes(line));
  const surplus = state.filter((line) => !expected.includes(line));
  const some = (lines: string[]): string =>
    lines
      .slice(0, 3)
      .map((it) => it.slice(0, 60))
      .join("; ");
  return assert.fail(
    `wrong data after ${writes} writes (the state is that after ${reached}): ` +
      `it lacks ${lacking.length} lines (${some(lacking)}), and adds ${surplus.length} (${some(surplus)})`,
  );
}

/** The kinds that docs/runbooks/member-lost.md names. After a clean stop the engine shows even those. */
function looksLikeCrash({ ending, harm, path, sound, files }: Case): boolean {
  if (ending === "stop" || path !== pathsOf(sound.files, isSegment).at(-1)) return false;
  if (harm === "cut" || harm === "missing file" || harm === "older copy") return true;
  const before = sound.files.get(path) as Buffer;
  const after = files.get(path) as Buffer;
  const from = before.findIndex((byte, at) => byte !== after[at]);
  const sectorEnd = from - (from % 512) + 512;
  // A changed bit counts only where it zeroes the rest of a sector.
  if (usedBytes(after.subarray(from, sectorEnd)) > 0) return false;
  // Two later writes, each with a commit index and an entry, prove that the sector was durable.
  return frameStarts(before).filter((at) => at >= sectorEnd).length < 4;
}

function assertNothingLost({ path: damaged, sound }: Case, before: Files, after: Files): void {
  for (const path of pathsOf(before, isSegment)) {
    const bytes = before.get(path) as Buffer;
    // In a segment that is not damaged, a start may cut off the torn write of a power loss.
    const isTorn =
      path !== damaged && sound.files.get(path)?.equals(bytes) && sound.torn?.path === path;
    const kept = isTorn ? (sound.torn?.from ?? 0) : usedBytes(bytes);
    const isKept = after.get(path)?.subarray(0, kept).equals(bytes.subarray(0, kept));
    assert.ok(isKept, `the refusal has changed ${path}`);
  }
  // RocksDB's diary shows which tables it has merged into others.
  const diary = pathsOf(after, (it) => kindOf(it).startsWith("LOG"))
    .map((it) => after.get(it))
    .join();
  const merged = diary.match(/"compaction_started".*/g)?.join() ?? "";
  for (const path of pathsOf(before, isTable)) {
    // An install moves the received tables to the new engine's folder.
    const bytes = before.get(path) as Buffer;
    if (pathsOf(after, isTable).some((it) => after.get(it)?.equals(bytes))) continue;
    const number = Number.parseInt(basename(path), 10);
    const isMerged = new RegExp(`"files_L\\d": \\[[\\d, ]*\\b${number}\\b`).test(merged);
    assert.ok(isMerged || sound.leftovers.includes(path), `the refusal has deleted ${path}`);
  }
}
