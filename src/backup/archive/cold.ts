/**
 * Records in a cold storage tier (DESIGN.md#cold-records). A record is written once, so a lifecycle
 * rule can move it while it still matters.
 */

import { BackupError, isOf } from "../errors.ts";

/** For a reader that can go on without the record. It must say so if that changes its result. */
export const unlessCold = <T>(reading: Promise<T>): Promise<T | "Cold"> =>
  reading.catch((error: unknown) => {
    if (!isOf(error, ["ArtifactArchived"])) throw error;
    return "Cold" as const;
  });

/** `result` completes "so ". `folders` have the objects that the reader needs. */
export const coldText = (key: string, result: string, folders: readonly string[]): string =>
  `${key} is in a cold storage tier, so ${result}. Move the objects below ${folders.join(", ")} ` +
  "to an online tier, and keep them out of lifecycle rules.";

export const coldError = (...facts: Parameters<typeof coldText>): BackupError =>
  new BackupError("ArtifactArchived", coldText(...facts));
