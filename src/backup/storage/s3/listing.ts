/** Lists objects and hidden versions, and checks that each answer is a listing. */

import {
  type _Object,
  ListObjectsV2Command,
  type ListObjectsV2CommandOutput,
  ListObjectVersionsCommand,
  type ListObjectVersionsCommandInput,
} from "@aws-sdk/client-s3";
import { BackupError, isOf } from "../../errors.ts";
import { isBeforeEnd, isInRange } from "../../object-keys.ts";
import type { HiddenObject, ListingRange, StoredObject } from "../../types.ts";
import { sortedFolders } from "../folders.ts";
import { described, isAbsent, isNotImplemented } from "./errors.ts";
import type { Attempt, S3Session } from "./session.ts";

interface BucketPage {
  readonly Name?: string | undefined;
  readonly Prefix?: string | undefined;
  readonly IsTruncated?: boolean | undefined;
}

/**
 * If the endpoint names a bucket, the server takes the bucket's name as a folder. Objects can then be
 * stored and read, but a listing is taken as a request for an object.
 */
function noListing({ bucket, options }: S3Session, prefix: string): BackupError {
  const folder = [bucket, options.prefix].filter(Boolean).join("/");
  return new BackupError(
    "InvalidConfig",
    `The answer of ${options.endpoint ?? "AWS"} is no listing of ${prefix || "the objects"} in bucket ${bucket}. ` +
      "The endpoint must be the address of the S3 API, without a bucket's name in its host or path. " +
      `If it has one, remove it, and set the prefix to ${folder} to keep the backups stored so far. ` +
      "Otherwise check forcePathStyle, and that no proxy answers in the server's place.",
  );
}

/** AWS and versitygw refuse to list the versions or uploads of a key. */
const isAboutObject = (error: unknown): boolean =>
  isAbsent(error) || /\?(versions|uploads) sub-?resource/.test(described(error));

/** Requests one page. */
export async function requestPage<T>(
  session: S3Session,
  doing: string,
  prefix: string,
  attempt: Attempt<T>,
): Promise<T> {
  const answer = (error: unknown) => (isAboutObject(error) ? "object" : undefined);
  const page = await session.try(doing, attempt, { answer });
  if (page === "object") throw noListing(session, prefix);
  return page;
}

/** The SDK parses any page with status 200 as an empty listing, and a cluster may start empty on that. */
function assertListing(
  session: S3Session,
  prefix: string,
  page: BucketPage,
  rows: unknown[] | undefined,
  next: string | undefined,
): void {
  const { bucket } = session;
  // An access point may answer with the name of its bucket.
  const isBucket = /^arn:|-s3alias$/.test(bucket) ? page.Name !== undefined : page.Name === bucket;
  if (!rows?.length && !(isBucket && (page.Prefix ?? "") === session.objectKey(prefix))) {
    throw noListing(session, prefix);
  }
  if (page.IsTruncated === true && !next) {
    throw new BackupError(
      "DestinationFailed",
      `Bucket ${bucket} cut the listing of ${prefix} short, and did not say where it goes on. Check the storage's own log.`,
    );
  }
}

/**
 * Whether later pages lie beyond the range. False if this page is out of order, because later ones
 * may be too.
 */
function isPastEnd(
  session: S3Session,
  rows: readonly Pick<_Object, "Key">[],
  range: ListingRange,
): boolean {
  const keys = rows.map(({ Key = "" }) => session.keyOf(Key) ?? "");
  const beyond = keys.findIndex((key) => !isBeforeEnd(key, range));
  return beyond >= 0 && keys.slice(beyond).every((key) => !isBeforeEnd(key, range));
}

const delimiterOf = ({ isShallow }: ListingRange): "/" | undefined => (isShallow ? "/" : undefined);

async function* livePages(
  session: S3Session,
  prefix: string,
  range: ListingRange,
): AsyncGenerator<ListObjectsV2CommandOutput> {
  const Delimiter = delimiterOf(range);
  let from: { StartAfter: string | undefined } | { ContinuationToken: string | undefined } = {
    StartAfter: range.after && session.objectKey(range.after),
  };
  for (;;) {
    const input = { ...session.below(prefix), Delimiter, ...from };
    const page: ListObjectsV2CommandOutput = await requestPage(
      session,
      `list ${prefix}`,
      prefix,
      (client, options) => client.send(new ListObjectsV2Command(input), options),
    );
    const rows = page.Contents ?? (Delimiter && page.CommonPrefixes);
    assertListing(session, prefix, page, rows, page.NextContinuationToken);
    yield page;
    if (page.IsTruncated !== true) return;
    from = { ContinuationToken: page.NextContinuationToken };
  }
}

