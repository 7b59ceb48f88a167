/** Sets and respects S3 Object Lock, and confirms that a server has locked and encrypted an object. */

import {
  DeleteObjectCommand,
  GetObjectLegalHoldCommand,
  GetObjectRetentionCommand,
  HeadObjectCommand,
  type HeadObjectCommandOutput,
} from "@aws-sdk/client-s3";
import { BackupError, isOf } from "../../errors.ts";
import type { Lock } from "../../types.ts";
import { nameOf, statusOf } from "./errors.ts";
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
  const { kmsKeyID } = session.options;
  const input = { Bucket: session.bucket, Key: session.objectKey(key) };
  const found = await session.try(`look at the new object ${key}`, (client, options) =>
    client.send(new HeadObjectCommand(input), options),
  );
  const isPlain = kmsKeyID !== undefined && !found.ServerSideEncryption?.startsWith("aws:kms");
  if (!isPlain && (lock === undefined || found.ObjectLockRetainUntilDate !== undefined)) return;
  if (!isPlain && (await cannotSeeLocks(session, key))) {
    throw new BackupError(
      "AccessDenied",
      `Bucket ${session.bucket} accepted ${key}, but its lock may not be read. Allow s3:GetObjectRetention, or remove the lock period.`,
    );
  }
  await discard(session, key);
  const problem = isPlain
    ? `did not encrypt it with the KMS key ${kmsKeyID}. Use a server that has SSE-KMS, or remove kmsKeyID`
    : "shows no lock on it. Use a bucket with Object Lock, or remove the lock period";
  throw new BackupError(
    "InvalidConfig",
    `Bucket ${session.bucket} accepted ${key}, but ${problem}.`,
  );
}

/** Without s3:ListBucket, both requests are denied for any missing object. So this is no proof. */
export async function mayHideLock(session: S3Session, key: string): Promise<boolean> {
  const input = { Bucket: session.bucket, Key: session.objectKey(key) };
  const isUnreadable = await session.try(
    `look for ${key}`,
    (client, options) => client.send(new HeadObjectCommand(input), options).then(() => false),
    { answer: (error) => statusOf(error) === 403 },
  );
  return isUnreadable || (await cannotSeeLocks(session, key));
}

/** Without the permission to read locks, HEAD leaves them out and gives no error. */
function cannotSeeLocks(session: S3Session, key: string): Promise<boolean> {
  const input = { Bucket: session.bucket, Key: session.objectKey(key) };
  return session.try(
    `read the lock of ${key}`,
    (client, options) =>
      client.send(new GetObjectRetentionCommand(input), options).then(() => false),
    { answer: (error) => nameOf(error) === "AccessDenied" },
  );
}

/** Deletes a new object that lacks its protection. The caller reports that, so a failure here is ignored. */
async function discard(session: S3Session, key: string): Promise<void> {
  const input = { Bucket: session.bucket, Key: session.objectKey(key) };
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
  const input = { Bucket: session.bucket, Key: session.objectKey(key) };
  return session.try(
    `read the hold of ${key}`,
    (client, options) =>
      client.send(new GetObjectLegalHoldCommand(input), options).then(() => false),
    { signal, answer: (error) => nameOf(error) === "AccessDenied" },
  );
}
