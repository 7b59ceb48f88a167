/**
 * Reads and checks the keys of age that the flags name. No message shows a private key.
 * Terms: src/backup/DESIGN.md#terms
 */

import { readFile } from "node:fs/promises";
import { Encrypter, identityToRecipient } from "age-encryption";
import { messageOf } from "../../lib/caught.ts";
import { isAgeFile, isArmored, isMixed, mixedText } from "../../lib/secrets/age-file.ts";
import { readKeyText } from "../../lib/text/text.ts";
import { BackupError } from "../errors.ts";
import type { KeyOptions } from "../options.ts";

/** A Job's report lists all recipients, and its size is limited. */
const recipientsMax = 16;

export interface AgeKeys {
  /** The public keys to encrypt to. */
  readonly recipients: readonly string[];
  /** The private keys, by their public keys. */
  readonly identities: ReadonlyMap<string, string>;
  /** Sentences about keys that are left out, or that do not go together. */
  readonly warnings?: readonly string[];
}

/** A key, and where it was found. */
type GivenKey = readonly [key: string, where: string];

const invalid = (what: string): BackupError =>
  new BackupError("InvalidConfig", `${what}. Nothing was read or written.`, {
    summary: `${what}.`,
  });

/** Kinds of keys that age takes, and Quoin does not. A mistyped classic public key has 62 characters. */
const otherKinds: readonly (readonly [RegExp, string])[] = [
  [/^AGE-PLUGIN-/, "the key of a plugin of age"],
  [
    /^(?!.{62}$)age1(?!pq1|tag1|tagpq1)[a-z][a-z\d-]{0,30}1[a-z\d]{6,}$/,
    "the key of a plugin of age",
  ],
  [/^(ssh-|sk-|ecdsa-)\S+ |^-----BEGIN (OPENSSH|RSA) PRIVATE KEY/, "an SSH key"],
  [/^-----BEGIN AGE /, "an encrypted key file (open it with age -d first)"],
  [/^-----BEGIN /, "a key of another program"],
];

function unsupported([key, where]: GivenKey): string | undefined {
  const kind = otherKinds.find(([pattern]) => pattern.test(key))?.[1];
  return kind && `${where} is ${kind}, which Quoin does not support`;
}

export async function readKeys(options: KeyOptions): Promise<AgeKeys> {
  const warnings: string[] = [];
  /** Leaves out the keys of other kinds, unless no key would remain. */
  const usable = (keys: GivenKey[], others = 0): GivenKey[] => {
    const faults = keys.flatMap((key) => unsupported(key) ?? []);
    if (faults.length > 0 && faults.length === keys.length + others) {
      throw invalid(`${faults[0]}; use a key that age-keygen makes`);
    }
    warnings.push(...faults.map((fault) => `${fault}. It is left out.`));
    return keys.filter((key) => unsupported(key) === undefined);
  };
  const identities = new Map<string, string>();
  for (const given of usable(await keysIn("identity-file", options.identityFiles))) {
    identities.set(await publicKeyOf(given), given[0]);
  }
  const inFlags = options.recipients.map(
    (key): GivenKey => [key, `--encrypt-to=${key.slice(0, 80)}`],
  );
  const inFiles = usable(await keysIn("encrypt-to-file", options.recipientFiles), inFlags.length);
  const unique = new Set<string>();
  for (const given of [...inFlags, ...inFiles]) {
    unique.add(given[0].startsWith("AGE-SECRET-KEY-") ? await publicKeyOf(given) : checked(given));
  }
  const recipients = [...unique];
  if (recipients.length > recipientsMax) {
    throw invalid(`There are ${recipients.length} recipients; give at most ${recipientsMax}`);
  }
  // This warning comes first, because a report shows only two.
  if (isMixed(recipients)) warnings.unshift(`The keys do not go together: ${mixedText}.`);
  return { recipients, identities, warnings };
}

/**
 * Names a key file for a message. In a Job's pod, the path shows which field of the resource has
 * named the Secret.
 */
function describeFile(flag: string, file: string): string {
  const field = /^\/etc\/quoin\/backup-(identity|recipients)\//.exec(file)?.[1];
  return field ? `the Secret of encryption.${field}SecretRef` : `--${flag}=${file}`;
}

async function keysIn(flag: string, files: readonly string[]): Promise<GivenKey[]> {
  const all: GivenKey[] = [];
  for (const file of files) {
    const place = describeFile(flag, file);
    const bytes = await readFile(file).catch((error: unknown) => {
      throw invalid(`${place} cannot be read: ${messageOf(error)}`);
    });
    // An encrypted file counts as one key, with or without armor. So does a block of PEM.
    const text = isAgeFile(bytes) && !isArmored(bytes) ? "-----BEGIN AGE FILE" : readKeyText(bytes);
    const keys = text
      .replace(/(?<=^\s*-----BEGIN .*\n)[\s\S]*?-----END .*/gm, (rest) => rest.replace(/./g, ""))
      .split("\n")
      .map((line, i): GivenKey => [line.trim(), `Line ${i + 1} of ${place}`])
      .filter(([line]) => line !== "" && !line.startsWith("#"));
    if (keys.length === 0) {
      const advice = text.includes("AGE-SECRET-KEY-")
        ? " outside a comment; if its line breaks were lost, put the key on a line of its own"
        : "; make one with age-keygen";
      throw invalid(`${place} has no key${advice}`);
    }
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
    const fault = unsupported([key, where]) ?? `${where} is not a public key of age`;
    throw invalid(
      `${fault}; use the text age1... that \`age-keygen -y\` prints, in a resource as one of encryption.recipients`,
    );
  }
}