export async function foldersBelow(session: S3Session, prefix: string): Promise<string[]> {
  const found: string[] = [];
  for await (const { CommonPrefixes = [] } of livePages(session, prefix, { isShallow: true })) {
    for (const { Prefix = "" } of CommonPrefixes) found.push(session.keyOf(Prefix) ?? "");
  }
  return sortedFolders(prefix, found);
}

export async function* liveObjects(
  session: S3Session,
  prefix: string,
  range: ListingRange,
  warn: (problem: string) => void,
): AsyncGenerator<StoredObject> {
  const { enough = Number.POSITIVE_INFINITY } = range;
  const found = new Map<string, StoredObject>();
  for await (const { Contents = [] } of livePages(session, prefix, range)) {
    for (const row of Contents) {
      const object = storedObject(session, row);
      if (object && isInRange(object.key, prefix, range)) found.set(object.key, object);
    }
    if (found.size >= enough) return yield* inOrder(found, prefix, range);
    if (isPastEnd(session, Contents, range)) break;
  }
  if (session.isSeaweedFs) await addLatestVersions(versions(session, prefix, range), found, warn);
  yield* inOrder(found, prefix, range);
}

/**
 * SeaweedFS 4.18 counts deleted keys towards a page's size, and then calls the listing complete. So the
 * newest backups would be missing after 1,000 deletions in a bucket with versions.
 */
async function addLatestVersions(
  all: ReturnType<typeof versions>,
  found: Map<string, StoredObject>,
  warn: (problem: string) => void,
): Promise<void> {
  try {
    for await (const { object, oldVersion } of all) {
      if (oldVersion === undefined && !found.has(object.key)) found.set(object.key, object);
    }
  } catch (error) {
    if (!isOf(error, ["AccessDenied"])) throw error;
    warn(error.message);
  }
}

/** If no version of a key is the latest, a delete marker is. */
export async function* hiddenObjects(
  session: S3Session,
  prefix: string,
  range: ListingRange,
): AsyncGenerator<HiddenObject> {
  const newest = new Map<string, HiddenObject>();
  const alive = new Set<string>();
  for await (const { object, oldVersion: version } of versions(session, prefix, range)) {
    if (version === undefined) alive.add(object.key);
    else if (!newest.has(object.key)) newest.set(object.key, { ...object, version });
  }
  yield* inOrder(newest, prefix, range).filter(({ key }) => !alive.has(key));
}

/** The versions of a key come newest first. The latest has no `oldVersion`. */
async function* versions(
  session: S3Session,
  prefix: string,
  range: ListingRange,
): AsyncGenerator<{ readonly object: StoredObject; readonly oldVersion: string | undefined }> {
  const doing = `list the versions of ${prefix || "its objects"} (s3:ListBucketVersions)`;
  const start = range.after !== undefined && { KeyMarker: session.objectKey(range.after) };
  let input: ListObjectVersionsCommandInput = {
    ...session.below(prefix),
    Delimiter: delimiterOf(range),
    ...start,
  };
  for (;;) {
    const page = await requestPage(session, doing, prefix, (client, options) =>
      client
        .send(new ListObjectVersionsCommand(input), options)
        .catch((error: unknown) => (isNotImplemented(error) ? undefined : Promise.reject(error))),
    );
    if (page === undefined) return;
    assertListing(session, prefix, page, page.Versions, page.NextKeyMarker);
    for (const row of page.Versions ?? []) {
      const object = storedObject(session, row);
      const oldVersion = (row.IsLatest === false && row.VersionId) || undefined;
      if (object) yield { object, oldVersion };
    }
    // A page may hold only delete markers. The key of the next page then shows how far it has come.
    const next = [{ Key: page.NextKeyMarker }].filter(({ Key }) =>
      Key?.startsWith(session.objectKey(prefix)),
    );
    const rows = [...(page.Versions ?? []), ...next];
    if (page.IsTruncated !== true || isPastEnd(session, rows, range)) return;
    const after = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
    input = { ...input, ...after };
  }
}

function storedObject(
  session: S3Session,
  { Key = "", Size = 0, LastModified }: Pick<_Object, "Key" | "Size" | "LastModified">,
): StoredObject | undefined {
  const key = session.keyOf(Key);
  // Consoles mark folders by empty objects whose names end in a slash.
  if (!key || key.endsWith("/")) return undefined;
  return { key, sizeBytes: Size, modifiedMs: LastModified?.getTime() ?? 0 };
}

/** SeaweedFS lists in an order of its own. */
const inOrder = <T extends StoredObject>(
  objects: ReadonlyMap<string, T>,
  prefix: string,
  range: ListingRange,
): T[] =>
  [...objects.values()]
    .filter(({ key }) => isInRange(key, prefix, range))
    .sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)));
