// Recognises the files and the public keys of age.

import { readKeyText } from "../text/text.ts";

const magic = Buffer.from("age-encryption.org/v1\n");
/** age allows this much white space before the armor. */
const startBytes = 1024 + 64;

/** Whether these first bytes of a file are those that `age --armor` writes, in any encoding of text. */
export const isArmored = (start: Uint8Array): boolean =>
  readKeyText(start.subarray(0, startBytes)).trimStart().startsWith("-----BEGIN AGE ");

/** Whether these first bytes of a file are those of age's format, with or without armor. */
export const isAgeFile = (start: Uint8Array): boolean =>
  magic.equals(start.subarray(0, magic.length)) || isArmored(start);

/** Whether only some of these public keys are post-quantum. They may be abbreviated. */
export const isMixed = (recipients: readonly string[]): boolean =>
  new Set(recipients.map((key) => /^age1(tag)?pq1/.test(key))).size > 1;

export const mixedText =
  "post-quantum and classic recipients are mixed, so a quantum computer could open a backup by the classic key; use keys of one kind";
