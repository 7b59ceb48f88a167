/** `quoin backup save`: a snapshot of a cluster becomes a stored object with a manifest. */
import { createHash } from "node:crypto";
import { Client, RpcError } from "../../client/index.ts";
import { messageOf } from "../../lib/caught.ts";
import { formatBytes } from "../../lib/format-bytes.ts";
import { BackupError, isFull } from "../errors.ts";
import { backOff, interruption, throwIfInterrupted } from "../interruption.ts";
import { type Job, uriOf } from "../job.ts";
import { artifactKey, clusterPrefix, manifestKey } from "../keys.ts";
import { writeClaim, writeManifest } from "../manifest.ts";
import type { SaveOptions } from "../options.ts";
import type { PruneReport } from "../retention/prune.ts";
import { checkedSnapshot, compressInto, counted, type PassedSnapshot } from "../stream.ts";
import type { JobReport, Manifest } from "../types.ts";
import { type ChosenMember, chooseMember, readTlsFiles } from "./members.ts";

/** Each attempt uses a new key and, if possible, another member. */
const attemptsMax = 3;
const pauseMs = 1000;
const askTimeoutMs = 5000;
/** The flow-control window, which limits snapshot bytes that are received but not yet stored. */
const receiveWindowBytes = 2 * 2 ** 20;

/** A snapshot's revisions and hash, sent by the server or computed from the file. */
export interface RevisionFacts {
  readonly revision: number;
  readonly compactRevision: number;
  readonly hashKV: number;
}

export type StoredSizes = Pick<Manifest, "key" | "sizeBytes" | "snapshotBytes">;

/** The steps that `save` delegates to its caller. */
interface SaveSteps {
  /** Computes the facts from the stored object, for servers that do not send them. */
  readonly readFacts: (stored: StoredSizes, job: Job) => Promise<RevisionFacts>;
  /** Returns the manifest with `verified` where something was verified. */
  readonly verify: (manifest: Manifest, job: Job) => Promise<Manifest>;
  /** Runs retention, always keeping `present`. Resolves to undefined if there are no rules. */
  readonly prune: (present: string | undefined) => Promise<PruneReport | undefined>;
}

/** Rejects with BackupError. The run then leaves nothing visible, unless the message says so. */
export async function save(o: SaveOptions, job: Job, more: SaveSteps): Promise<JobReport> {
  const { destination, steps } = job;
  await sweep(o, job);
  const manifest = await steps.run("upload", () => upload(o, job, more));
  const { verifying: _, ...stored } = manifest;
  job.stored = { manifest: stored, uri: uriOf(destination, manifest.key) };
  const verified = await steps.run("verify", () => more.verify(manifest, job));
  await retention(job, more, verified.key);
  const { pruned } = job;
  const kind = verified.verified?.kind;
  return {
    outcome: "Succeeded",
    message:
      `Stored revision ${verified.revision} as ${formatBytes(verified.sizeBytes)}` +
      `${kind === undefined ? ", not verified" : `, verified (${kind})`}` +
      `${verified.possiblyStale ? "; without a quorum, so recent writes may be missing" : ""}.`,
    manifest: verified,
    uri: uriOf(destination, verified.key),
    ...(pruned === undefined ? {} : { pruned }),
    seconds: steps.seconds(),
  };
}

/** Removes dead runs' uploads. They only waste space, so a failure is logged and ignored. */
async function sweep(o: SaveOptions, { destination, logger, steps }: Job): Promise<void> {
  const prefix = clusterPrefix(o.cluster.namespace, o.cluster.name);
  try {
    const swept = await steps.run("sweep", () => destination.sweep(prefix, o.sweepAfterMs));
    if (swept > 0) logger.info("removed unfinished uploads of earlier runs", { count: swept });
  } catch (error) {
    if (error instanceof BackupError && error.code === "Interrupted") throw error;
    logger.warn("cannot look for unfinished uploads of earlier runs", {
      problem: messageOf(error),
    });
  }
}

