/**
 * `quoin backup copy`: brings a second storage up to date with a schedule's backups.
 *
 * `from` is the first storage, and `to` the second.
 *
 * Terms: src/backup/DESIGN.md#terms
 */

import {
  type BackupWithManifest,
  hasManifest,
  readBackup,
  readCatalog,
  type StoredBackup,
  visibleDamage,
} from "../catalog/catalog.ts";
import { newestFirst } from "../catalog/manifests.ts";
import { PlainTextRefused } from "../catalog/plain-text.ts";
import { type VerificationResult, writeKeyClaim } from "../catalog/records.ts";
import { BackupError, isChanged, isFull, isOf } from "../errors.ts";
import { graphOfBackups, select } from "../graph/index.ts";
import { type Job, uriOf } from "../job.ts";
import { noneOf } from "../look-up/newest-backup.ts";
import { storeOf } from "../look-up/target.ts";
import type { CopyOptions } from "../options.ts";
import {
  messageField,
  reportedMessage,
  reportedWarning,
  retentionWarning,
  warningField,
} from "../report.ts";
import { fetchStored } from "../restore/fetch.ts";
import { lockFrom, retention, sweep } from "../retention/housekeeping.ts";
import type { JobReport, Manifest } from "../types.ts";
import { failureOf, record } from "../verify/verify.ts";
import { joined, say } from "../wording.ts";
import {
  followedBackups,
  mayBeCopied,
  plainSources,
  schedulesOf,
  worthCopying,
} from "./copy-plan.ts";
import { checkCopyOutlook } from "./copy-verdict.ts";
import { assertDistinct } from "./distinct.ts";
import { commitManifest, deleteFailedObject } from "./publish.ts";

/** Copies the newest first. A backup that cannot be copied does not hold up the others. */
export async function copy(options: CopyOptions, from: Job, to: Job): Promise<JobReport> {
  const nowMs = from.nowMs();
  const { prefix } = storeOf(options, from);
  const backups = await readCatalog(from.destination, prefix);
  const first = graphOfBackups(prefix, backups);
  const selection = select(first, options);
  const found = followedBackups(first, selection, options);
  if (found.length === 0) throw noneOf(options, backups, from);
  const readCopies = () => readCatalog(to.destination, prefix).catch(orNewFolder);
  const before = await readCopies();
  await assertDistinct(found, before, from, to);
  const isChecked = await passOnResults(found, before, to);
  await sweep(options, to);
  const copies = isChecked ? await readCopies() : before;
  const usable = found.filter((it) => mayBeCopied(it, options, nowMs));
  const { withheld, blockedBy } = plainSources(usable, copies);
  const allowed = usable.filter((it) => !withheld.includes(it));
  const sources = allowed.map(({ manifest }) => manifest);
  const copiesByKey = new Map(copies.map((it) => [it.key, it]));
  const missing = allowed.filter(({ key }) => copiesByKey.get(key)?.kind !== "manifest");
  const schedules = schedulesOf(options, first, sources);
  const prune = () => pruneAll(schedules, to);
  const problems = sources.flatMap(({ key }) => damageOf(copiesByKey.get(key), to) ?? []);
  const copied = { count: 0, present: sources.length - missing.length - problems.length };
  if (blockedBy !== undefined)
    problems.push(
      new PlainTextRefused(uriOf(to.destination, blockedBy), "Encrypt the next backup."),
    );
  for (const manifest of worthCopying(schedules, copies, missing, nowMs).sort(newestFirst)) {
    const result = await copyOrExplain(options, manifest, from, to, prune);
    if (result === "Copied") copied.count++;
    else if (result !== "Gone") problems.push(result);
  }
  await prune();
  const leftOut = withheld.length > 0 ? `, ${withheld.length} left out as plain text` : "";
  const summary = `Backups in ${to.destination.uri}: ${copied.count} copied, ${copied.present} there already${leftOut}`;
  const figures = () => ({
    copied,
    ...(to.pruned && { pruned: to.pruned }),
    seconds: from.steps.seconds(),
  });
  const [problem] = problems;
  if (problem !== undefined) {
    const text = say`${summary}, ${problems.length} failed. ${problem.text}`;
    return { outcome: "Failed", reason: problem.code, ...messageField(text), ...figures() };
  }
  const run = { first, selection, sources, alreadyCopied: new Set(copiesByKey.keys()) };
  const verdict = await checkCopyOutlook(options, run, to);
  const warning = warningField([reportedWarning(verdict), retentionWarning(to.pruned)]);
  const message = messageField(joined([`${summary}.`, reportedMessage(verdict)]));
  return { ...verdict, ...warning, ...message, ...figures() };
}

/** Resolves to whether it has deleted anything. The Job's report counts all schedules together. */
async function pruneAll(schedules: readonly CopyOptions[], to: Job): Promise<boolean> {
  let hasDeleted = false;
  let kept = 0;
  let problem: string | undefined;
  for (const options of schedules) {
    hasDeleted = (await retention(options, to)) || hasDeleted;
    kept += to.pruned?.kept ?? 0;
    problem ??= to.pruned?.problem;
  }
  if (to.pruned !== undefined) to.pruned = { ...to.pruned, kept, ...(problem && { problem }) };
  return hasDeleted;
}

