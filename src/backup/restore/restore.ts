/** `quoin backup restore`: a stored object becomes the data of a new cluster's first member. */
import { createHash } from "node:crypto";
import { dirname } from "node:path";
import { bootstrapCluster, parseInitialCluster } from "../../core/membership/index.ts";
import { hexId } from "../../core/types.ts";
import { messageOf } from "../../lib/caught.ts";
import {
  type RestoredAccess,
  restoreSnapshot,
  SnapshotError,
} from "../../storage/snapshot/index.ts";
import { readRecord } from "../catalog/records.ts";
import { BackupError, type BackupErrorCode } from "../errors.ts";
import { type Job, uriOf } from "../job.ts";
import type { RestoreJobOptions } from "../options.ts";
import type { JobReport } from "../types.ts";
import type { Machine } from "../verify/drill.ts";
import {
  asBackupError,
  assertMatches,
  assertSpace,
  type Fetched,
  fetchSnapshot,
  restoreBytes,
} from "./fetch.ts";
import { findSource } from "./source.ts";

/** The identity and revision found in a data directory. Ids are hexadecimal. */
interface FoundMember {
  readonly memberID: string;
  readonly clusterID: string;
  readonly revision: number;
}

export interface RestoreMachine extends Machine {
  /** The data of `<dataDir>/member`, read without changing it. */
  readonly readMember: (dataDir: string) => Promise<FoundMember>;
  /** The bcrypt hash that a member would store. */
  readonly hashPassword: (password: string) => Promise<string>;
}

/** restoreSnapshot's temporary directories. They hold no live data until they are renamed. */
const buildingPattern = /^member\.restoring(\.|$)/;
const memberName = "member";
/** The download that a killed run of an older release left beside the data directory. */
const partName = "restore.part";

/**
 * Restores atomically, and is safe to rerun after a crash. Finding the requested member's data
 * counts as success. A dead run's partial output is removed, and any other data is left alone.
 * Leases and users come from the snapshot, apart from `access`. Rejects with BackupError.
 */
export async function restore(
  o: RestoreJobOptions,
  job: Job,
  machine: RestoreMachine,
): Promise<JobReport> {
  const { steps, destination } = job;
  const wanted = identityOf(o);
  const { disk } = machine;
  const volume = dirname(o.dataDir);
  const found = await finishedMember(o, wanted, machine);
  if (found !== undefined) return await repeated(o, found, job);
  const { object, manifest, snapshotBytes } = await findSource(o, job);
  const uri = uriOf(destination, object.key);
  await disk.mkdir(volume);
  await disk.remove(`${volume}/${partName}`);
  const { revision } = await steps.run("restore", async () => {
    await assertSpace(volume, restoreBytes(snapshotBytes), `Restoring ${uri}`);
    const stream = fetchSnapshot(job, "download", object, (fetched) =>
      manifest === undefined ? assertPlain(o, fetched, uri) : assertMatches(fetched, manifest, uri),
    );
    return await build(o, job, machine, uri, stream);
  });
  await disk.syncDir(volume);
  const bump = o.revisionBump > 0 ? ` (${o.revisionBump} added)` : "";
  return {
    outcome: "Succeeded",
    message: `Restored ${uri} as member ${o.name}, revision ${revision}${bump}.`,
    ...(manifest && { manifest }),
    uri,
    restored: { ...wanted, revision, found: false },
    seconds: steps.seconds(),
  };
}

/** The report for data that an earlier run restored. Its backup may be gone, or no longer the newest. */
async function repeated(o: RestoreJobOptions, found: FoundMember, job: Job): Promise<JobReport> {
  const key = typeof o.source === "string" ? o.source : undefined;
  const record = key === undefined ? undefined : await readRecord(job.destination, key);
  return {
    outcome: "Succeeded",
    message:
      `${o.dataDir} holds member ${o.name} of this token already, at revision ${found.revision}. ` +
      "Nothing was changed. To restore anew, use an empty folder.",
    ...(record?.kind === "manifest" && { manifest: record.manifest }),
    ...(key !== undefined && { uri: uriOf(job.destination, key) }),
    restored: { ...found, found: true },
    seconds: job.steps.seconds(),
  };
}