/** Returns whether it deleted anything. What it did is added to the job's report. */
async function retention(job: Job, more: SaveSteps, present?: string): Promise<boolean> {
  const report = await job.steps.run("prune", () => more.prune(present));
  if (report === undefined) return false;
  const { deleted, kept, cleared = 0, problem } = report;
  const before = job.pruned?.deleted ?? 0;
  job.pruned = { deleted: before + deleted, kept, ...(problem === undefined ? {} : { problem }) };
  return deleted + cleared > 0;
}

async function upload(o: SaveOptions, job: Job, more: SaveSteps): Promise<Manifest> {
  const tls = o.tls === undefined ? {} : { tls: readTlsFiles(o.tls) };
  const user = o.user === undefined ? {} : { user: o.user };
  using client = new Client({ endpoints: o.endpoints, receiveWindowBytes, ...tls, ...user });
  const avoid = new Set<string>();
  // Pin the cluster id, because the addresses may pass to another cluster between attempts.
  let { clusterId } = o;
  for (let attempt = 1; ; attempt++) {
    let member: ChosenMember | undefined;
    try {
      const { logger, signal } = job;
      const ask = { client, logger, signal, avoid, timeoutMs: askTimeoutMs, clusterId };
      member = await chooseMember(ask);
      clusterId = member.clusterId;
      return await store(o, job, client, member, more);
    } catch (error) {
      if (job.signal.aborted) throw interruption(job.signal);
      if (isFull(error)) {
        // Prune early only for a full storage, and only once. Other failures delete nothing.
        if (job.pruned === undefined && (await retention(job, more))) {
          job.logger.warn("the storage was full; retention freed space, trying again", job.pruned);
          continue;
        }
        throw stillFull(error as BackupError, job.pruned);
      }
      if (attempt >= attemptsMax || !(error instanceof BackupError && error.transient)) throw error;
      job.logger.warn("the attempt failed and left nothing; trying again", {
        attempt,
        problem: error.message,
      });
      if (member !== undefined) avoid.add(member.endpoint);
      await backOff(pauseMs * attempt, job.signal);
    }
  }
}

function stillFull(error: BackupError, pruned: JobReport["pruned"]): BackupError {
  if (pruned === undefined) return error;
  const { deleted, kept, problem } = pruned;
  const what = `Retention has run: it deleted ${deleted} of this schedule's backups and keeps ${kept}.`;
  return new BackupError(error.code, `${error.message} ${what}${problem ? ` ${problem}` : ""}`);
}

interface Stored {
  readonly sizeBytes: number;
  readonly sha256: string;
  readonly snapshotBytes: number;
  /** Undefined if the server is not Quoin. */
  readonly facts: RevisionFacts | undefined;
}

/** One attempt: the object, then its manifest. */
async function store(
  o: SaveOptions,
  job: Job,
  client: Client,
  member: ChosenMember,
  more: SaveSteps,
): Promise<Manifest> {
  const startMs = job.nowMs();
  const { namespace, name } = o.cluster;
  const key = artifactKey({
    namespace,
    cluster: name,
    timeMs: startMs,
    compression: o.compression,
  });
  const stored = await stream(o, job, client, member, key);
  const manifestOf = (facts: RevisionFacts): Manifest => ({
    format: "quoin-backup/v1",
    key,
    cluster: { ...o.cluster, clusterID: member.clusterId.toString(16) },
    lineage: o.lineage,
    backup: o.backup,
    ...(o.schedule === undefined ? {} : { schedule: o.schedule }),
    compression: o.compression,
    sizeBytes: stored.sizeBytes,
    sha256: stored.sha256,
    snapshotBytes: stored.snapshotBytes,
    ...facts,
    quoinVersion: job.version,
    possiblyStale: member.possiblyStale,
    startTime: new Date(startMs).toISOString(),
    completionTime: new Date(job.nowMs()).toISOString(),
    // Set from the start, because another run may be about to prune.
    ...(o.verify === "None" ? {} : { verifying: { since: new Date(job.nowMs()).toISOString() } }),
  });
  try {
    const manifest = manifestOf(stored.facts ?? (await more.readFacts({ ...stored, key }, job)));
    await writeManifest(job.destination, manifest);
    return manifest;
  } catch (error) {
    await takeBack(job, key);
    throw error;
  }
}

