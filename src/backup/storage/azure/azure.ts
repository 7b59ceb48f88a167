/** Requests to Azure Blob Storage. */

import { createHash, getFips } from "node:crypto";
import type { Readable } from "node:stream";
import {
  type BlobPrefix,
  type BlockBlobClient,
  type RestError,
  StorageResponseFormat,
} from "@azure/storage-blob";
import type { BackupErrorCode } from "../../errors.ts";
import type { Destination, Lock } from "../../types.ts";
import { CloudDestination } from "../cloud/destination.ts";
import { connections } from "../cloud/network.ts";
import {
  type CloudService,
  noListing,
  type ServiceRefusal,
  type Upload,
} from "../cloud/service.ts";
import { below, type Variables } from "../kind.ts";
import { agentOptions, azureAccess } from "./credentials.ts";
import type { AzureOptions } from "./options.ts";
import { type BlobRow, RowsClient, type WithRows } from "./rows.ts";

export async function openAzure(
  options: AzureOptions,
  signal: AbortSignal | undefined,
  env: Variables,
): Promise<Destination> {
  const uri = below(`azure://${options.container}@${options.storageAccount}`, options.prefix);
  return new CloudDestination(await azureService(options, env), uri, options.prefix, signal);
}

async function azureService(options: AzureOptions, env: Variables): Promise<CloudService> {
  const { endpoint = `https://${options.storageAccount}.blob.core.windows.net` } = options;
  const { agentFor, close } = connections(options.caFile, env);
  const { key, query = "", tokens } = await azureAccess(options, env, agentFor);
  const pipeline = { ...agentOptions(agentFor(new URL(endpoint))), retryOptions: { maxTries: 1 } };
  const client = new RowsClient(
    `${endpoint}/${options.container}${query}`,
    key ?? tokens,
    pipeline,
  );
  return {
    authorize: async (abortSignal) =>
      void (await tokens?.getToken("https://storage.azure.com/.default", { abortSignal })),
    async stat(key, abortSignal) {
      const found = await client.getBlobClient(key).getProperties({ abortSignal });
      return {
        tag: found.etag ?? "",
        uploadId: found.metadata?.["quoinupload"],
        lockedUntilMs: found.immutabilityPolicyExpiresOn?.getTime() ?? 0,
        isUnderLegalHold: found.legalHold === true,
      };
    },
    async get({ key, version, tag }, offset, abortSignal) {
      const blob = client.getBlobClient(key);
      const answer = await (version ? blob.withVersion(version) : blob).download(
        offset,
        undefined,
        {
          abortSignal,
          conditions: tag === undefined ? {} : { ifMatch: tag },
          maxRetryRequests: 0,
        },
      );
      const body = answer.readableStreamBody as Readable;
      return { tag: answer.etag, length: answer.contentLength, range: answer.contentRange, body };
    },
    upload: (key, id, lock) => upload(client.getBlockBlobClient(key), id, lock),
    hiddenListings: ["versions"],
    async page(prefix, listing, token, abortSignal, { after: startFrom, isShallow }) {
      const all = listing === "versions";
      const wanted = {
        prefix,
        includeVersions: all,
        includeDeleted: all,
        // The library would ask for Apache Arrow, which RowsClient does not read.
        responseFormat: StorageResponseFormat.Xml,
        abortSignal,
        ...(startFrom && { startFrom }),
      };
      const blobs = isShallow
        ? client.listBlobsByHierarchy("/", wanted)
        : client.listBlobsFlat(wanted);
      const pages = blobs.byPage({ maxPageSize: 1000, ...(token && { continuationToken: token }) });
      const { value: page } = await pages.next().catch((error: unknown) => {
        // If the endpoint names a container, the listing is taken as a request about a blob in it.
        const { status, text = "" } = refusalOf(error) ?? {};
        const isMisread =
          (!all && status === 400 && /^(InvalidUri|InvalidQueryParameterValue|$)/.test(text)) ||
          text.startsWith("BlobNotFound");
        // The library fails with a TypeError on a page that is no listing.
        throw isMisread || error instanceof TypeError ? noListing(endpoint) : error;
      });
      const { rows }: WithRows = page?._response ?? {};
      if (!page?.containerName || !rows || page.segment.blobItems?.length)
        throw noListing(endpoint);
      const isHidden = (row: BlobRow): boolean =>
        row.isDeleted || (all && row.version !== undefined && !row.isCurrentVersion);
      return {
        live: rows.filter((it) => !isHidden(it)).map((it) => it.object),
        hidden: rows.filter(isHidden).map((row) => ({
          ...row.object,
          ...(!row.isDeleted && row.version && { version: row.version }),
        })),
        folders: page.segment.blobPrefixes?.map((it: BlobPrefix) => it.name),
        next: page.continuationToken || undefined,
      };
    },
    async remove(key, ifMatch, abortSignal) {
      await client.getBlobClient(key).delete({ conditions: { ifMatch }, abortSignal });
    },
    refusalOf,
    advice: {
      AccessDenied:
        "Check the credentials, the account's firewall, and the role Storage Blob Data Contributor. " +
        "A lock period needs Storage Blob Data Owner.",
      InvalidConfig: "Enable version-level immutability on the container, or remove the lock.",
    },
    close,
  };
}

function upload(blob: BlockBlobClient, id: string, lock: Lock | undefined): Upload {
  const blocks = new Set<string>();
  const policyMode = lock?.mode === "Compliance" ? "Locked" : "Unlocked";
  const policy = lock && ({ policyMode, expiriesOn: new Date(lock.until) } as const);
  return {
    async send(part, offset, isLast, abortSignal) {
      if (part.length > 0) {
        // A blob's block ids must have one length. With `id` in them, two uploads cannot mix.
        const block = btoa(`${id}${String(offset).padStart(16, "0")}`);
        const md5 = getFips() === 0 && {
          transactionalContentMD5: createHash("md5").update(part).digest(),
        };
        await blob.stageBlock(block, part, part.length, { abortSignal, ...md5 });
        blocks.add(block);
      }
      if (!isLast) return;
      await blob.commitBlockList([...blocks], {
        abortSignal,
        conditions: { ifNoneMatch: "*" },
        metadata: { quoinupload: id },
        ...(policy && { immutabilityPolicy: policy }),
      });
    },
    // Azure's manual says that a policy which comes with an upload stays unlocked.
    async finishLock(abortSignal) {
      if (policy?.policyMode !== "Locked") return;
      const found = await blob.getProperties({ abortSignal });
      if (found.immutabilityPolicyMode === "Locked") return;
      await blob.setImmutabilityPolicy(policy, { abortSignal });
    },
    // Only deleting the blob would discard its blocks, and that could hit another writer's blob.
    cancel: async () => {},
  };
}

const codes: readonly (readonly [RegExp, BackupErrorCode])[] = [
  [/^(BlobImmutableDueTo|LeaseIdMissing|SnapshotsPresent)/, "ObjectLocked"],
  [/^Blob(Archived|BeingRehydrated)/, "ArtifactArchived"],
  [/^ContainerNotFound/, "BucketMissing"],
  [/immutab|worm/i, "InvalidConfig"],
];

function refusalOf(error: unknown): ServiceRefusal | undefined {
  const { statusCode: status, response, details } = error as RestError;
  if (status === undefined) return undefined;
  const { message = "" }: { message?: string } = details ?? {};
  // The answer to a HEAD request has its code only in this header.
  const name = response?.headers.get("x-ms-error-code") ?? "";
  const text = `${name} ${message.split("\n")[0]}`.trim();
  return { status, text, code: codes.find(([pattern]) => pattern.test(text))?.[1] };
}
