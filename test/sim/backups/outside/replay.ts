// Replaces the state machine and the snapshot loader with a chain of hashes over the applied writes.

import type { Job } from "../../../../src/backup/job.ts";
import { fetchBackup } from "../../../../src/backup/restore/fetch.ts";
import type { Manifest } from "../../../../src/backup/types.ts";
import { type quoinpb, rpcpb, unpackEntries } from "../../../../src/proto/index.ts";
import { nextHandover } from "../../../../src/server/apply/handover.ts";
import {
  ReplayError,
  type ReplayPosition,
  type ReplayUntil,
} from "../../../../src/server/replay/types.ts";
import { SnapshotError } from "../../../../src/storage/snapshot/index.ts";
import { afterWrite, type Content, type Image, writesIn } from "../model/life.ts";
import { imageIn } from "../model/snapshot.ts";
import { running } from "./running.ts";

export * from "../../../../src/storage/snapshot/index.ts";
export { ReplayError };

/** What a restore leaves in `<dataDir>/member/data`. */
export interface Restored extends Content {
  /** The life of the base. */
  readonly life: number;
  readonly bump: number;
  readonly past: readonly string[];
  /** Of the base. The archived log has no publications. */
  readonly identity: Image["identity"];
}

interface NewMember {
  readonly dataDir: string;
  readonly revisionBump?: number;
  readonly past?: readonly string[];
  beforePublishing?(dir: string): Promise<void>;
}

function publish({ hash, revision, life, identity }: Image, how: NewMember): { revision: number } {
  const { dataDir, revisionBump: bump = 0, past = [] } = how;
  const restored: Restored = { hash, revision, life, bump, past, identity };
  running().files.write(`${dataDir}/member/data`, JSON.stringify(restored));
  return { revision: revision + bump };
}

async function load(stream: AsyncIterable<Uint8Array>): Promise<Image> {
  const image = imageIn(Buffer.concat(await Array.fromAsync(stream)));
  if (image === undefined) throw new SnapshotError("corrupt", "the snapshot is damaged");
  return image;
}

export async function restoreSnapshot(
  o: NewMember & { readonly stream: AsyncIterable<Uint8Array> },
): Promise<{ revision: number }> {
  const image = await load(o.stream);
  await o.beforePublishing?.(`${o.dataDir}/member`);
  return publish(image, o);
}

/** A drill starts a server, so here it only loads the backup. */
export async function trialRestore(manifest: Manifest, job: Job): Promise<void> {
  await load(fetchBackup(job, "drill", manifest));
}

export function inScratch<T>(dir: string, _: unknown, work: (dir: string) => Promise<T>) {
  const { files, name } = running();
  return work(`${dir}/${name}`).finally(() => files.remove(`${dir}/${name}`));
}

/** Refuses what the real one refuses: a hole, another term, and another revision at a mark. */
export class Replay {
  note: string;
  readonly #dir: string;
  #image: Image & { readonly hashes: number[] };
  #ended: Error | undefined;

  private constructor(dir: string, image: Image, note: string) {
    this.#dir = dir;
    this.#image = { ...image, hashes: [...image.hashes] };
    this.note = note;
  }

  static async load(o: { dir: string; stream: AsyncIterable<Uint8Array> }): Promise<Replay> {
    const { files, command } = running();
    files.remove(o.dir);
    const image = await load(o.stream);
    const replay = new Replay(o.dir, image, "");
    await replay.checkpoint();
    command.onLoad?.(image);
    return replay;
  }

  static async open({ dir }: { dir: string }): Promise<Replay | undefined> {
    const text = running().files.read(`${dir}/record`);
    if (text === undefined) return undefined;
    const { image, note } = JSON.parse(text);
    return new Replay(dir, image, note);
  }

  static isDamage(): boolean {
    return false;
  }

  static async remove(_disk: unknown, dir: string): Promise<void> {
    running().files.remove(dir);
  }

  get state(): object {
    const { compactRevision, handover } = this.#image;
    return { kv: { compactRevision }, handover, auth: { store: { enabled: false } } };
  }

  get position(): ReplayPosition {
    const { index, term, revision } = this.#image;
    return { index, term, revision };
  }

  async apply(batch: quoinpb.LogBatch, until?: ReplayUntil): Promise<boolean> {
    this.throwIfEnded();
    if (this.#room(until) < 0) throw new ReplayError("passed", "the replay is beyond its target");
    for (const { index, term, data } of unpackEntries(batch)) {
      if (this.#room(until) === 0) break;
      const now = this.#image;
      if (index > now.index + 1) throw new ReplayError("hole", `the log lacks ${now.index + 1}`);
      if (index === now.index && term !== now.term) this.#diverge(`the term of entry ${index}`);
      if (index > now.index) {
        const [write] = writesIn(data);
        this.#image = { ...now, ...(write && afterWrite(now, write)), index, term };
        if (!write) this.#applyHandover(rpcpb.decodeInternalRaftRequest(data).handover);
        if (this.#image.revision > now.revision) now.hashes.push(this.#image.hash);
      }
      const revision = batch.marks.find((it) => it.index === index)?.revision;
      if (index >= now.index && revision && revision !== this.#image.revision)
        this.#diverge(`the revision after entry ${index}`);
    }
    return this.#room(until) === 0;
  }

  #applyHandover(request: quoinpb.HandoverRequest | undefined): void {
    const now = this.#image;
    const handover = request && nextHandover(now.handover, request, now);
    if (handover === undefined || handover instanceof Error) return;
    const { revision } = handover;
    const compactRevision = revision > now.revision ? revision : now.compactRevision;
    this.#image = { ...now, handover, revision, compactRevision };
  }

  throwIfEnded(): void {
    if (this.#ended) throw this.#ended;
  }

  async hashKV(wanted = 0): Promise<{ hash: number | undefined }> {
    const { hashes, revision } = this.#image;
    return { hash: hashes[hashes.length - 1 - (wanted === 0 ? 0 : revision - wanted)] };
  }

  async checkpoint(note = this.note): Promise<void> {
    this.throwIfEnded();
    this.note = note;
    const text = JSON.stringify({ image: this.#image, note });
    running().files.write(`${this.#dir}/record`, text);
  }

  async finish(how: NewMember): Promise<{ revision: number }> {
    this.throwIfEnded();
    await how.beforePublishing?.(`${how.dataDir}/member`);
    running().files.remove(this.#dir);
    await this.close();
    return publish(this.#image, how);
  }

  async close(): Promise<void> {
    this.#ended ??= new Error("the replay is closed");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #room(until: ReplayUntil | undefined): number {
    if (until === undefined) return Number.POSITIVE_INFINITY;
    const { index, revision } = this.#image;
    return "index" in until ? until.index - index : until.revision - revision;
  }

  #diverge(what: string): never {
    this.#ended = new ReplayError("diverged", `the replay differs from the cluster in ${what}`);
    running().files.remove(`${this.#dir}/record`);
    throw this.#ended;
  }
}
