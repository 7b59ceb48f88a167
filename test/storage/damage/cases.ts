// Draws how a member has ended, and what has then happened to one of its files.

import { basename } from "node:path";
import type { Random } from "../../../src/ports/index.ts";
import { type Files, isEngineLog, isSegment, pathsOf, usedBytes } from "./files.ts";
import type { Crash, Moment, Story } from "./story.ts";

const sectorBytes = 512;

export interface Case {
  readonly ending: "stop" | "kill" | "kill in an install" | "power loss";
  /** Before the damage. */
  readonly sound: Moment;
  readonly harm: "none" | keyof typeof harms;
  readonly path: string;
  readonly files: Files;
}

type Harm = (bytes: Buffer, at: number, random: Random, older: Buffer[]) => Buffer | undefined;

const harms = {
  "changed bit": (bytes, at, random) =>
    Buffer.from(bytes).fill((bytes[at] as number) ^ (1 << random.below(8)), at, at + 1),
  "zeroed sector": (bytes, at) => zeroed(bytes, at - (at % sectorBytes)),
  cut: (bytes, at) => bytes.subarray(0, at),
  "missing file": () => undefined,
  "older copy": (_bytes, _at, random, older) => pick(random, older),
} satisfies Record<string, Harm>;

/** Most cases go to the files whose bytes decide the state. */
const weights: Readonly<Record<string, number>> = {
  "N.wal": 8,
  "MANIFEST-N": 6,
  "N.log": 5,
  "N.sst": 5,
  "N.snap.db": 20,
};

const pick = <T>(random: Random, list: readonly T[]): T => list[random.below(list.length)] as T;

const zeroed = (bytes: Buffer, from: number): Buffer =>
  Buffer.from(bytes).fill(0, from, Math.min(bytes.length, from + sectorBytes));

/** Such as `N.sst`. */
export const kindOf = (path: string): string =>
  path.endsWith("snap/CURRENT") ? "snap/CURRENT" : basename(path).replace(/\d[\da-f-]*/g, "N");

export function draw(story: Story, random: Random): Case {
  const ending =
    random.below(10) === 0
      ? "kill in an install"
      : pick(random, ["stop", "kill", "power loss"] as const);
  const crash = pick(random, story.crashes);
  const ended = {
    stop: pick(random, story.stops),
    kill: crash,
    "kill in an install": story.install,
    "power loss": lostPower(crash, random),
  };
  const sound = ended[ending];
  if (random.below(10) === 0) return { ending, sound, harm: "none", path: "", files: sound.files };
  const kinds = [...new Set(Array.from(sound.files.keys(), kindOf))].sort();
  const kind = pick(
    random,
    kinds.flatMap((it) => Array<string>(weights[it] ?? 1).fill(it)),
  );
  const paths = pathsOf(sound.files, (it) => kindOf(it) === kind);
  const path = random.below(2) === 0 ? (paths.at(-1) as string) : pick(random, paths);
  const bytes = sound.files.get(path) as Buffer;
  const since = sound.writes < story.restoredAt ? 0 : story.restoredAt;
  const older = [...story.stops, ...story.crashes]
    .filter(({ writes }) => writes >= since && writes < sound.writes)
    .flatMap(({ files }) => files.get(path) ?? [])
    .filter((copy) => !copy.equals(bytes));
  const possible: Case["harm"][] = ["missing file"];
  if (usedBytes(bytes) > 0) possible.push("cut", "cut", "zeroed sector", "zeroed sector");
  if (usedBytes(bytes) > 0) possible.push(...Array(4).fill("changed bit"));
  if (older.length > 0) possible.push("older copy", "older copy");
  const harm = pick(random, possible) as keyof typeof harms;
  const damaged = harms[harm](bytes, aim(kind, bytes, random), random, older);
  const files = new Map(sound.files);
  if (damaged === undefined) files.delete(path);
  else files.set(path, damaged);
  return { ending, sound, harm, path, files };
}

/** A byte that is in use. Half are in the head of a record or the end of a table, where a checksum helps least. */
function aim(kind: string, bytes: Buffer, random: Random): number {
  const used = Math.max(1, usedBytes(bytes));
  if (random.below(2) === 0) return random.below(used);
  if (kind === "N.sst") return used - 1 - random.below(Math.min(used, 1500));
  const starts = kind === "N.wal" ? frameStarts(bytes) : fragmentStarts(bytes);
  if (!/wal|log|MANIFEST/.test(kind) || starts.length === 0) return random.below(used);
  const start = pick(random, random.below(2) === 0 ? starts.slice(-3) : starts);
  const inHead = kind === "N.wal" ? [0, 0, 1, 2, 7, 8, 9, 9] : [0, 0, 4, 5, 5, 6, 6, 7];
  return Math.min(used - 1, start + pick(random, inHead));
}

/** Where the records of a sound WAL segment begin. */
export function frameStarts(bytes: Buffer): number[] {
  const starts: number[] = [];
  for (let at = 0; at + 8 <= bytes.length && bytes.readUInt32LE(at) > 0;) {
    starts.push(at);
    at += 8 + 8 * Math.ceil(bytes.readUInt32LE(at) / 8);
  }
  return starts;
}

/** The same for RocksDB's logs and its MANIFEST. */
export function fragmentStarts(bytes: Buffer): number[] {
  const blockBytes = 32 * 1024;
  const starts: number[] = [];
  for (let at = 0; at + 7 <= bytes.length;) {
    starts.push(at);
    at += 7 + bytes.readUInt16LE(at + 4);
    const left = blockBytes - (at % blockBytes);
    if (left < 7) at += left;
  }
  return starts;
}

/** RocksDB's logs are not synced, so each keeps any part. The next write to the WAL may keep any of its sectors. */
function lostPower({ next, ...killed }: Crash, random: Random): Moment {
  const { files } = killed;
  const left = new Map(files);
  for (const path of pathsOf(files, isEngineLog)) {
    const bytes = files.get(path) as Buffer;
    const at = pick(random, [
      0,
      random.below(bytes.length + 1),
      pick(random, [0, ...fragmentStarts(bytes)]),
    ]);
    const sector = at - (at % sectorBytes);
    const kept = [
      bytes,
      bytes.subarray(0, at),
      Buffer.from(bytes).fill(0, sector),
      zeroed(bytes, sector),
    ];
    left.set(path, pick(random, kept));
  }
  const path = pathsOf(files, isSegment).at(-1) as string;
  const before = files.get(path) as Buffer;
  const after = next.get(path) ?? before;
  // A marker would be a second write, and would need the engine's flush.
  const isOneWrite = frameStarts(after).length <= frameStarts(before).length + 2;
  const hasCut = pathsOf(next, (it) => it.endsWith(".snap")).some((it) => !files.has(it));
  if (isOneWrite && !hasCut && random.below(2) === 0) {
    const torn = Buffer.concat([before], after.length);
    for (let at = 0; at < after.length; at += sectorBytes) {
      if (random.below(3) > 0) after.copy(torn, at, at, Math.min(after.length, at + sectorBytes));
    }
    return { ...killed, files: left.set(path, torn), torn: { path, from: usedBytes(before) } };
  }
  return { ...killed, files: left };
}
