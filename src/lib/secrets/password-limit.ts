/** bcrypt ignores the bytes of a password beyond this length. */
export const passwordBytesMax = 72;
