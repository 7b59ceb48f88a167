/** Keeps a command from creating a folder that nobody meant, such as `./~/backups`. */

import { existsSync } from "node:fs";
import { quoted } from "../lib/text/quoted.ts";
import { slipIn } from "../lib/text/typing-slips.ts";
import { BackupError } from "./errors.ts";

/**
 * Refuses a path whose missing part has a slip. The part that exists may have any name, since it
 * may hold backups. Throws BackupError InvalidConfig.
 */
export function checkPath(subject: string, path: string, slipOf = slipIn): void {
  if (slipOf(path) === undefined) return;
  let end = path.length;
  while (end > 0 && !existsSync(path.slice(0, end))) end = path.lastIndexOf("/", end - 1);
  const slip = slipOf(path.slice(Math.max(end, 0)));
  if (slip === undefined) return;
  throw new BackupError(
    "InvalidConfig",
    `${subject} ${quoted(path)} ${slip}. Correct the path. If the name is meant, create it first.`,
  );
}
