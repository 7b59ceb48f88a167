/**
 * `quoin backup save`: a snapshot of a cluster becomes a stored object with a manifest.
 * Terms: src/backup/DESIGN.md#terms
 */

import { createHash } from "node:crypto";
import type { Client } from "../../client/index.ts";
import { binarySize } from "../../lib/text/sizes.ts";
import { takeoverOf, takerOf, toleranceMs } from "../archive/index.ts";
import type { StoredBackup } from "../catalog/catalog.ts";
import { isSafetyBackup } from "../catalog/manifests.ts";
import {
  newestIfEncrypted,
  newestKeyIfEncrypted,
  PlainTextRefused,
} from "../catalog/plain-text.ts";
import { writeKeyClaim } from "../catalog/records.ts";
import { type Outlook, outlookOfBackup } from "../choice/outlook.ts";
import type { ChosenMember } from "../cluster/choose-member.ts";
import { type OpenSnapshot, openSnapshot, withMember } from "../cluster/snapshot.ts";
import { BackupError, isFull, isOf } from "../errors.ts";
import { backupWithKey } from "../graph/index.ts";
import { identify } from "../identity/find.ts";
import { contentsBefore } from "../identity/listing.ts";
import { throwIfInterrupted } from "../interruption.ts";
import { type Job, uriOf } from "../job.ts";
import { checkRestore } from "../look-up/outlook.ts";
import { storeOf } from "../look-up/target.ts";
import { artifactKey, recordKey } from "../object-keys.ts";
import { type SaveOptions, unknownLineage } from "../options.ts";
import { retentionWarning, warningField } from "../report.ts";
import type { Machine } from "../restore/machine.ts";
import { lockFrom, retention, sweep } from "../retention/housekeeping.ts";
import { checkedSnapshot, compressInto, counted, type PassedSnapshot } from "../stream.ts";
import type { JobReport, Manifest, ObjectWriter } from "../types.ts";
import { proveLog } from "../verify/proof.ts";
import { discard } from "../verify/verify.ts";
import { joined } from "../wording.ts";
import { type RevisionFacts, readFacts } from "./facts.ts";
import { assertNotNewlyMixingKeyKinds } from "./mixed-keys.ts";
import { originAndArchiveOf, type TakenSnapshot } from "./origin.ts";
import { deleteFailedObject, publish } from "./publish.ts";

/** Rejects with BackupError. The run then leaves nothing visible, unless the message says so. */
export async function save(given: SaveOptions, job: Job, machine: Machine): Promise<JobReport> {
  const { destination, steps } = job;
  job.keys.assertMatching();
  await sweep(given, job);
  const uploaded = await steps.run("upload", () => upload(given, job, machine));
  const { options, stored, problem } = uploaded;
  const uri = uriOf(destination, stored.key);
  job.stored = { manifest: stored, uri };
  const method =
    options.verify === "None"
      ? undefined
      : { kind: options.verify, machine, scratchDir: options.scratchDir };
  const manifest = await steps.run("verify", () => publish(stored, job, method));
  // The proof replays the archived log from an earlier base, and compares the result with this
  // backup. It runs before retention, which may delete that earlier base.
  const shouldProveLog =
    options.verify === "Restore" && manifest.archive !== undefined && !options.skipsProof;
  const proof = shouldProveLog ? ` ${await proveLog(options, manifest, job, machine)}` : "";
  if (problem === undefined) await retention(options, job, { newBackupKey: manifest.key });
  const outlook = await outlookAfter(uploaded, job);
  const unpruned = problem && `${problem} So retention has not run.`;
  const { pruned } = job;
  const warning = joined([unpruned, outlook?.warning, retentionWarning(pruned)]);
  const kind = manifest.verified?.kind;
  return {
    outcome: "Succeeded",
    message:
      `Stored revision ${manifest.revision} as ${binarySize(manifest.sizeBytes)}` +
      `${manifest.encryption === undefined ? "" : ", encrypted"}` +
      `${kind === undefined ? ", not verified" : `, verified (${kind})`}` +
      `${manifest.possiblyStale ? "; without a quorum, so recent writes may be missing" : ""}.${proof}` +
      [...job.keys.firstWarnings, warning || [], outlook?.remark ?? []]
        .flat()
        .map((it) => ` ${it}`)
        .join(""),
    ...warningField([warning]),
    ...(outlook && { outlook: outlook.verdict }),
    manifest,
    uri,
    ...(pruned === undefined ? {} : { pruned }),
    seconds: steps.seconds(),
  };
}

/**
 * Checks whether a plain restore would use the new backup. Two kinds are not checked: an archiver
 * does that for its own bases, and a restore is meant to pass over a safety backup.
 */
async function outlookAfter(
  { options, stored: saved, isFirst }: Uploaded,
  job: Job,
): Promise<Outlook | undefined> {
  if (options.isArchiverBase || isSafetyBackup(saved)) return undefined;
  return await checkRestore(storeOf(options, job), { key: saved.key, isFirst }, job, (written) => {
    const backup = backupWithKey(written.graph, saved.key);
    if (backup === undefined) {
      const remark = "The storage does not list this backup, so a restore could not be checked.";
      return { verdict: "Unchecked", remark };
    }
    return outlookOfBackup(written, backup);
  });
}

