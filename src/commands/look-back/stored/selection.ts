// The range of stored keys that a selection stands for.

import { keyRange } from "../../../client/index.ts";
import { compareBytes } from "../../../lib/bytes/bytes.ts";
import { isV2Key, v2Prefix } from "../../../lib/keys/reserved-keys.ts";
import type { Selection } from "../past/types.ts";

export class StoredRange {
  readonly key: Uint8Array;
  /** Exclusive. It is never beyond the start of v2's keys, which a member hides too. */
  readonly rangeEnd: Uint8Array;
  readonly #selectedEnd: Uint8Array | undefined;

  constructor({ text, isPrefix }: Selection) {
    const { key, rangeEnd } = keyRange(text, { prefix: isPrefix });
    const end = isPrefix ? rangeEnd : Buffer.concat([key, Buffer.of(0)]);
    const isUnbounded = end.length === 1 && end[0] === 0;
    this.key = key;
    this.#selectedEnd = isUnbounded ? undefined : end;
    this.rangeEnd = isUnbounded || compareBytes(end, v2Prefix) > 0 ? v2Prefix : end;
  }

  /** Whether the key is selected, but reserved. */
  hides(key: Uint8Array): boolean {
    if (!isV2Key(key) || compareBytes(key, this.key) < 0) return false;
    return this.#selectedEnd === undefined || compareBytes(key, this.#selectedEnd) < 0;
  }

  has(key: Uint8Array): boolean {
    return compareBytes(key, this.key) >= 0 && compareBytes(key, this.rangeEnd) < 0;
  }
}
