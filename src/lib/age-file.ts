// Recognises a file that age has encrypted.

const magic = Buffer.from("age-encryption.org/v1\n");

/** Whether these first bytes of a file are those of age's format. */
export const isAgeFile = (start: Uint8Array): boolean =>
  magic.equals(start.subarray(0, magic.length));
