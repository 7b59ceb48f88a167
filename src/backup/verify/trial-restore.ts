/**
 * The trial restore: boots a temporary member from a stored backup and checks its data. Messages,
 * steps and the reason DrillFailed call it a "drill".
 */
import { randomBytes } from "node:crypto";
import { mkdir, readdir, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { messageOf } from "../../lib/caught.ts";
import { restoreSnapshot } from "../../storage/snapshot/index.ts";
import { BackupError, codeOf, isOf, WrongContent } from "../errors.ts";
import { interruption } from "../interruption.ts";
import { type Job, uriOf } from "../job.ts";
import { asBackupError, assertSpace, fetchBackup, restoreBytes } from "../restore/fetch.ts";
import type { Machine } from "../restore/machine.ts";
import type { Manifest } from "../types.ts";
import { peerUrl, TrialMember } from "./trial-member.ts";

const name = "drill";
const folderStart = "quoin-drill-";

/**
 * Restores the stored object without a revision bump, as a one-member cluster with a random token.
 * Boots it and compares revision, compact revision and HashKV with the manifest. Rejects with
 * BackupError: HashMismatch for the object, DrillFailed for the member. Leaves nothing in
 * `scratchDir`.
 */
export async function trialRestore(
  manifest: Manifest,
  job: Job,
  machine: Machine,
  scratchDir: string,
): Promise<void> {
  await inScratch(scratchDir, machine, async (dir) => {
    await assertSpace(scratchDir, restoreBytes(manifest.snapshotBytes), "The drill");
    await trialRestoreIn(dir, manifest, job, machine);
  });
}

/** Runs `work` in a new folder that only this user may enter, and removes that afterwards. */
export async function inScratch<T>(
  scratchDir: string,
  machine: Machine,
  work: (dir: string) => Promise<T>,
): Promise<T> {
  await machine.disk.mkdir(scratchDir);
  await removeLeftovers(scratchDir);
  const dir = resolve(scratchDir, `${folderStart}${process.pid}-${randomBytes(4).toString("hex")}`);
  await mkdir(dir, { mode: 0o700 });
  try {
    return await work(dir);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** Removes the directories of killed runs. A restarted container keeps its scratch volume. */
async function removeLeftovers(scratchDir: string): Promise<void> {
  for (const entry of await readdir(scratchDir)) {
    const pid = new RegExp(`^${folderStart}(\\d+)-`).exec(entry)?.[1];
    if (pid === undefined || isOther(Number(pid))) continue;
    await rm(join(scratchDir, entry), { recursive: true, force: true }).catch((error: unknown) => {
      // In a shared folder such as /tmp, it may be another user's.
      if (!isForbidden(error)) throw error;
    });
  }
}

const isForbidden = (error: unknown): boolean => ["EPERM", "EACCES"].includes(codeOf(error) ?? "");

/** Whether another living process has this id. In a container the next run often has the id of the last. */
function isOther(pid: number): boolean {
  if (pid === process.pid) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return isForbidden(error);
  }
}

async function trialRestoreIn(
  dir: string,
  manifest: Manifest,
  job: Job,
  machine: Machine,
): Promise<void> {
  const { steps, destination } = job;
  const token = `drill-${randomBytes(16).toString("hex")}`;
  const dataDir = join(dir, "data");
  await steps.run("drill-restore", async () => {
    try {
      await restoreSnapshot({
        ...machine,
        logger: job.logger,
        path: uriOf(destination, manifest.key),
        stream: fetchBackup(job, "drill-download", manifest),
        // The trial member is a child process, and builds its own key index. This process's index
        // may not be collected by then, so the restore gets half of the memory limit.
        memoryBytes: process.constrainedMemory() / 2,
        dataDir,
        name,
        initialCluster: `${name}=${peerUrl}`,
        initialClusterToken: token,
        peerUrls: [peerUrl],
        signal: job.signal,
        progress: steps.share("drill-restore"),
      });
    } catch (error) {
      // The download's errors say what is wrong with the storage or the object.
      if (error instanceof BackupError) throw error;
      const known = asBackupError(error, job.signal);
      const isOurs = known instanceof BackupError && ourFaults.has(known.code);
      if (isOurs) throw known;
      const what = `it does not restore: ${messageOf(error)}`;
      throw isOf(known, ["InvalidSnapshot"]) ? new WrongContent(failure(what)) : failed(what);
    }
  });
  await steps.run("drill-boot", async () => {
    await using member = new TrialMember({
      command: machine.serverCommand,
      name,
      dir,
      dataDir,
      token,
      snapshotBytes: manifest.snapshotBytes,
      signal: job.signal,
    });
    await member.ready(job.nowMs);
    await compare(member, manifest, job);
  });
}

/** Compares at the manifest's revision, because expiring leases may have added later ones. */
async function compare(member: TrialMember, manifest: Manifest, job: Job): Promise<void> {
  const found = await member.hashKv(manifest.revision).catch((error: unknown) => {
    if (job.signal.aborted) throw interruption(job.signal);
    throw failed(`the restored member did not return its HashKV: ${messageOf(error)}`);
  });
  const { revision } = found;
  const faults: string[] = [];
  const expect = (what: string, is: number, wanted: number): void => {
    if (is !== wanted) faults.push(`${what} ${is} instead of ${wanted}`);
  };
  expect("HashKV", found.hash, manifest.hashKV);
  expect("compact revision", Math.max(0, found.compactRevision), manifest.compactRevision);
  if (revision < manifest.revision) expect("revision", revision, manifest.revision);
  if (faults.length > 0) {
    throw new WrongContent(failure(`the restored member has ${faults.join(", ")}`));
  }
  job.logger.info("the stored object passed the restore drill", {
    revision: manifest.revision,
    "hash-kv": found.hash,
  });
}

/** Failures that do not mean that the stored object is bad. */
const ourFaults: ReadonlySet<string> = new Set(["NotEnoughSpace", "Interrupted"]);

const failed = (what: string): BackupError => new BackupError("DrillFailed", failure(what));

const failure = (what: string): string =>
  `The stored object failed the drill: ${what}. It is kept, not verified; do not rely on it. Take ` +
  "another backup, and if that fails too compare the members with etcdctl endpoint hashkv.";