/** `prune` frees space, and resolves to whether it has deleted anything. */
async function copyOrExplain(
  options: CopyOptions,
  manifest: Manifest,
  from: Job,
  to: Job,
  prune: () => Promise<boolean>,
): Promise<"Copied" | "Gone" | BackupError> {
  const attempt = () => from.steps.run("copy", () => copyOne(options, manifest, from, to));
  try {
    await attempt().catch(async (error: unknown) => {
      // Another run may be copying it too. The second attempt finds its object.
      const keyExists = isOf(error, ["AlreadyExists"]);
      if (!keyExists && !(isFull(error) && (await prune()))) throw error;
      await attempt();
    });
    return "Copied";
  } catch (error) {
    if (!isChanged(error) && !isOf(error, ["ArtifactArchived", "AlreadyExists"])) throw error;
    // The first storage's retention may have deleted it meanwhile.
    if (!hasManifest(await readBackup(from.destination, manifest.key))) return "Gone";
    const advice = isChanged(error)
      ? " A copy passes over a backup that a check has found damaged."
      : "";
    return new BackupError(
      (error as BackupError).code,
      say`${(error as BackupError).text}${advice}`,
    );
  }
}

/**
 * Passes on to the copies the results of later verifications of their sources. Resolves to whether
 * it has recorded any.
 */
async function passOnResults(
  sources: readonly BackupWithManifest[],
  copies: readonly StoredBackup[],
  to: Job,
): Promise<boolean> {
  const sourceOf = new Map(sources.map((it) => [it.key, it]));
  let isAny = false;
  for (const copy of copies.filter(hasManifest)) {
    if (copy.isForeign || visibleDamage(copy) !== undefined) continue;
    const source = sourceOf.get(copy.key);
    if (source?.manifest.sha256 !== copy.manifest.sha256 || copy.failure !== undefined) continue;
    const result = await resultFor(copy, source, to);
    if (result === undefined) continue;
    await record(copy, result, to);
    isAny = true;
  }
  return isAny;
}

async function resultFor(
  copy: BackupWithManifest,
  { failure, manifest: { verified } }: BackupWithManifest,
  to: Job,
): Promise<VerificationResult | undefined> {
  if (failure !== undefined) {
    // A failed trial restore or decryption shows wrong content, which the copy has too. Bytes that
    // have only changed in the first storage say nothing about the copy.
    const { reason: code, message, decryption } = failure;
    const kind = code === "DrillFailed" ? "Restore" : "Checksum";
    const isContent = kind === "Restore" || decryption === "PrivateKey";
    return isContent ? failureOf({ code, message }, kind, to.nowMs(), decryption) : undefined;
  }
  if (verified === undefined || copy.manifest.verified !== undefined) return undefined;
  try {
    for await (const _ of fetchStored(to, "verify", copy.manifest));
    return { ...verified, time: new Date(to.nowMs()).toISOString() };
  } catch (error) {
    if (isChanged(error))
      return failureOf(error, "Checksum", to.nowMs(), copy.manifest.encryption && "None");
    if (isOf(error, ["ArtifactArchived"])) return undefined;
    throw error;
  }
}

/** The first copy makes the folder on a volume. A missing bucket fails at the upload. */
function orNewFolder(error: unknown): StoredBackup[] {
  if (isOf(error, ["BucketMissing"])) return [];
  throw error;
}

function damageOf(copy: StoredBackup | undefined, { destination }: Job): BackupError | undefined {
  const damage =
    copy?.kind === "manifest" &&
    (visibleDamage(copy) ?? (copy.failure && "failed its verification"));
  if (!damage) return undefined;
  const advice =
    "Delete it and the objects whose names begin with its key, so that it is copied again";
  return new BackupError("HashMismatch", `${uriOf(destination, copy.key)} ${damage}. ${advice}.`);
}

/** The copy has the same bytes, so the source's verification holds for it once it has been read back. */
async function copyOne(options: CopyOptions, source: Manifest, from: Job, to: Job): Promise<void> {
  // The log is not copied, so the copy is no base.
  const { lock: _l, verifying: _v, archive: _a, ...rest } = source;
  const { key, lineage, sizeBytes } = source;
  const found = await readBackup(to.destination, key);
  if (hasManifest(found) && found.manifest.sha256 === source.sha256) return;
  const lock = lockFrom(options, to.nowMs());
  if (found.artifact === undefined) {
    const writer = await to.destination.create(key, { sizeBytes, lock });
    try {
      for await (const chunk of fetchStored(from, "copy", source)) await writer.write(chunk);
      await writeKeyClaim(to.destination, { key, state: "storing", lineage }, to.nowMs());
      await writer.commit();
    } catch (error) {
      await writer.abort();
      throw error;
    }
  } else if (!isLeftOver(found, lineage)) {
    const what = `${uriOf(to.destination, key)} exists without a manifest, and no copy put it there`;
    throw new BackupError(
      "AlreadyExists",
      `${what}. It was left as it is; delete it, or copy its manifest too.`,
    );
  }
  try {
    for await (const _ of fetchStored(to, "verify", source));
  } catch (error) {
    if (isChanged(error)) await deleteFailedObject(to, key);
    throw error;
  }
  // If an earlier run has stored the object, its lock is not known, so the manifest names none.
  await commitManifest({ ...rest, ...(lock && found.artifact === undefined && { lock }) }, to);
}

/** Whether an earlier copy was killed after it had stored the object, and before its manifest. */
const isLeftOver = (found: StoredBackup, lineage: string): boolean =>
  found.kind === "storing" && found.lineage === lineage;