/** Streams the snapshot to the storage. Commits it only if its own hash matches. */
async function stream(
  o: SaveOptions,
  job: Job,
  client: Client,
  member: ChosenMember,
  key: string,
): Promise<Stored> {
  const { destination, signal } = job;
  const passed: PassedSnapshot = { bytes: 0 };
  let facts: RevisionFacts | undefined;
  const pieces = client.maintenance.snapshot({
    endpoint: member.endpoint,
    signal,
    onTrailers: (trailers) => {
      facts = factsOf(trailers);
    },
  });
  // The first piece announces the total size.
  const source = asSnapshotErrors(pieces, member, signal)[Symbol.asyncIterator]();
  const first = await source.next();
  const snapshotBytes = first.done ? 0 : first.value.blob.byteLength + first.value.remainingBytes;
  const all = async function* () {
    if (first.done) return;
    yield first.value;
    yield* { [Symbol.asyncIterator]: () => source };
  };
  const writer = await destination.create(key, { sizeBytes: snapshotBytes });
  try {
    const hash = createHash("sha256");
    const progress = job.steps.progress("upload", snapshotBytes);
    let sizeBytes = 0;
    const snapshot = counted(checkedSnapshot(all(), passed), progress);
    await compressInto(snapshot, o.compression, async (chunk) => {
      hash.update(chunk);
      sizeBytes += chunk.byteLength;
      await writer.write(chunk);
    });
    checkFacts(facts, member);
    throwIfInterrupted(signal);
    // Record the owner, in case this run dies before it writes the manifest.
    await writeClaim(destination, { key, state: "storing", lineage: o.lineage }, job.nowMs());
    await writer.commit();
    return { sizeBytes, sha256: hash.digest("hex"), snapshotBytes: passed.bytes, facts };
  } catch (error) {
    await writer.abort();
    // An existing key belongs to another program, so do not delete it.
    const isTaken = error instanceof BackupError && error.code === "AlreadyExists";
    if (!isTaken) await takeBack(job, key);
    throw error;
  } finally {
    await source.return?.(undefined);
  }
}

/** Deletes the object, then its claim. If that fails, a later prune cleans up. */
async function takeBack(job: Job, key: string): Promise<void> {
  const { destination, logger } = job;
  delete job.stored;
  try {
    await destination.delete(key);
    await destination.delete(manifestKey(key));
  } catch (error) {
    logger.warn("could not delete the object of a failed backup", {
      key,
      problem: messageOf(error),
    });
  }
}

/** Turns a broken stream into a transient error, so that another member is tried. */
async function* asSnapshotErrors<T>(
  pieces: AsyncIterable<T>,
  member: ChosenMember,
  signal: AbortSignal,
): AsyncGenerator<T> {
  try {
    yield* pieces;
  } catch (error) {
    throwIfInterrupted(signal);
    if (!(error instanceof RpcError)) throw error;
    throw new BackupError(
      "SnapshotFailed",
      `The snapshot stream of ${member.endpoint} broke: ${error.message}. Nothing was stored and the ` +
        "cluster is untouched; the next run tries again.",
      true,
    );
  }
}

function factsOf(trailers: ReadonlyMap<string, string>): RevisionFacts | undefined {
  const number = (name: string): number => Number(trailers.get(name) ?? Number.NaN);
  const facts = {
    revision: number("quoin-revision"),
    compactRevision: number("quoin-compact-revision"),
    hashKV: number("quoin-hash-kv"),
  };
  return Object.values(facts).every((fact) => Number.isSafeInteger(fact)) ? facts : undefined;
}

function checkFacts(facts: RevisionFacts | undefined, member: ChosenMember): void {
  if (facts === undefined || facts.revision >= member.atLeastRevision) return;
  throw new BackupError(
    "SnapshotFailed",
    `${member.endpoint} sent a snapshot of revision ${facts.revision} after it had answered a read ` +
      `at ${member.atLeastRevision}. Nothing was stored; this member lost data: compare members with ` +
      "etcdctl endpoint hashkv.",
    true,
  );
}
