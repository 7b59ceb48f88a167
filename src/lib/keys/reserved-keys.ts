// The keys that hold Quoin's v2 tree and the caps of users. v3 clients cannot reach them, but etcd shows them as ordinary keys.

import { compareBytes, fromLatin1 } from "../bytes/bytes.ts";

export const v2Prefix: Uint8Array = fromLatin1("\xff".repeat(16));

/** As latin1. v2 writes nothing there. */
export const capsKey = `${"\xff".repeat(16)}caps`;

/** Every key that sorts at or after the prefix begins with it. Most keys differ in the first byte. */
export const isV2Key = (key: Uint8Array): boolean =>
  key[0] === 0xff && compareBytes(key, v2Prefix) >= 0;
