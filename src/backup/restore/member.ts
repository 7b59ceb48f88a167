/**
 * The member that a restore or a standby creates: its identity, its access, and what its data
 * directory holds already.
 *
 * Its access is the users that get the role root, so that the operator can log in. A receipt is a
 * file in the data directory that says what was restored.
 *
 * Terms: src/backup/archive/DESIGN.md#terms
 */
import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { bootstrapCluster, parseInitialCluster } from "../../core/membership/index.ts";
import { hexId } from "../../core/types.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Disk } from "../../ports/index.ts";
import { type RestoredAccess, SnapshotError } from "../../storage/snapshot/index.ts";
import { readRecord } from "../catalog/records.ts";
import { BackupError } from "../errors.ts";
import { type Job, uriOf } from "../job.ts";
import type { RestoreJobOptions, SeedOptions } from "../options.ts";
import type { JobReport } from "../types.ts";
import type { Machine } from "./machine.ts";
import { isOtherSource, readReceipt } from "./receipt.ts";

export type NewMember = Omit<RestoreJobOptions, "kind" | "skipHashCheck">;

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

/** The temporary directories of restores and replays. A member refuses to start beside one. */
const unfinishedDirPattern = /^member\.restoring(\.|$)/;
const memberName = "member";

export const unfinishedDirName = (number: number): string =>
  `member.restoring.${number.toString(16).padStart(8, "0")}`;

export async function unfinishedDirs({ dataDir }: SeedOptions, disk: Disk): Promise<string[]> {
  const names = (await disk.exists(dataDir)) ? await disk.list(dataDir) : [];
  return names
    .filter((name) => unfinishedDirPattern.test(name))
    .map((name) => `${dataDir}/${name}`);
}

export async function removeUnfinishedDirs(options: SeedOptions, disk: Disk): Promise<void> {
  for (const dir of await unfinishedDirs(options, disk)) await disk.removeAll(dir);
}

/**
 * Makes a restore safe to rerun. If an earlier run has restored this member, it returns the report
 * for that data. The backup is not looked up again, because it may be gone, or no longer the
 * newest.
 * Rejects with AlreadyExists if the data directory has another member, or was restored from another
 * target or source.
 */
export async function earlierRestore(
  options: NewMember,
  job: Job,
  machine: RestoreMachine,
): Promise<JobReport | undefined> {
  const found = await finishedMember(options, identityOf(options), machine);
  if (found === undefined) return undefined;
  const receipt = await readReceipt(`${options.dataDir}/${memberName}`);
  const { manifest: base, reached, target, handover } = receipt ?? {};
  const holds = `${options.dataDir} holds member ${options.name} of this token already`;
  const refusal = (what: string): BackupError =>
    new BackupError(
      "AlreadyExists",
      `${holds}, ${what}. It was left as it is and nothing was restored; give the restore an empty folder.`,
    );
  if (!isDeepStrictEqual(target, options.target)) {
    const how = reached ? `to the state of ${reached.time}` : "from a backup";
    throw refusal(`restored ${how}. That was another target`);
  }
  const key = base?.key ?? (typeof options.source === "string" ? options.source : undefined);
  const uri = receipt?.uri ?? (key && uriOf(job.destination, key));
  // Only a restore compares the source. A promoted standby keeps its data when its flags change.
  const isRestore = !("promoteFile" in options);
  if (isRestore && receipt !== undefined && isOtherSource(receipt, options, job)) {
    const log = reached ? ` and the log up to ${reached.time}` : "";
    throw refusal(`restored from ${uri}${log}. That was another source or checksum`);
  }
  const record = receipt || key === undefined ? undefined : await readRecord(job.destination, key);
  const manifest = record?.kind === "manifest" ? record.manifest : base;
  const lacksReceipt = isRestore && receipt === undefined;
  if (lacksReceipt && found.revision < Math.max(manifest?.revision ?? 0, options.revisionBump))
    throw refusal(`at revision ${found.revision}. This restore would give a higher revision`);
  if (!options.isDryRun) await removeUnfinishedDirs(options, machine.disk);
  return {
    outcome: "Succeeded",
    message:
      `${holds}, at revision ${found.revision}. ` +
      (reached ? `It was restored to the state of ${reached.time}. ` : "") +
      "Nothing was changed. To restore anew, use an empty folder.",
    ...(manifest && { manifest }),
    ...(uri && { uri }),
    ...(lacksReceipt && {
      warning:
        "The folder does not record its source, so it may hold other data than was asked for.",
    }),
    ...(reached && { reached }),
    ...(handover && { handover }),
    restored: { ...found, found: true },
    seconds: job.steps.seconds(),
  };
}

