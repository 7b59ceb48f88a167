/** `quoin backup copy`: brings a second storage up to date with a schedule's backups. */

import { messageOf } from "../../lib/caught.ts";
import { noContents } from "../archive/index.ts";
import {
  hasManifest,
  isVerifying,
  readBackup,
  recordsOf,
  type StoredBackup,
  visibleDamage,
  type WholeBackup,
} from "../catalog/catalog.ts";
import { isFinalOrSafety, newestFirst } from "../catalog/manifests.ts";
import { type VerificationResult, writeClaim } from "../catalog/records.ts";
import { BackupError, isChanged, isFull, isOf } from "../errors.ts";
import { familyOf, graphOf } from "../graph/index.ts";
import { type Job, uriOf } from "../job.ts";
import { noneOf } from "../look-up/newest-backup.ts";
import type { CopyOptions } from "../options.ts";
import { fetchStored } from "../restore/fetch.ts";
import { lockFrom, retention, scopeOf, sweep } from "../retention/housekeeping.ts";
import { ownStates } from "../retention/own.ts";
import { intactOf, type PruneScope, survey } from "../retention/prune.ts";
import { retain } from "../retention/retention.ts";
import type { JobReport, Manifest } from "../types.ts";
import { failureOf, record } from "../verify/verify.ts";
import { assertDistinct } from "./distinct.ts";
import { newerLeftOut } from "./left-out.ts";
import { settle, takeBack } from "./publish.ts";

/** Copies the newest first. A backup that cannot be copied does not hold up the others. */
export async function copy(o: CopyOptions, from: Job, to: Job): Promise<JobReport> {
  const nowMs = from.nowMs();
  const scope = scopeOf(o, o.schedule);
  const first = await survey(from.destination, scope, nowMs);
  const found = [...finalAndSafety(first.all, scope), ...first.labelled];
  if (found.length === 0) throw noneOf(o, first.all, from);
  const sources = found
    .filter((it) => it.failure === undefined)
    .filter((it) => recordsOf(it, "manifest").length > 0 || !isVerifying(it.manifest, nowMs))
    .map(({ manifest }) => manifest)
    .filter(({ archive }) => archive?.extra === undefined)
    .filter(({ encryption }) => encryption !== undefined || !o.onlyEncrypted);
  const surveyCopies = () =>
    survey(to.destination, scope, nowMs).catch(orNewFolder({ all: [], labelled: [] }));
  const before = await surveyCopies();
  await assertDistinct(found, before.all, from, to);
  const isChecked = await passOnResults(
    found,
    [...finalAndSafety(before.all, scope), ...before.labelled],
    to,
  );
  await sweep(o, to);
  const { all, labelled } = isChecked ? await surveyCopies() : before;
  const there = new Map(all.map((it) => [it.key, it]));
  const missing = sources.filter(({ key }) => there.get(key)?.kind !== "manifest");
  // Retention would delete the others at once, and the next run would copy them again.
  const scheduled = [...intactOf(labelled), ...missing.filter((it) => !isFinalOrSafety(it))];
  const backups = [...all, ...first.all.filter(({ key }) => there.get(key)?.kind !== "manifest")];
  const own = ownStates(
    graphOf({ prefix: scope.prefix, contents: { ...noContents, backups } }),
    scope,
    nowMs,
  );
  const { dropped } = retain(
    scheduled.filter((it) => own.has(it)),
    o.retention ?? {},
    nowMs,
  );
  const problems = sources.flatMap(({ key }) => damageOf(there.get(key), to) ?? []);
  const copied = { count: 0, present: sources.length - missing.length - problems.length };
  for (const manifest of missing.filter((it) => !dropped.includes(it)).sort(newestFirst)) {
    const attempt = () => from.steps.run("copy", () => copyOne(o, manifest, from, to));
    try {
      await attempt().catch(async (error: unknown) => {
        // Another run may be copying it too. The second attempt finds its object.
        const isTaken = isOf(error, ["AlreadyExists"]);
        if (!isTaken && !(isFull(error) && (await retention(o, to)))) throw error;
        await attempt();
      });
      copied.count++;
    } catch (error) {
      if (!isChanged(error) && !isOf(error, ["ArtifactArchived", "AlreadyExists"])) throw error;
      // The first storage's retention may have deleted it meanwhile.
      if (!hasManifest(await readBackup(from.destination, manifest.key))) continue;
      const advice = isChanged(error)
        ? " A copy passes over a backup that a check has found damaged."
        : "";
      problems.push(new BackupError((error as BackupError).code, `${messageOf(error)}${advice}`));
    }
  }
  await retention(o, to);
  const summary = `Backups in ${to.destination.uri}: ${copied.count} copied, ${copied.present} there already`;
  const figures = {
    copied,
    ...(to.pruned && { pruned: to.pruned }),
    seconds: from.steps.seconds(),
  };
  const [problem] = problems;
  if (problem !== undefined) {
    const message = `${summary}, ${problems.length} failed. ${problem.message}`;
    return { outcome: "Failed", reason: problem.code, message, ...figures };
  }
  const leftOut = newerLeftOut(o.schedule, first.all, all);
  if (leftOut === undefined) return { outcome: "Succeeded", message: `${summary}.`, ...figures };
  const message = `${summary}. ${leftOut.message}`;
  return leftOut.hasStopped
    ? { outcome: "Failed", reason: "InvalidConfig", message, ...figures }
    : { outcome: "Succeeded", message, warning: leftOut.message, ...figures };
}

