/** Sets and respects S3 Object Lock, and confirms that a server has locked and encrypted an object. */

import {
  DeleteObjectCommand,
  GetObjectLegalHoldCommand,
  GetObjectRetentionCommand,
  type HeadObjectCommandOutput,
  PutObjectRetentionCommand,
} from "@aws-sdk/client-s3";
import { BackupError, isOf } from "../../errors.ts";
import type { Lock } from "../../types.ts";
import { isNotImplemented, isRefusal, nameOf, statusOf } from "./errors.ts";
import type { S3Session } from "./session.ts";

const modes = { Governance: "GOVERNANCE", Compliance: "COMPLIANCE" } as const;

export const lockFields = (lock: Lock | undefined) =>
  lock && { ObjectLockMode: modes[lock.mode], ObjectLockRetainUntilDate: new Date(lock.until) };

/**
 * Some servers ignore the headers for a lock or a KMS key. The new object is then deleted again, and
 * this throws BackupError InvalidConfig. If the lock may not be read, the object stays, and the code is AccessDenied.
 */
export async function confirmProtection(
  session: S3Session,
  key: string,
  lock: Lock | undefined,
): Promise<void> {
  const check = (): Promise<void> => checkProtection(session, key, lock);
  if (lock !== undefined) await session.lockChecks.afterWrite(check);
  else if (session.options.kmsKeyID !== undefined) await check();
}

async function checkProtection(
  session: S3Session,
  key: string,
  lock: Lock | undefined,
): Promise<void> {
  const problem = await findProblem(session, key, lock);
  if (problem === undefined) return;
  await discard(session, key);
  throw new BackupError(
    "InvalidConfig",
    `Bucket ${session.bucket} accepted ${key}, but ${problem}.`,
  );
}

/** Says which protection the new object lacks. It first tries to add a lock that is missing. */
async function findProblem(
  session: S3Session,
  key: string,
  lock: Lock | undefined,
): Promise<string | undefined> {
  const { kmsKeyID } = session.options;
  const readHeaders = () => session.head(`look at the new object ${key}`, key);
  let found = await readHeaders();
  if (kmsKeyID !== undefined && !found.ServerSideEncryption?.startsWith("aws:kms"))
    return `did not encrypt it with the KMS key ${kmsKeyID}. Use a server that has SSE-KMS, or remove kmsKeyID`;
  if (lock === undefined || hasLock(found, lock)) return undefined;
  if (found.ObjectLockRetainUntilDate === undefined && (await cannotSeeLocks(session, key))) {
    throw new BackupError(
      "AccessDenied",
      `Bucket ${session.bucket} accepted ${key}, but its lock may not be read. Allow s3:GetObjectRetention, or remove the lock period.`,
    );
  }
  // Only a bucket with versions has locks.
  if (found.VersionId) {
    await addLock(session, key, found.VersionId, lock);
    found = await readHeaders();
  }
  if (hasLock(found, lock)) return undefined;
  const until = found.ObjectLockRetainUntilDate?.toISOString();
  if (until === undefined)
    return "shows no lock on it. Use a bucket with Object Lock and allow s3:PutObjectRetention, or remove the lock period";
  return (
    `locked it as ${found.ObjectLockMode} until ${until}, and not as ${modes[lock.mode]} until ${lock.until}. ` +
    "Remove the bucket's default retention, or give it the lock's mode and allow s3:PutObjectRetention"
  );
}

/** A stronger or longer lock serves too. A server may drop the fraction of a second. */
function hasLock(found: HeadObjectCommandOutput, lock: Lock): boolean {
  const isWeaker = lock.mode === "Compliance" && found.ObjectLockMode === modes.Governance;
  const untilMs = found.ObjectLockRetainUntilDate?.getTime() ?? 0;
  return !isWeaker && untilMs > Date.parse(lock.until) - 1000;
}

/**
 * Ceph drops the lock of a multipart upload, and applies the bucket's default retention if there is one.
 * A refusal is no error here, because the caller reads the lock back.
 */
async function addLock(
  session: S3Session,
  key: string,
  version: string,
  lock: Lock,
): Promise<void> {
  const input = {
    ...session.target(key),
    VersionId: version,
    Retention: { Mode: modes[lock.mode], RetainUntilDate: new Date(lock.until) },
  };
  await session.try(
    `lock ${key}`,
    (client, options) => client.send(new PutObjectRetentionCommand(input), options),
    { answer: (error) => (isRefusal(error) || isNotImplemented(error) ? "refused" : undefined) },
  );
}

/** Without s3:ListBucket, both requests are denied for any missing object. So this is no proof. */
export async function mayHideLock(session: S3Session, key: string): Promise<boolean> {
  const found = await session.head(`look for ${key}`, key, {
    answer: (error) => (statusOf(error) === 403 ? "denied" : "unknown"),
  });
  return found === "denied" || (await cannotSeeLocks(session, key));
}

/** Without the permission to read locks, HEAD leaves them out and gives no error. */
function cannotSeeLocks(session: S3Session, key: string): Promise<boolean> {
  const input = session.target(key);
  return session.try(
    `read the lock of ${key}`,
    (client, options) =>
      client.send(new GetObjectRetentionCommand(input), options).then(() => false),
    { answer: (error) => nameOf(error) === "AccessDenied" },
  );
}

/** Deletes a probe, or a new object that lacks its protection. Nothing relies on that, so a failure is ignored. */
async function discard(session: S3Session, key: string): Promise<void> {
  const input = session.target(key);
  await session
    .try(`delete ${key}`, (client, options) => client.send(new DeleteObjectCommand(input), options))
    .catch(() => {});
}

/** versitygw stores an object before it refuses its lock. `isStored` looks for that object. */
export const discardIfRefused =
  (session: S3Session, key: string, lock: Lock | undefined, isStored: () => Promise<boolean>) =>
  async (error: unknown): Promise<never> => {
    const isRefused = lock !== undefined && isOf(error, ["InvalidConfig"]);
    if (isRefused && (await isStored().catch(() => false))) await discard(session, key);
    throw error;
  };

/** A bucket would accept a delete marker over a locked object, and so hide it. */
export function assertUnlocked(key: string, found: HeadObjectCommandOutput): void {
  const until = found.ObjectLockRetainUntilDate;
  const isHeld = found.ObjectLockLegalHoldStatus === "ON";
  if (!isHeld && (until?.getTime() ?? 0) <= Date.now()) return;
  const why = isHeld ? "under a legal hold" : `locked until ${until?.toISOString()}`;
  throw new BackupError("ObjectLocked", `${key} is ${why}. It was left as it is.`);
}

/** Without the permission to read holds, HEAD leaves them out and gives no error. */
export function cannotSeeHolds(
  session: S3Session,
  key: string,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const input = session.target(key);
  return session.try(
    `read the hold of ${key}`,
    (client, options) =>
      client.send(new GetObjectLegalHoldCommand(input), options).then(() => false),
    { signal, answer: (error) => nameOf(error) === "AccessDenied" },
  );
}