/** Derives the member id and cluster id from the token, name and URLs. */
export function identityOf(options: SeedOptions): Omit<FoundMember, "revision"> {
  const invalid = (what: string) =>
    new BackupError("InvalidConfig", `${what}. Nothing was read or changed.`);
  const initial = parseInitialCluster(options.initialCluster);
  if (!initial.ok) throw invalid(initial.error);
  const sha1 = (bytes: Uint8Array) => createHash("sha1").update(bytes).digest();
  const cluster = bootstrapCluster(sha1, options.token, initial.value);
  if (!cluster.ok) throw invalid(cluster.error);
  const self = cluster.value.memberByName(options.name);
  if (self === undefined) throw invalid(`--initial-cluster does not name ${options.name}`);
  return { memberID: hexId(self.id), clusterID: hexId(cluster.value.clusterId) };
}

/** The member that an earlier run restored, if any. Rejects with AlreadyExists for other data. */
export async function finishedMember(
  options: SeedOptions,
  wanted: Omit<FoundMember, "revision">,
  { disk, readMember }: RestoreMachine,
): Promise<FoundMember | undefined> {
  if (!(await disk.exists(options.dataDir))) return undefined;
  const names = (await disk.list(options.dataDir)).filter((name) => name !== "lost+found");
  const taken = (what: string) =>
    new BackupError(
      "AlreadyExists",
      `${options.dataDir} ${what}. It was left as it is and nothing was restored; give the restore an ` +
        "empty folder or volume.",
    );
  if (!names.includes(memberName)) {
    const others = names.filter((name) => !unfinishedDirPattern.test(name));
    if (others.length > 0) throw taken(`holds ${others.slice(0, 5).join(", ")}`);
    return undefined;
  }
  let found: FoundMember;
  try {
    found = await readMember(options.dataDir);
  } catch (error) {
    throw taken(`holds a member's data that cannot be read (${messageOf(error)})`);
  }
  if (found.memberID === wanted.memberID && found.clusterID === wanted.clusterID) return found;
  throw taken(
    `holds member ${found.memberID} of cluster ${found.clusterID}, not ${wanted.memberID} of ` +
      wanted.clusterID,
  );
}

const noLogin =
  "has authentication on, and the operator has no client " +
  "certificate and no password. Put a username and any password into a Secret, and name it " +
  "in spec.auth.secretRef.";

/** Warns a standby ahead of time if its promotion would fail with `accessRefusal`. */
export const lockOutProblem = (
  { access }: SeedOptions,
  hasAuthentication: boolean,
): string | undefined =>
  hasAuthentication && access?.rootUsers.length === 0 && access.user === undefined
    ? `A promotion would fail. The source ${noLogin}`
    : undefined;

/** The error for data that nobody could log in to. Undefined if `error` has another cause. */
export function accessRefusal(error: unknown, what: string): BackupError | undefined {
  if (!(error instanceof SnapshotError && error.code === "access")) return undefined;
  return new BackupError(
    "InvalidConfig",
    `${what} ${noLogin} The restore then gives that user the role root.`,
  );
}

export async function restoredAccess(
  { access }: SeedOptions,
  { hashPassword }: RestoreMachine,
): Promise<RestoredAccess | undefined> {
  if (access?.user === undefined) return access;
  const { name, password } = access.user;
  return { ...access, login: { name, passwordHash: Buffer.from(await hashPassword(password)) } };
}