/** Derives the member id and cluster id from the token, name and URLs. */
function identityOf(o: RestoreJobOptions): Omit<FoundMember, "revision"> {
  const invalid = (what: string) =>
    new BackupError("InvalidConfig", `${what}. Nothing was read or changed.`);
  const initial = parseInitialCluster(o.initialCluster);
  if (!initial.ok) throw invalid(initial.error);
  const sha1 = (bytes: Uint8Array) => createHash("sha1").update(bytes).digest();
  const cluster = bootstrapCluster(sha1, o.token, initial.value);
  if (!cluster.ok) throw invalid(cluster.error);
  const self = cluster.value.memberByName(o.name);
  if (self === undefined) throw invalid(`--initial-cluster does not name ${o.name}`);
  return { memberID: hexId(self.id), clusterID: hexId(cluster.value.clusterId) };
}

/** The member that an earlier run restored, if any. Rejects with AlreadyExists for other data. */
async function finishedMember(
  o: RestoreJobOptions,
  wanted: Omit<FoundMember, "revision">,
  { disk, readMember }: RestoreMachine,
): Promise<FoundMember | undefined> {
  if (!(await disk.exists(o.dataDir))) return undefined;
  const names = (await disk.list(o.dataDir)).filter((name) => name !== "lost+found");
  const taken = (what: string) =>
    new BackupError(
      "AlreadyExists",
      `${o.dataDir} ${what}. It was left as it is and nothing was restored; give the restore an ` +
        "empty volume.",
    );
  if (!names.includes(memberName)) {
    const others = names.filter((name) => !buildingPattern.test(name));
    if (others.length > 0) throw taken(`holds ${others.slice(0, 5).join(", ")}`);
    // Remove them now, to free space for the download.
    for (const name of names) {
      if (buildingPattern.test(name)) await disk.removeAll(`${o.dataDir}/${name}`);
    }
    return undefined;
  }
  let found: FoundMember;
  try {
    found = await readMember(o.dataDir);
  } catch (error) {
    throw taken(`holds a member's data that cannot be read (${messageOf(error)})`);
  }
  if (found.memberID === wanted.memberID && found.clusterID === wanted.clusterID) return found;
  throw taken(
    `holds member ${found.memberID} of cluster ${found.clusterID}, not ${wanted.memberID} of ` +
      wanted.clusterID,
  );
}

/** Checks an object without a manifest against --checksum and its own trailing sha256. */
function assertPlain(o: RestoreJobOptions, fetched: Fetched, uri: string): void {
  const refuse = (code: BackupErrorCode, what: string) =>
    new BackupError(code, `${uri} ${what}. Nothing was restored.`);
  if (o.sha256 !== undefined && o.sha256 !== fetched.sha256) {
    throw refuse("HashMismatch", `has sha256 ${fetched.sha256} where ${o.sha256} was asked for`);
  }
  if (fetched.hashed || o.skipHashCheck) return;
  if (fetched.snapshotBytes % 512 === 32) {
    throw refuse("HashMismatch", "is damaged: the sha256 at its end does not match its content");
  }
  throw refuse(
    "InvalidSnapshot",
    "has no sha256 at its end: it was cut off, is not a snapshot, or was copied from etcd's data folder. " +
      "For such a copy set skipHashCheck (--skip-hash-check)",
  );
}

async function build(
  o: RestoreJobOptions,
  job: Job,
  machine: RestoreMachine,
  uri: string,
  stream: AsyncIterable<Uint8Array>,
): Promise<{ readonly revision: number }> {
  try {
    return await restoreSnapshot({
      ...machine,
      logger: job.logger,
      path: uri,
      stream,
      dataDir: o.dataDir,
      name: o.name,
      initialCluster: o.initialCluster,
      initialClusterToken: o.token,
      peerUrls: o.peerUrls,
      signal: job.signal,
      progress: job.steps.share("restore"),
      // The operator expects the manifest's revision plus the bump.
      bumpsFromCurrent: true,
      access: await restoredAccess(o, machine),
      ...(o.revisionBump > 0 ? { revisionBump: o.revisionBump, markCompacted: true } : {}),
    });
  } catch (error) {
    if (!(error instanceof SnapshotError && error.code === "access")) {
      throw asBackupError(error, job.signal);
    }
    throw new BackupError(
      "InvalidConfig",
      `${uri} has authentication on, and the operator has no client ` +
        "certificate and no password. Put a username and any password into a Secret, and name it " +
        "in spec.auth.secretRef. The restore then gives that user the role root.",
    );
  }
}

async function restoredAccess(
  { access }: RestoreJobOptions,
  { hashPassword }: RestoreMachine,
): Promise<RestoredAccess | undefined> {
  if (access?.user === undefined) return access;
  const { name, password } = access.user;
  return { ...access, login: { name, passwordHash: Buffer.from(await hashPassword(password)) } };
}
