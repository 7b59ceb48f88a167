// Reads snapshot files and backups. Neither is restored or changed.

import { createReadStream } from "node:fs";
import { open, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import {
  assertKey,
  assertMatches,
  assertSpace,
  decompressed,
  fetchSnapshot,
  findSource,
  type Job,
  type Keyring,
  uriOf,
} from "../../../backup/reading/index.ts";
import { CommandError, exitCode } from "../../../cli/index.ts";
import { HashedTail } from "../../../client/index.ts";
import { createDisk } from "../../../io/index.ts";
import { isAgeFile } from "../../../lib/secrets/age-file.ts";
import { packingOf, SnapshotRevisions } from "../../../storage/snapshot/index.ts";
import { reservedReason } from "../past/reserved.ts";
import type { AnswerPart, KeyVersion, Question, StateOrigin } from "../past/types.ts";
import type { Scratch } from "../scratch.ts";
import { StoredRange } from "./selection.ts";
import { KeySorter } from "./sorter.ts";

type Reading = Extract<Question, { kind: "read" }>;
type Parts = AsyncGenerator<AnswerPart>;
type Described = Omit<StateOrigin, "revision">;
/** Answers from a plain file whose sha256 was compared. */
export type SnapshotReader = (file: SnapshotRevisions, described: Described) => Parts;

/** bbolt's pages are small, and a part may cross a network. */
const pageBytes = 256 << 10;
const chunkBytes = 256 << 10;

/** A plain file is read where it is. A packed or encrypted one is copied first. */
export async function* readFile(
  path: string,
  read: SnapshotReader,
  { scratch, keys }: { readonly scratch: Scratch; readonly keys: Keyring },
): Parts {
  const found = await stat(path);
  if (!found.isFile()) throw new CommandError(exitCode.error, `${path} is not a regular file`);
  const start = Buffer.concat(await createReadStream(path, { end: 63 }).toArray());
  const isPlain = packingOf(start) === undefined && !isAgeFile(start);
  const stream = createReadStream(path, { highWaterMark: chunkBytes });
  const chunks = isPlain
    ? stream
    : decompressed(
        stream,
        () => undefined,
        (sealed) => keys.decrypt({ key: path }, sealed),
      );
  const copy = isPlain ? undefined : scratch.newPath();
  const hasHash = yield* checked(path, chunks, copy, () => [stream.bytesRead, found.size]);
  yield* opened(copy ?? path, { name: path, ...(!hasHash && { isUnchecked: true }) }, read);
  if (copy !== undefined) await rm(copy);
}

export async function* readBackup(
  source: Parameters<typeof findSource>[0]["source"],
  read: SnapshotReader,
  job: Job,
  scratch: Scratch,
): Parts {
  if (typeof source === "string") assertKey(source);
  const { object, manifest, snapshotBytes } = await findSource({ source }, job);
  const name = uriOf(job.destination, object.key);
  const copy = scratch.newPath();
  await assertSpace(dirname(copy), snapshotBytes, `Reading ${name}`);
  const chunks = fetchSnapshot(job, "download", object, (fetched) => {
    if (manifest !== undefined) assertMatches(fetched, manifest, name);
  });
  const hasHash = yield* checked(name, chunks, copy, (bytes) => [bytes, snapshotBytes]);
  const known = manifest && { clusterId: manifest.cluster.clusterID, time: manifest.startTime };
  const doubt = !hasHash && manifest === undefined && ({ isUnchecked: true } as const);
  yield* opened(copy, { name, backupKey: object.key, ...known, ...doubt }, read);
  await rm(copy);
}

/** Compares the sha256 at the snapshot's end, and returns whether there is one. */
async function* checked(
  name: string,
  chunks: AsyncIterable<Uint8Array>,
  copy: string | undefined,
  progress: (bytes: number) => [done: number, total: number],
): AsyncGenerator<AnswerPart, boolean> {
  await using file = copy === undefined ? undefined : await open(copy, "ax", 0o600);
  const tail = new HashedTail();
  let bytes = 0;
  for await (const chunk of chunks) {
    tail.update(chunk);
    bytes += chunk.length;
    await file?.appendFile(chunk);
    const [done, total] = progress(bytes);
    yield { kind: "progress", what: "Loading the snapshot", done, total };
  }
  if (bytes % 512 !== 32) return false;
  if (tail.matches()) return true;
  const text = `${name} is damaged: the sha256 at its end does not match its content`;
  throw new CommandError(exitCode.error, text);
}

async function* opened(path: string, described: Described, read: SnapshotReader): Parts {
  await using file = await SnapshotRevisions.open(createDisk(), path, described.name);
  // The data has its own ID, so this also works without a manifest, and for an older tool's backup.
  const { id, isLate } = (await file.identity()) ?? {};
  yield* read(file, { ...described, ...(id && !isLate && { dataId: id }) });
}

export async function* readSnapshot(
  file: SnapshotRevisions,
  described: Described,
  { selection, wantsVersions, wantsKeys }: Reading,
  scratch: Scratch,
): Parts {
  await using sorter = wantsKeys ? await KeySorter.open(scratch.newPath()) : undefined;
  const range = new StoredRange(selection);
  let revision = Math.max(1, await file.compactRevision());
  let page: KeyVersion[] = [];
  let reportedBytes = 0;
  let hasHidden = false;
  async function* pass(): Parts {
    await sorter?.add(page);
    if (wantsVersions && page.length > 0) yield { kind: "versions", page };
    [page, reportedBytes] = [[], file.bytesRead];
    const what = "Reading the snapshot";
    yield { kind: "progress", what, done: file.bytesRead, total: file.sizeBytes };
  }
  for await (const versions of file.versions()) {
    revision = Math.max(revision, versions.at(-1)?.modRevision ?? 0);
    for (const kv of versions) if (range.has(kv.key)) page.push(kv);
    hasHidden ||= versions.some(({ key }) => range.hides(key));
    if (file.bytesRead - reportedBytes >= pageBytes) yield* pass();
  }
  yield* pass();
  const { name, isUnchecked } = described;
  if (hasHidden) yield { kind: "warning", text: `Left out: keys of ${name}. ${reservedReason}` };
  if (isUnchecked) {
    const text = `${name} has no sha256 at its end, so damage would go unnoticed. It was cut off, or copied from etcd's data directory.`;
    yield { kind: "warning", text };
  }
  const members = described.clusterId === undefined && { memberIds: await file.memberIds() };
  yield { kind: "origin", origin: { ...described, revision, ...members } };
  for await (const keys of sorter?.keys(range) ?? []) yield { kind: "keys", page: keys };
}
