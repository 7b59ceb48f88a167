/** Reads and checks the keys of age that the flags name. No message shows a private key. */

import { readFile } from "node:fs/promises";
import { Encrypter, identityToRecipient } from "age-encryption";
import { messageOf } from "../../lib/caught.ts";
import { readAnyText } from "../../lib/text.ts";
import { BackupError } from "../errors.ts";
import type { KeyOptions } from "../options.ts";

/** The report of a Job must have room for all of them. */
const recipientsMax = 16;

export interface AgeKeys {
  /** The public keys to encrypt to. */
  readonly recipients: readonly string[];
  /** The private keys, by their public keys. */
  readonly identities: ReadonlyMap<string, string>;
}

/** A key, and where it was found. */
type GivenKey = readonly [key: string, where: string];

const invalid = (what: string): BackupError =>
  new BackupError("InvalidConfig", `${what}. Nothing was read or written.`);

export async function readKeys(o: KeyOptions): Promise<AgeKeys> {
  const identities = new Map<string, string>();
  for (const given of await keysIn("identity-file", o.identityFiles)) {
    identities.set(await publicKeyOf(given), given[0]);
  }
  const inFlags = o.recipients.map((key): GivenKey => [key, `--encrypt-to=${key.slice(0, 80)}`]);
  const recipients = new Set<string>();
  for (const given of [...inFlags, ...(await keysIn("encrypt-to-file", o.recipientFiles))]) {
    recipients.add(
      given[0].startsWith("AGE-SECRET-KEY-") ? await publicKeyOf(given) : checked(given),
    );
  }
  if (recipients.size > recipientsMax) {
    throw invalid(`There are ${recipients.size} recipients; give at most ${recipientsMax}`);
  }
  return { recipients: [...recipients], identities };
}

async function keysIn(flag: string, files: readonly string[]): Promise<GivenKey[]> {
  const all: GivenKey[] = [];
  for (const file of files) {
    const bytes = await readFile(file).catch((error: unknown) => {
      throw invalid(`--${flag}=${file} cannot be read: ${messageOf(error)}`);
    });
    const keys = readAnyText(bytes)
      .split(/\r\n?|\n/)
      .map((line, i): GivenKey => [line.trim(), `Line ${i + 1} of ${file}`])
      .filter(([line]) => line !== "" && !line.startsWith("#"));
    if (keys.length === 0) throw invalid(`--${flag}=${file} has no key; make one with age-keygen`);
    all.push(...keys);
  }
  return all;
}

async function publicKeyOf([key, where]: GivenKey): Promise<string> {
  try {
    return await identityToRecipient(key);
  } catch {
    throw invalid(
      `${where} is not a private key of age; use the line AGE-SECRET-KEY-... that age-keygen writes`,
    );
  }
}

function checked([key, where]: GivenKey): string {
  try {
    new Encrypter().addRecipient(key);
    return key;
  } catch {
    throw invalid(
      `${where} is not a public key of age; use the text age1... that \`age-keygen -y\` prints, in a resource as one of encryption.recipients`,
    );
  }
}
