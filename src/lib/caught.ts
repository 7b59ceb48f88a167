// Reads a caught value, which TypeScript types as unknown.

export const errorOf = (caught: unknown): Error =>
  caught instanceof Error ? caught : new Error(String(caught), { cause: caught });

export const messageOf = (caught: unknown): string =>
  caught instanceof Error ? caught.message : String(caught);

/** The stack, which begins with the message. A value without a stack gives its message. */
export const stackOf = (caught: unknown): string =>
  (caught instanceof Error ? caught.stack : undefined) ?? messageOf(caught);

/** Node's codes, and the C library's texts. Node reports EDQUOT only by its number. */
const fullDiskPattern = /\b(ENOSPC|EDQUOT|system error -122)\b|no space left|disk quota exceeded/i;

/**
 * Whether the disk is full, or the quota of its user. RocksDB's errors have one code for all errors of
 * the disk, so the message counts too. `caught` may be that message alone.
 */
export const isDiskFull = (caught: unknown): boolean =>
  fullDiskPattern.test(`${(caught as { code?: unknown } | undefined)?.code} ${messageOf(caught)}`);