/** They belong to no schedule, so no retention deletes them in either storage. */
function finalAndSafety(all: readonly StoredBackup[], scope: PruneScope): WholeBackup[] {
  const whole = all.filter(hasManifest);
  const family = familyOf(
    graphOf({ prefix: scope.prefix, contents: { ...noContents, backups: all } }),
    scope,
  );
  return whole
    .filter(({ manifest }) => isFinalOrSafety(manifest) && family.has(manifest.lineage))
    .filter((it) => !it.isForeign && visibleDamage(it) === undefined);
}

/** Records for the copies what later checks found in their sources. Resolves to whether there was any. */
async function passOnResults(
  sources: readonly WholeBackup[],
  copies: readonly WholeBackup[],
  to: Job,
): Promise<boolean> {
  const sourceOf = new Map(sources.map((it) => [it.key, it]));
  let isAny = false;
  for (const copy of copies) {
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
  copy: WholeBackup,
  { failure, manifest: { verified } }: WholeBackup,
  to: Job,
): Promise<VerificationResult | undefined> {
  if (failure !== undefined) {
    // Wrong content is wrong in its copy too. Bytes that changed in the first storage are not.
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
const orNewFolder =
  <T>(nothing: T) =>
  (error: unknown): T => {
    if (isOf(error, ["BucketMissing"])) return nothing;
    throw error;
  };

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
async function copyOne(o: CopyOptions, source: Manifest, from: Job, to: Job): Promise<void> {
  // The log is not copied, so the copy is no base.
  const { lock: _l, verifying: _v, archive: _a, ...rest } = source;
  const { key, lineage, sizeBytes } = source;
  const found = await readBackup(to.destination, key);
  if (hasManifest(found) && found.manifest.sha256 === source.sha256) return;
  const lock = lockFrom(o, to.nowMs());
  if (found.artifact === undefined) {
    const writer = await to.destination.create(key, { sizeBytes, lock });
    try {
      for await (const chunk of fetchStored(from, "copy", source)) await writer.write(chunk);
      await writeClaim(to.destination, { key, state: "storing", lineage }, to.nowMs());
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
    if (isChanged(error)) await takeBack(to, key);
    throw error;
  }
  // The lock of an earlier run's object is not known.
  await settle({ ...rest, ...(lock && found.artifact === undefined && { lock }) }, to);
}

/** Whether a copy died between the object and its manifest. */
const isLeftOver = (found: StoredBackup, lineage: string): boolean =>
  found.kind === "storing" && found.lineage === lineage;
