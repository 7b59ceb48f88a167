/** Checks the pages of listings, and lists hidden versions. */

import { ListObjectVersionsCommand } from "@aws-sdk/client-s3";
import { BackupError } from "../../errors.ts";
import type { HiddenObject } from "../../types.ts";
import { nameOf, statusOf } from "./errors.ts";
import type { S3Session } from "./session.ts";

interface BucketPage {
  readonly Name?: string | undefined;
  readonly Prefix?: string | undefined;
  readonly IsTruncated?: boolean | undefined;
}

/** The SDK parses any page with status 200 as an empty listing, and a cluster may start empty on that. */
export function assertListing(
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
    throw new BackupError(
      "InvalidConfig",
      `The answer is no listing of ${prefix} in bucket ${bucket}. Check that the endpoint is the ` +
        "address of the S3 API, without the bucket's name, and that no proxy answers in its place.",
    );
  }
  if (page.IsTruncated === true && !next) {
    throw new BackupError(
      "DestinationFailed",
      `Bucket ${bucket} cut the listing of ${prefix} short, and did not say where it goes on. Check the storage's own log.`,
    );
  }
}

/** The versions of a key come newest first. If the first is not the latest, a delete marker is. */
export async function* hiddenObjects(
  session: S3Session,
  prefix: string,
): AsyncGenerator<HiddenObject> {
  let input = { Bucket: session.bucket, Prefix: session.objectKey(prefix) };
  let previous: string | undefined;
  for (;;) {
    const page = await session.try(
      `list the versions of ${prefix} (s3:ListBucketVersions)`,
      (client, options) => client.send(new ListObjectVersionsCommand(input), options),
      {
        answer: (error) =>
          statusOf(error) === 501 || nameOf(error) === "NotImplemented" ? "none" : undefined,
      },
    );
    if (page === "none") return;
    assertListing(session, prefix, page, page.Versions, page.NextKeyMarker);
    for (const { Key = "", IsLatest, VersionId, Size = 0, LastModified } of page.Versions ?? []) {
      const key = session.keyOf(Key);
      if (key && key !== previous && IsLatest === false && VersionId && !key.endsWith("/")) {
        yield {
          key,
          version: VersionId,
          sizeBytes: Size,
          modifiedMs: LastModified?.getTime() ?? 0,
        };
      }
      previous = key;
    }
    if (page.IsTruncated !== true) return;
    const after = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
    input = { ...input, ...after };
  }
}
