/** Sets and respects S3 Object Lock. */

import { HeadObjectCommand, type HeadObjectCommandOutput } from "@aws-sdk/client-s3";
import { BackupError } from "../../errors.ts";
import type { Lock } from "../../types.ts";
import type { S3Session } from "./session.ts";

const modes = { Governance: "GOVERNANCE", Compliance: "COMPLIANCE" } as const;

export const lockFields = (lock: Lock | undefined) =>
  lock && { ObjectLockMode: modes[lock.mode], ObjectLockRetainUntilDate: new Date(lock.until) };

/** Some servers ignore the lock's headers. Throws BackupError InvalidConfig then. */
export async function confirmLock(session: S3Session, key: string): Promise<void> {
  const input = { Bucket: session.bucket, Key: session.objectKey(key) };
  const found = await session.try(`read the lock of ${key}`, (client, options) =>
    client.send(new HeadObjectCommand(input), options),
  );
  if (found.ObjectLockRetainUntilDate !== undefined) return;
  throw new BackupError(
    "InvalidConfig",
    `Bucket ${session.bucket} stored ${key}, but shows no lock on it. Use a bucket with Object Lock ` +
      "and allow s3:GetObjectRetention, or remove the lock period.",
  );
}

/** A bucket would accept a delete marker over a locked object, and so hide it. */
export function assertUnlocked(key: string, found: HeadObjectCommandOutput): void {
  const until = found.ObjectLockRetainUntilDate;
  const isHeld = found.ObjectLockLegalHoldStatus === "ON";
  if (!isHeld && (until?.getTime() ?? 0) <= Date.now()) return;
  const why = isHeld ? "under a legal hold" : `locked until ${until?.toISOString()}`;
  throw new BackupError("ObjectLocked", `${key} is ${why}. It was left as it is.`);
}
