/**
 * Encrypts and decrypts with a Job's keys (src/backup/DESIGN.md#encryption). age is loaded only
 * when used.
 */

import { isDeepStrictEqual } from "node:util";
import type { Recipient } from "age-encryption";
import { messageOf } from "../../lib/caught.ts";
import type { Logger } from "../../ports/index.ts";
import { BackupError, summaryOf } from "../errors.ts";
import type { KeyOptions } from "../options.ts";
import type { Manifest, PassedVerification } from "../types.ts";
import { identityFields, joined, say, variant } from "../wording.ts";
import type { AgeKeys } from "./key-files.ts";
import { abbreviatedKey } from "./public-keys.ts";

type Chunks = AsyncIterable<Uint8Array>;
type Described = Pick<Manifest, "key" | "encryption">;

const readKeys = async (options: KeyOptions): Promise<AgeKeys> =>
  (await import("./key-files.ts")).readKeys(options);

export class Keyring {
  #keys: AgeKeys;
  #options: KeyOptions | undefined;
  #logger: Logger | undefined;
  /** Why the last reload failed. Undefined if it did not. */
  #problem: string | undefined;
  /**
   * age's symmetric key of the file that was encrypted last. With it, a Job that has only public
   * keys can still decrypt and verify the backup that it has just stored. It never leaves the
   * process.
   */
  #fileKey: Uint8Array | undefined;

  constructor(keys: AgeKeys = { recipients: [], identities: new Map() }) {
    this.#keys = keys;
  }

  /** Rejects with InvalidConfig. `logger` gets each warning when it first applies. */
  static async load(options: KeyOptions | undefined, logger?: Logger): Promise<Keyring> {
    const keyring = new Keyring(options && (await readKeys(options)));
    keyring.#options = options;
    keyring.#logger = logger;
    keyring.#logWarnings([]);
    return keyring;
  }

  /**
   * Reads the files again, and resolves to whether they have other keys. Unreadable files leave the
   * keys as they are, and become a warning.
   */
  async reload(): Promise<boolean> {
    if (this.#options === undefined) return false;
    const before = this.#keys;
    const logged = this.warnings;
    try {
      this.#keys = await readKeys(this.#options);
      this.#problem = undefined;
    } catch (error) {
      const why = summaryOf(error);
      this.#problem = `${why} The earlier keys stay in use, but a restart would fail.`;
    }
    this.#logWarnings(logged);
    const { recipients, identities } = this.#keys;
    return !isDeepStrictEqual([recipients, identities], [before.recipients, before.identities]);
  }

  /** Sentences about keys that are left out or do not go together, and about unreadable files. */
  get warnings(): readonly string[] {
    return [...(this.#problem ? [this.#problem] : []), ...(this.#keys.warnings ?? [])];
  }

  /** For a report, whose size is limited. */
  get firstWarnings(): readonly string[] {
    const { warnings } = this;
    if (warnings.length <= 2) return warnings;
    return [...warnings.slice(0, 2), `The log has all ${warnings.length} warnings about keys.`];
  }

  #logWarnings(logged: readonly string[]): void {
    for (const sentence of this.warnings) {
      if (!logged.includes(sentence)) this.#logger?.warn("check the keys", { problem: sentence });
    }
  }

  /** For the manifest. Undefined if this Job does not encrypt. */
  get encryption(): Manifest["encryption"] {
    const { recipients } = this.#keys;
    return recipients.length === 0 ? undefined : { recipients: recipients.map(abbreviatedKey) };
  }

  get hasPrivateKeys(): boolean {
    return this.#keys.identities.size > 0;
  }

  /** How this Job can open the backup. Undefined if it is not encrypted. */
  decryptionOf({ encryption }: Described): PassedVerification["decryption"] {
    if (encryption === undefined) return undefined;
    if (this.#names.some((name) => encryption.recipients.includes(name))) return "PrivateKey";
    return this.#fileKey === undefined ? "None" : "FileKey";
  }

  /** Throws KeyMissing. */
  assertOpens(backup: Described): void {
    if (this.decryptionOf(backup) === "None") throw this.#missing(backup);
  }

  /** Throws KeyMissing. For a file that another run wrote, so that this run's file key is of no use. */
  assertPrivateKey(file: Described): void {
    if (this.decryptionOf(file) !== "PrivateKey") throw this.#missing(file);
  }

  /** Throws KeyMissing if there are private keys, and none would open a new backup. */
  assertMatching(): void {
    const { encryption } = this;
    if (encryption && this.#names.length > 0) this.assertOpens({ key: "A new backup", encryption });
  }

  async *encrypt(plain: Chunks): AsyncGenerator<Uint8Array> {
    const { Encrypter } = await import("age-encryption");
    const parser = new Encrypter();
    for (const recipient of this.#keys.recipients) parser.addRecipient(recipient);
    // The library exports no other way from a public key to its Recipient.
    const recipients: Recipient[] = parser["recipients"];
    const encrypter = new Encrypter();
    // One recipient stands for all, and captures the file key. The library would take a further
    // recipient for a post-quantum one, and refuse the mix. save/mixed-keys.ts decides on real mixes.
    encrypter.addRecipient({
      wrapFileKey: async (fileKey) => {
        this.#fileKey = fileKey;
        return (await Promise.all(recipients.map(async (it) => it.wrapFileKey(fileKey)))).flat();
      },
    });
    yield* await encrypter.encrypt(ReadableStream.from(plain));
  }

  /** Rejects with KeyMissing, with HashMismatch for a damaged file, or with the error of `stored`. */
  async *decrypt(backup: Described, stored: Chunks): AsyncGenerator<Uint8Array> {
    const decrypter = new (await import("age-encryption")).Decrypter();
    const how = this.decryptionOf(backup);
    if (how !== "PrivateKey") decrypter.addIdentity({ unwrapFileKey: () => this.#fileKey ?? null });
    for (const identity of this.#keys.identities.values()) decrypter.addIdentity(identity);
    try {
      yield* await decrypter.decrypt(ReadableStream.from(stored));
    } catch (error) {
      if (error instanceof BackupError) throw error;
      // If the manifest names one of the keys, a header without it is damaged.
      const isExpected = how === "PrivateKey" || how === "FileKey";
      if (!isExpected && /^no identity matched/.test(messageOf(error))) throw this.#missing(backup);
      throw new BackupError(
        "HashMismatch",
        `${backup.key} is damaged: it does not decrypt (${messageOf(error)}). Nothing was restored from ` +
          "it; use another backup, and look at the storage: it changed or lost data.",
      );
    }
  }

  get #names(): string[] {
    return [...this.#keys.identities.keys()].map(abbreviatedKey);
  }

  #missing({ key, encryption }: Described): BackupError {
    const whom = encryption?.recipients.join(", ") ?? "recipients that no manifest names";
    const given =
      this.#names.length === 0
        ? "no private key was given"
        : `the given private keys are those of ${this.#names.join(", ")}`;
    return new BackupError(
      "KeyMissing",
      joined([
        `${key} is encrypted for ${whom}, and ${given}. Nothing was changed.`,
        say`Add a recipient's private key to ${variant("--identity-file, or on Kubernetes to ")}the Secret in ${identityFields}.`,
        ...this.firstWarnings,
      ]),
    );
  }
}