interface Uploaded {
  /** With the defaults that depend on the cluster. */
  readonly options: SaveOptions;
  readonly stored: Manifest;
  /** The name had no backup before. */
  readonly isFirst: boolean;
  /** Why the cluster was not identified. */
  readonly problem: string | undefined;
}

async function upload(given: SaveOptions, job: Job, machine: Machine): Promise<Uploaded> {
  let options = given;
  let line: string | undefined;
  // Prune early only for a full storage, and only once. Other failures delete nothing.
  const freeSpace = async (error: unknown): Promise<boolean> => {
    if (!isFull(error)) return false;
    if (job.pruned !== undefined || !line || !(await retention(options, job, { line }))) {
      throw stillFull(error as BackupError, job.pruned);
    }
    job.logger.warn("the storage was full; retention freed space, trying again", job.pruned);
    return true;
  };
  let before = await contentsBefore(options, job);
  let listedMs = performance.now();
  const isListingOld = (): boolean => performance.now() - listedMs > toleranceMs;
  const listAgain = async (): Promise<void> => {
    before = (await contentsBefore(options, job)) ?? before;
    listedMs = performance.now();
  };
  let attempts = 0;
  const attempt = async (client: Client, member: ChosenMember): Promise<Uploaded> => {
    await assertNotHandedOver(options, job, member);
    // Another Job may have stored meanwhile. Without its objects, an emptied cluster could pass for
    // the first of its name, and get the lineage of the lost data.
    if (attempts > 0 || isListingOld()) await listAgain();
    const asked = { ...job, client, member, store: storeOf(options, job) };
    // The only member left may be a learner or very slow, so that the cluster cannot be identified.
    // With a given lineage, later attempts store the backup anyway: that matters more than its
    // line.
    const mayContinue = ++attempts > 1 && given.lineage !== unknownLineage;
    const {
      labels,
      origin: identified,
      problem,
    } = await identify(given, before, asked, mayContinue);
    assertSameData(given, identified, member);
    options = { ...given, ...labels };
    line = identified.line?.id;
    assertNotNewlyMixingKeyKinds(options, job, before);
    // List again after a wait. Log that was archived meanwhile would otherwise seem to be newer
    // than this backup.
    if (isListingOld()) await listAgain();
    await assertStaysEncrypted(options, job, before?.backups);
    return {
      options,
      problem,
      isFirst: before?.backups.length === 0,
      stored: await store(options, job, { client, member, before, identified }, machine),
    };
  };
  return await withMember(options, job, attempt, freeSpace);
}

/**
 * Refuses an archiver's base if the member has other data than the archived cluster. An emptied
 * cluster would otherwise be stored under the lineage of the lost data, and pass for its successor.
 * A late ID was given to data that existed already, as at an upgrade. Each upgraded member may
 * replace it, so a different late ID does not prove different data.
 */
function assertSameData(
  { dataId }: SaveOptions,
  { identity }: TakenSnapshot["identified"],
  { endpoint }: ChosenMember,
): void {
  if (dataId === undefined || identity === undefined || identity.isLate || identity.id === dataId)
    return;
  const text = `${endpoint} has other data than the archived cluster. Nothing was stored; the archiver begins a new history.`;
  throw new BackupError("SnapshotFailed", text, { transient: true });
}

/** `backups` is undefined if they could not be read. */
async function assertStaysEncrypted(
  options: SaveOptions,
  job: Job,
  backups: readonly StoredBackup[] | undefined,
): Promise<void> {
  if (job.keys.encryption !== undefined) return;
  const { destination, prefix } = storeOf(options, job);
  const key = backups
    ? newestIfEncrypted(backups)
    : await newestKeyIfEncrypted(destination, prefix);
  if (key !== undefined) throw new PlainTextRefused(uriOf(destination, key));
}

/** Refuses a cluster whose standby has taken over. Its backup would seem newer than the successor's data. */
async function assertNotHandedOver(
  options: SaveOptions,
  job: Job,
  member: ChosenMember,
): Promise<void> {
  const takeover = await takeoverOf(storeOf(options, job), member.handover);
  if (takeover === undefined) return;
  throw new BackupError(
    "HandedOver",
    `The cluster has handed over to ${takerOf(takeover)}, and its archive has all of its writes. Nothing was stored; back up the new cluster instead.`,
  );
}

function stillFull(error: BackupError, pruned: JobReport["pruned"]): BackupError {
  if (pruned === undefined) return error;
  const { deleted, kept, problem } = pruned;
  const what = `Retention has run: it deleted ${deleted} of this schedule's backups and keeps ${kept}.`;
  return new BackupError(error.code, joined([error.text, what, problem]));
}

/**
 * One attempt, with a new key. It stores the snapshot, and returns the manifest that is still to be
 * written. Until then, the key claim KEY.storing.json names the owner, so that a later run can
 * clean up if this one dies.
 */
