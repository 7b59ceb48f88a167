/**
 * The state that a standby holds on its volume, and how a base replaces it.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { readdir, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "../../lib/caught.ts";
import { jsonFields } from "../../lib/text/json-fields.ts";
import { Replay } from "../../server/index.ts";
import type { ArchiveBase } from "../archive/index.ts";
import { BackupError } from "../errors.ts";
import { throwIfInterrupted } from "../interruption.ts";
import type { Job } from "../job.ts";
import type { StandbyOptions } from "../options.ts";
import { unfinishedDirName, unfinishedDirs } from "../restore/member.ts";
import {
  assertSpaceForBase,
  baseBytes,
  discardReplay,
  loadBase,
  type ReplayPlace,
  replayOptions,
} from "../restore/replay/open.ts";
import type { FollowedLog } from "./history-choice.ts";

/** What each checkpoint stores, so that a restarted standby can be promoted without the storage. */
export interface ReplicaMetadata extends FollowedLog {
  /**
   * The value of `--history` that the standby has already obeyed. The field keeps its stored name.
   */
  told?: string | undefined;
  /**
   * Not a path, but a random ID of this data directory. By it, a standby recognises its own answers
   * to a handover. The field keeps its stored name.
   */
  folder?: string | undefined;
  /**
   * Set if no checksum has confirmed that the base belongs to the history. The promotion then
   * warns.
   */
  readonly isUnproven?: true;
  /** The replay has every write that was acknowledged before this time. */
  timeMs: number;
  /**
   * The standby compares its state with each base that it reaches. This is the sequence of the last
   * base that was loaded, compared or skipped.
   */
  comparedMs: number;
  /** When the newest base was completed whose revision and HashKV the state has matched. */
  provenTime?: string;
}

/** A base that is loaded in `dir`, with the log that was replayed on it. */
export interface LoadedState {
  readonly replay: Replay;
  readonly metadata: ReplicaMetadata;
  readonly dir: string;
}

const format = "quoin-standby/v1";
/** A checkpoint flushes the engine. */
const checkpointMs = 5000;

/**
 * Its directories are named like unfinished restores, so no member starts on them. The newest has
 * the highest number.
 */
export class Replica implements AsyncDisposable {
  readonly #options: StandbyOptions;
  readonly #job: Job;
  readonly #machine: ReplayPlace["machine"];
  #saved = { text: "", index: 0, atMs: Number.NEGATIVE_INFINITY };
  /**
   * The open state. It is also undefined while a new base loads, although the old state is still on
   * the volume.
   */
  loaded: LoadedState | undefined;
  #isReplacing = false;

  constructor(options: StandbyOptions, job: Job, machine: ReplayPlace["machine"]) {
    this.#options = options;
    this.#job = job;
    this.#machine = machine;
  }

  /** Whether the volume has a state that can be promoted. */
  get hasState(): boolean {
    return this.loaded !== undefined || this.#isReplacing;
  }

