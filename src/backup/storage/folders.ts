/** Gives the result of `Destination.folders` one form for all kinds of storage. */

/**
 * Sorts by bytes, like keys. A folder may come on two pages, and a server may name `prefix` itself
 * if an empty object marks it.
 */
export const sortedFolders = (prefix: string, found: readonly string[]): string[] =>
  [...new Set(found)]
    .filter((it) => it.length > prefix.length)
    .sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