async function store(
  options: SaveOptions,
  job: Job,
  source: Omit<TakenSnapshot, "trailers" | "startMs">,
  machine: Machine,
): Promise<Manifest> {
  const { client, member } = source;
  const { destination, signal, keys } = job;
  const { cluster, lineage, ancestors, backup, schedule, compression } = options;
  const { encryption } = keys;
  const startMs = job.nowMs();
  const name = {
    namespace: cluster.namespace,
    cluster: cluster.name,
    timeMs: startMs,
    compression,
  };
  const key = artifactKey({ ...name, isEncrypted: encryption !== undefined });
  const lock = lockFrom(options, startMs);
  await using snapshot = await openSnapshot(client, member, signal);
  const writer = await destination.create(key, { sizeBytes: snapshot.sizeBytes, lock });
  try {
    const described = {
      format: "quoin-backup/v1",
      key,
      cluster: { ...cluster, clusterID: member.clusterId.toString(16) },
      lineage,
      ...(ancestors && { ancestors }),
      backup,
      ...(schedule === undefined ? {} : { schedule }),
      compression,
      ...(await send(snapshot, compression, writer, job)),
      ...(encryption && { encryption }),
      ...(lock && { lock }),
      quoinVersion: job.version,
      possiblyStale: member.possiblyStale,
      startTime: new Date(startMs).toISOString(),
      completionTime: new Date(job.nowMs()).toISOString(),
    } as const;
    const facts = factsOf(snapshot.trailers());
    checkFacts(facts, member);
    checkId(snapshot.trailers(), source);
    const lineageFields = await originAndArchiveOf(
      { ...source, trailers: snapshot.trailers(), startMs },
      options,
      job,
    );
    throwIfInterrupted(signal);
    const known = facts && { manifest: { ...described, ...facts, ...lineageFields } };
    const claim = { key, state: "storing", lineage, ...known, ...(lock && { lock }) } as const;
    await writeKeyClaim(destination, claim, job.nowMs());
    await writer.commit();
    if (known !== undefined) return known.manifest;
    const { keys: count, ...read } = await readFacts(described, job, machine, options.scratchDir);
    return {
      ...described,
      ...lineageFields,
      ...read,
      origin: { ...lineageFields.origin, keys: count },
    };
  } catch (error) {
    await writer.abort();
    // An existing key belongs to another program, so delete only this run's key claim.
    if (isOf(error, ["AlreadyExists"])) await discard(job, recordKey(key, "storing"));
    else await deleteFailedObject(job, key);
    throw error;
  }
}

/** Writes all of the snapshot. Rejects at its end if its own hash is wrong. */
async function send(
  snapshot: OpenSnapshot,
  compression: Manifest["compression"],
  writer: ObjectWriter,
  { steps, keys }: Job,
): Promise<Pick<Manifest, "sizeBytes" | "sha256" | "snapshotBytes">> {
  const passed: PassedSnapshot = { bytes: 0 };
  const hash = createHash("sha256");
  let sizeBytes = 0;
  const sink = async (chunk: Uint8Array): Promise<void> => {
    hash.update(chunk);
    sizeBytes += chunk.byteLength;
    await writer.write(chunk);
  };
  const chunks = counted(
    checkedSnapshot(snapshot.pieces, passed),
    steps.progress("upload", snapshot.sizeBytes),
  );
  await compressInto(
    chunks,
    compression,
    sink,
    keys.encryption && ((packed) => keys.encrypt(packed)),
  );
  return { sizeBytes, sha256: hash.digest("hex"), snapshotBytes: passed.bytes };
}

/** Undefined if the server is not Quoin. */
function factsOf(trailers: ReadonlyMap<string, string>): RevisionFacts | undefined {
  const number = (name: string): number => Number(trailers.get(name) ?? Number.NaN);
  const facts = {
    revision: number("quoin-revision"),
    compactRevision: number("quoin-compact-revision"),
    hashKV: number("quoin-hash-kv"),
  };
  return Object.values(facts).every((fact) => Number.isSafeInteger(fact)) ? facts : undefined;
}

function checkId(
  trailers: TakenSnapshot["trailers"],
  { identified, member }: Pick<TakenSnapshot, "identified" | "member">,
): void {
  // `identify` asks for the ID with Quoin's own RPC Archive.Keep. etcd answers Unimplemented, and
  // so does a gRPC proxy that forwards only etcd's RPCs. There is then no ID to compare, even if
  // the snapshot has the trailer.
  if (identified.identity === undefined || trailers.get("quoin-id") === identified.identity.id)
    return;
  const text = `${member.endpoint} got other data while the backup began. Nothing was stored; the next run tries again.`;
  throw new BackupError("SnapshotFailed", text, { transient: true });
}

function checkFacts(facts: RevisionFacts | undefined, member: ChosenMember): void {
  if (facts === undefined || facts.revision >= member.atLeastRevision) return;
  throw new BackupError(
    "SnapshotFailed",
    `${member.endpoint} sent a snapshot of revision ${facts.revision} after it had answered a read ` +
      `at ${member.atLeastRevision}. Nothing was stored; this member lost data: compare members with ` +
      "etcdctl endpoint hashkv.",
    { transient: true },
  );
}