  /** Takes the newest state that an earlier run left, and removes all other directories. */
  async resume(): Promise<void> {
    const { disk } = this.#machine;
    const dirs = (await unfinishedDirs(this.#options, disk)).sort().reverse();
    for (const dir of dirs) this.loaded ??= await this.#open(dir);
    for (const dir of dirs) if (dir !== this.loaded?.dir) await Replay.remove(disk, dir);
  }

  async #open(dir: string): Promise<LoadedState | undefined> {
    const job = this.#job;
    const options = replayOptions({ job, machine: this.#machine, dir });
    const replay = await Replay.open(options).catch((error: unknown) => {
      throwIfInterrupted(job.signal);
      // Another standby may have the lock, and a full or failing disk may recover.
      if (!Replay.isDamage(error)) throw error;
      job.logger.warn("the standby's data is damaged", { dir, problem: messageOf(error) });
    });
    if (!replay) return undefined;
    const { format: found, source, ...fields } = jsonFields(replay.note);
    if (found === format && source === this.#source)
      return { replay, dir, metadata: fields as unknown as ReplicaMetadata };
    await replay.close();
    if (found !== format) return undefined;
    throw new BackupError(
      "AlreadyExists",
      `${this.#options.dataDir} holds a standby of ${String(source)}, not of ${this.#source}. It was left as it is; ` +
        "give this standby an empty folder.",
    );
  }

  get #source(): string {
    const { cluster, lineage } = this.#options.source;
    return `${cluster.namespace}/${cluster.name}${lineage ? ` (lineage ${lineage})` : ""}`;
  }

  /**
   * Makes the state durable, at most about every `checkpointMs`. `nextMs` is the time until the
   * next call, and infinity forces a checkpoint of any change. Rejects if the replay has ended, as
   * on a full volume. Only a new run can then continue.
   */
  async checkpoint(nextMs = 0): Promise<void> {
    if (this.loaded === undefined) return;
    const { replay, metadata } = this.loaded;
    replay.throwIfEnded();
    const text = JSON.stringify({ format, source: this.#source, ...metadata });
    const next = { text, index: replay.position.index, atMs: performance.now() };
    const isSame = text === this.#saved.text && next.index === this.#saved.index;
    if (isSame || next.atMs + nextMs < this.#saved.atMs + checkpointMs) return;
    await replay.checkpoint(text);
    this.#saved = next;
  }

  /** The old state stays until the base is loaded, unless the volume has room for only one of them. */
  async load(base: ArchiveBase, metadata: ReplicaMetadata): Promise<void> {
    const job = this.#job;
    const machine = this.#machine;
    if (base.manifest.encryption !== undefined) job.keys.assertPrivateKey(base.manifest);
    if (
      this.loaded !== undefined &&
      (await blocksSpace(this.loaded.dir, baseBytes(base.manifest)))
    ) {
      job.logger.warn("deleting the standby's state, because the new base needs its space");
      await this.drop();
    }
    const old = this.loaded;
    const number = old === undefined ? 0 : Number.parseInt(old.dir.slice(-8), 16) + 1;
    const dir = `${this.#options.dataDir}/${unfinishedDirName(number)}`;
    // Opening the old state again takes long, so it is not closed for a load that must fail.
    await assertSpaceForBase(base.manifest, { job, machine, dir });
    // The old state is closed first, because two key indexes may not fit into memory.
    await this.checkpoint(Number.POSITIVE_INFINITY);
    await old?.replay.close();
    this.loaded = undefined;
    this.#isReplacing = old !== undefined;
    try {
      const replay = await job.steps.run("load-base", () => loadBase(base, { job, machine, dir }));
      this.loaded = { replay, metadata, dir };
      this.#saved.text = "";
    } catch (error) {
      if (old !== undefined && !job.signal.aborted) this.loaded = await this.#open(old.dir);
      throw error;
    } finally {
      this.#isReplacing = false;
    }
    await this.checkpoint(Number.POSITIVE_INFINITY);
    if (old !== undefined) await Replay.remove(machine.disk, old.dir);
  }

  async drop(): Promise<void> {
    const { loaded } = this;
    this.loaded = undefined;
    if (loaded !== undefined) await discardReplay(loaded.replay, this.#machine, loaded.dir);
  }

  /** Keeps the directory. If closing fails, the next run resumes from the last checkpoint. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.checkpoint(Number.POSITIVE_INFINITY).catch(() => undefined);
    await this.loaded?.replay.close().catch(() => undefined);
  }
}

/** Whether the volume has `bytes` free only after the directory is deleted. */
async function blocksSpace(dir: string, bytes: number): Promise<boolean> {
  const { bavail, frsize } = await statfs(dir);
  let free = bavail * frsize;
  if (free >= bytes) return false;
  for (const name of await readdir(dir, { recursive: true })) {
    // The engine deletes files meanwhile.
    free += (await stat(join(dir, name)).catch(() => undefined))?.size ?? 0;
  }
  return free >= bytes;
}
