/** Translates file system errors into BackupErrors with advice. */

import { statfsSync, statSync } from "node:fs";
import { isDiskFull, messageOf } from "../../../lib/caught.ts";
import { BackupError, codeOf } from "../../errors.ts";
import { byPlace } from "../place.ts";

const deniedCodes = new Set(["EACCES", "EPERM", "EROFS"]);
/** Errors of network file systems and disks that may be temporary. */
const unreachableCodes = new Set([
  "EIO",
  "ESTALE",
  "ETIMEDOUT",
  "EHOSTDOWN",
  "ENOTCONN",
  "ENODEV",
  "ENXIO",
]);

/** `doing` completes the sentence "could not ...". A BackupError is returned unchanged. */
export function directoryError(
  error: unknown,
  doing: string,
  at: { readonly uri: string; readonly directory: string },
): BackupError {
  if (error instanceof BackupError) return error;
  const code = codeOf(error) ?? "";
  const what = `The backup volume ${at.uri} could not ${doing}: ${messageOf(error).slice(0, 300)}.`;
  if (isDiskFull(error) || code === "EFBIG") {
    return new BackupError(
      "DestinationFull",
      `${what} It has ${freeSpace(at.directory)} left. The unfinished file was removed and earlier ` +
        `backups are untouched. Make the volume larger, or keep fewer backups by the schedule's ` +
        `retention; the next run then succeeds.`,
    );
  }
  if (deniedCodes.has(code)) {
    const advice = byPlace({
      pod: `Let the Job's user read and write all of ${at.directory} (fsGroup of the pod, owner of the folder)`,
      host: `Let this user read and write all of ${at.directory}${chownAdvice(at.directory)}`,
    });
    return new BackupError(
      "AccessDenied",
      `${what} Earlier backups are untouched. ${advice}, and check that the volume is not mounted read-only.`,
    );
  }
  if (unreachableCodes.has(code)) {
    const advice =
      "Earlier backups are untouched. Check the volume's storage; a retry may succeed.";
    return new BackupError("DestinationUnreachable", `${what} ${advice}`, {
      transient: true,
      summary: what,
    });
  }
  return new BackupError("DestinationFailed", `${what} Earlier backups are untouched.`);
}

/** Only for the folder's owner. The command would otherwise take the backups away from that user. */
function chownAdvice(directory: string): string {
  try {
    const { uid, gid } = statSync(directory);
    const isOwner = uid !== 0 && uid === process.geteuid?.();
    return isOwner ? `, as by \`chown -R ${uid}:${gid}\` on it` : "";
  } catch {
    return "";
  }
}

function freeSpace(directory: string): string {
  try {
    const { bavail, frsize } = statfsSync(directory);
    return `${Math.floor((bavail * frsize) / 2 ** 20)} MiB`;
  } catch {
    return "an unknown number of bytes";
  }
}
