/** Quoin's own checks have found that the engine's files lost or changed data. */
export class EngineDamage extends Error {
  override readonly name = "EngineDamage";
}

/**
 * Recognizes the RocksDB errors that mean corrupted data. The binding uses EIO for corruption, disk
 * failures and a held lock alike, so the message decides. An unclear error does not count, because
 * a member with corrupted data may be replaced.
 */
const damage = [
  /checksum mismatch/i,
  /corrupt/i,
  /^CURRENT file/,
  /magic number/i,
  /truncated/i,
  /too short/i,
  /bad block/i,
];

/** Transient or fixable causes. They never count, even if RocksDB adds "may be corrupted". */
const passing =
  /input\/output error|too many open files|no space left|quota exceeded|permission denied|not permitted|no locks available|temporarily unavailable|cannot allocate|stale file handle|read-only file system|not connected/i;

/** Whether an error of the engine means that its files lost or changed data. */
export function isEngineDamage(error: unknown): boolean {
  if (error instanceof EngineDamage) return true;
  // Only Node's own file errors have `syscall`.
  if (!(error instanceof Error) || "syscall" in error) return false;
  const { code } = error as { code?: unknown };
  if (passing.test(error.message)) return false;
  // A file that the engine refers to is missing.
  if (code === "ENOENT") return true;
  return code === "EIO" && damage.some((pattern) => pattern.test(error.message));
}
