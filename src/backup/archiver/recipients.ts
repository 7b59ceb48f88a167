/**
 * Finds the bases of a history that the archiver's present keys can restore. Does no I/O.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { ArchiveBase, ArchivedHistory, SealedLog } from "../archive/index.ts";
import type { Keyring } from "../encryption/keyring.ts";
import type { Manifest } from "../types.ts";

/** Whether an object with this encryption is acceptable. */
type KeyTest = (encryption: Manifest["encryption"]) => boolean;

/** Every present recipient can open it. */
export const isForAll =
  ({ encryption: own }: Keyring): KeyTest =>
  (encryption) =>
    encryption === undefined ||
    (own?.recipients ?? []).every((name) => encryption.recipients.includes(name));

/** A present recipient or private key can open it. */
export const isForAny =
  (keys: Keyring): KeyTest =>
  (encryption) =>
    encryption === undefined ||
    keys.encryption === undefined ||
    keys.encryption.recipients.some((name) => encryption.recipients.includes(name)) ||
    keys.decryptionOf({ key: "", encryption }) === "PrivateKey";

/**
 * The bases that pass the test, and after which all log passes it too. `seen` is what is known
 * about the frames' encryption.
 * An archiver takes a base when the recipients change. So if the history's record or one of the
 * archiver's own bases fails the test, the log counts as failing until the next own base that
 * passes.
 */
export function basesFor(
  { bases, record, runs, schedule }: ArchivedHistory,
  passes: KeyTest,
  seen: readonly SealedLog[],
): ArchiveBase[] {
  const extras = bases.filter(
    ({ manifest }) => manifest.archive?.extra && manifest.schedule === schedule,
  );
  const hasStart = record !== undefined && (runs[0]?.after ?? 0) <= record.start.index;
  const others = [
    ...(hasStart ? [{ ...record, index: record.start.index }] : []),
    ...extras.map(({ manifest, index }) => ({ ...manifest, index })),
  ].filter(({ encryption }) => !passes(encryption));
  const from = Math.max(0, ...seen.filter((it) => !passes(it.encryption)).map((it) => it.index));
  const decryptable = bases.filter(({ manifest }) => passes(manifest.encryption));
  if (others.length === 0) return decryptable.filter(({ index }) => index >= from);
  const switched = Math.max(...others.map(({ index }) => index));
  const first = decryptable.find((it) => extras.includes(it) && it.index >= switched);
  return first === undefined
    ? []
    : decryptable.filter(({ index }) => index >= Math.max(from, first.index));
}
