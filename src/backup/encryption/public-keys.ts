/** Lists the public keys of a key file of age. */

/** The public keys in a key file, and those of its private keys. It leaves out all other lines. */
export async function publicKeysIn(text: string): Promise<string[]> {
  const { identityToRecipient } = await import("age-encryption");
  const lines = text.split("\n").map((line) => line.trim());
  const keys = lines.map((line) =>
    line.startsWith("AGE-SECRET-KEY-") ? identityToRecipient(line).catch(() => "") : line,
  );
  return (await Promise.all(keys)).filter((key) => key.startsWith("age1"));
}

/** A post-quantum key has 2,000 characters. Its end is a checksum. */
export const abbreviatedKey = (key: string): string =>
  key.length <= 80 ? key : `${key.slice(0, 40)}...${key.slice(-16)}`;
