// Replaces age with a cipher that hides nothing. It opens only for a recipient, and notices damage.

import { crc32 } from "node:zlib";

const magic = "age-encryption.org/v1\n";
const fileKeyOf = (plain: Uint8Array): Uint8Array => Buffer.from(String(crc32(plain)));

export const identityOf = (key: number): string => `AGE-SECRET-KEY-${key}`;
export const recipientOf = (key: number): string => `age1key${key}`;
const toRecipient = (identity: string): string => recipientOf(Number(identity.split("-").pop()));
export const identityToRecipient = async (identity: string) => toRecipient(identity);

type Chunks = AsyncIterable<Uint8Array>;
const whole = async (chunks: Chunks) => Buffer.concat(await Array.fromAsync(chunks));

/** A recipient's stanza is its name here. */
interface NamingRecipient {
  wrapFileKey(key: Uint8Array): string[] | Promise<string[]>;
}

export class Encrypter {
  /** The keyring reads this field of the library. */
  readonly recipients: NamingRecipient[] = [];

  addRecipient(recipient: string | NamingRecipient): void {
    const isName = typeof recipient === "string";
    this.recipients.push(isName ? { wrapFileKey: () => [recipient] } : recipient);
  }

  async encrypt(chunks: Chunks): Promise<Uint8Array[]> {
    const plain = await whole(chunks);
    const fileKey = fileKeyOf(plain);
    const names: string[] = [];
    for (const recipient of this.recipients) names.push(...(await recipient.wrapFileKey(fileKey)));
    return [Buffer.from(`${magic}${names.join()}\n${fileKey}\n`), plain];
  }
}

export class Decrypter {
  readonly #identities: (string | { unwrapFileKey(): Uint8Array | null })[] = [];

  addIdentity(identity: string | { unwrapFileKey(): Uint8Array | null }): void {
    this.#identities.push(identity);
  }

  async decrypt(chunks: Chunks): Promise<Uint8Array[]> {
    const stored = await whole(chunks);
    const [header = "", names = "", fileKey] =
      /^age-encryption.org\/v1\n(.*)\n(.*)\n/.exec(stored.toString("latin1")) ?? [];
    const opens = this.#identities.some((identity) =>
      typeof identity === "string"
        ? names.split(",").includes(toRecipient(identity))
        : String(identity.unwrapFileKey()) === fileKey,
    );
    if (header !== "" && !opens) throw new Error("no identity matched any of the recipients");
    const plain = stored.subarray(header.length);
    if (String(fileKeyOf(plain)) !== fileKey) throw new Error("invalid tag");
    return [plain];
  }
}
