/** Translates errors of the S3 SDK into BackupErrors with advice. */

import { BackupError } from "../../errors.ts";
import { byPlace } from "../place.ts";
import { networkVerdict, unreachable, type Verdict, verdict } from "../remote/verdict.ts";

/** The fields of the SDK's errors that this file uses. */
interface SdkError {
  readonly name: string;
  readonly message: string;
  readonly $metadata?: { readonly httpStatusCode?: number };
  readonly $response?: { readonly headers?: Readonly<Record<string, string>> };
  /** The region that the server expected. */
  readonly Region?: string;
}

/** The bucket and endpoint to name in error messages. */
export interface S3Place {
  readonly bucket: string;
  /** Undefined: AWS. */
  readonly endpoint: string | undefined;
  /** What requests are signed for; absent if no region was set. */
  readonly region?: string | undefined;
}

/** What servers without regions expect. */
export const defaultRegion = "us-east-1";

/** Error names of Google Storage and Cloudflare R2. */
const lockedNames = new Set([
  "ObjectLockedByBucketPolicy",
  "ObjectUnderActiveHold",
  "RetentionPolicyNotMet",
]);
/** MinIO and AWS use a general code, and name the lock only in the message. */
const lockedWords = /WORM protected|protected by object lock/i;

const deniedNames = new Set([
  "AccessDenied",
  "AccountProblem",
  "AllAccessDisabled",
  "ExpiredToken",
  "ExpiredTokenException",
  "Forbidden",
  "InvalidAccessKeyId",
  "InvalidClientTokenId",
  "InvalidIdentityToken",
  "InvalidSecurity",
  "InvalidToken",
  "NotSignedUp",
  "RequestTimeTooSkewed",
  "SignatureDoesNotMatch",
  "TokenRefreshRequired",
  "UnrecognizedClientException",
  "XAdminUserNotFound",
]);
/** Error names of AWS, MinIO, Ceph and versitygw. */
const fullNames = new Set([
  "InsufficientStorage",
  "NoSpaceLeftOnDevice",
  "QuotaExceeded",
  "StorageFull",
  "XMinioAdminBucketQuotaExceeded",
  "XMinioStorageFull",
]);
const wrongNames = new Set([
  "AuthorizationHeaderMalformed",
  "IllegalLocationConstraintException",
  "InvalidBucketName",
  "PermanentRedirect",
]);
const busyNames = new Set([
  "BadDigest",
  "ConditionalRequestConflict",
  "IncompleteBody",
  "InternalError",
  "OperationAborted",
  "RequestTimeout",
  "ServiceUnavailable",
  "SlowDown",
  "Throttling",
  "ThrottlingException",
  "TimeoutError",
  "TooManyRequests",
  "XAmzContentSHA256Mismatch",
]);
/** The HTTP status, or undefined if there was no response. */
export const statusOf = (error: unknown): number | undefined =>
  (error as Partial<SdkError> | null)?.$metadata?.httpStatusCode;

/** Error names for a missing object. HEAD gives "NotFound". Status 404 alone is ambiguous. */
const absentNames = new Set(["NoSuchKey", "NoSuchVersion", "NotFound"]);
export const isAbsent = (error: unknown): boolean => absentNames.has(nameOf(error));

/** Google Storage sends NotImplemented with status 400. */
export const isNotImplemented = (error: unknown): boolean =>
  statusOf(error) === 501 || nameOf(error) === "NotImplemented";

/** Whether the server refused the request itself, so that repeating it is useless. */
export function isRefusal(error: unknown): boolean {
  const status = statusOf(error) ?? 0;
  return status >= 400 && status < 500 && status !== 429;
}

export const nameOf = (error: unknown): string =>
  error instanceof Error ? error.name : String(error);

/**
 * `doing` completes the sentence "could not ...". A BackupError is returned unchanged. Only the
 * error's name, status and message are shown, because its other fields contain headers.
 */
export function s3Error(error: unknown, doing: string, place: S3Place): BackupError {
  if (error instanceof BackupError) return error;
  const where = `Bucket ${place.bucket} at ${place.endpoint ?? "AWS"}`;
  const what = `${where} could not ${doing}: ${described(error)}.`;
  const { code, transient, advice } =
    objectVerdict(error) ?? regionVerdict(error, place) ?? classify(error);
  return new BackupError(code, `${what} Earlier backups are untouched. ${advice}`, {
    transient,
    summary: what,
  });
}

/** Whether the same request may succeed a little later. */
export const mayPass = (error: unknown): boolean => classify(error).transient;

/** Whether a lock or a policy refused a request whose credentials are valid. */
export const isForbidden = (error: unknown): boolean =>
  isLocked(error) || nameOf(error) === "AccessDenied";

export const isLocked = (error: unknown): boolean =>
  lockedNames.has(nameOf(error)) || lockedWords.test(described(error));

/** These often come with status 403, although the credentials are right. */
function objectVerdict(error: unknown): Verdict | undefined {
  if (nameOf(error) === "InvalidObjectState") {
    return verdict(
      "ArtifactArchived",
      "The object is archived. Restore the backup and its manifest in the storage " +
        "(aws s3api restore-object), wait until both can be read, and try again.",
    );
  }
  if (nameOf(error) === "InvalidStorageClass") {
    return verdict(
      "InvalidConfig",
      "Set storageClass to a class that the server has, or remove it.",
    );
  }
  // Ceph gives no reason for these two.
  if (isUnexplained(error, "InvalidRequest")) {
    return verdict(
      "InvalidConfig",
      "If a lock period is set, use a bucket with Object Lock, or remove the lock period. If kmsKeyID is set, check that the server has SSE-KMS, and use https.",
    );
  }
  if (isUnexplained(error, "InvalidArgument")) {
    return verdict(
      "InvalidConfig",
      "If storageClass or kmsKeyID is set, check that the server has it.",
    );
  }
  // SeaweedFS gives no reason.
  if (/missing Object ?Lock ?Configuration|400\): Invalid Request$/i.test(described(error))) {
    return verdict(
      "InvalidConfig",
      "If a lock period is set, turn on Object Lock for the bucket, or remove the lock period.",
    );
  }
  if (
    statusOf(error) !== 503 &&
    /\bKMS\b|\bkms:[A-Z]/.test(described(error)) &&
    !/Throttl/.test(nameOf(error))
  ) {
    return verdict(
      statusOf(error) === 403 ? "AccessDenied" : "InvalidConfig",
      "Check that the KMS key is enabled, and allow kms:GenerateDataKey and kms:Decrypt on it.",
    );
  }
  if (!isLocked(error)) return undefined;
  return verdict(
    "ObjectLocked",
    "A retention period or a hold locks the object: it cannot be replaced or deleted until that ends.",
  );
}

function regionVerdict(error: unknown, { region }: S3Place): Verdict | undefined {
  const { Region, $response } = (error ?? {}) as Partial<SdkError>;
  const wanted = Region ?? $response?.headers?.["x-amz-bucket-region"];
  const isOther = wanted !== undefined && wanted !== (region ?? defaultRegion);
  const isMisdirected = wrongNames.has(nameOf(error)) || statusOf(error) === 301;
  const saysSo = /region.* is wrong/i.test(described(error));
  if (!saysSo && !(isMisdirected && isOther)) return undefined;
  const used = region ?? `${defaultRegion}, because no region is set`;
  return verdict(
    "InvalidConfig",
    `The request was signed for ${used}. Set ${byPlace({ pod: "s3.region", host: "--s3-region" })} to ${isOther ? wanted : "the bucket's region"}.`,
  );
}

function classify(error: unknown): Verdict {
  const name = nameOf(error);
  const status = statusOf(error);
  // Ceph and versitygw answer 403 when a quota is used up.
  if (fullNames.has(name) || status === 507) {
    return verdict(
      "DestinationFull",
      "Give the storage or its quota more space, or keep fewer backups by the schedule's retention.",
    );
  }
  if (name === "NoSuchBucket") {
    return verdict(
      "BucketMissing",
      "Check the bucket's name and the endpoint. Create the bucket only if you expect no backups in it.",
    );
  }
  if (wrongNames.has(name) || status === 301) {
    return verdict("InvalidConfig", "Correct the destination's region, bucket or endpoint.");
  }
  if (name === "RequestTimeTooSkewed") {
    return verdict("AccessDenied", "Correct the clock of the node or of the storage.");
  }
  if (deniedNames.has(name) || status === 401 || status === 403) {
    return verdict(
      "AccessDenied",
      byPlace({
        pod:
          "Check that the Secret of credentialsSecretRef holds a valid AWS_ACCESS_KEY_ID and " +
          "AWS_SECRET_ACCESS_KEY, or that the Job's ServiceAccount has a cloud identity, and that " +
          "it may list, get, put and delete below the prefix.",
        host:
          "Check that AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the profile in AWS's credentials " +
          "file, hold a valid key, and that it may list, get, put and delete below the prefix.",
      }),
    );
  }
  if (name === "NoSuchUpload") {
    return verdict(
      "DestinationFailed",
      "Another run or a lifecycle rule aborted the unfinished upload. Run the backup again.",
      true,
    );
  }
  // versitygw also says this if another request deletes the last object of the folder meanwhile.
  if (name === "ExistingObjectIsDirectory") {
    return verdict(
      "DestinationFailed",
      "Check that the server can create the key's folders, and that no folder has the key's name.",
      true,
    );
  }
  // The callers have looked for the object that should be in the way.
  if (name === "PreconditionFailed") {
    return verdict(
      "DestinationFailed",
      "The server refused If-None-Match, but shows no object with this key. Check the server, and any proxy in front of it.",
    );
  }
  if (absentNames.has(name)) {
    return verdict("ArtifactMissing", "Check that bucket, prefix and key are right.");
  }
  if (busyNames.has(name)) return unreachable;
  return (
    networkVerdict(error, status) ?? verdict("DestinationFailed", "Check the storage's own log.")
  );
}

/** Empty if the server gave none. The SDK then reports "UnknownError", as for every response to HEAD. */
function reasonOf(error: unknown): string {
  return error instanceof Error && error.message !== "UnknownError" ? error.message : "";
}

const isUnexplained = (error: unknown, name: string): boolean =>
  nameOf(error) === name && statusOf(error) === 400 && reasonOf(error) === "";

/** Name, status and message of an error, in one short line. */
export function described(error: unknown): string {
  const name = nameOf(error);
  const reason = reasonOf(error);
  const words = reason === "" ? "" : `: ${reason}`;
  const status = statusOf(error);
  return `${name}${status === undefined ? "" : ` (HTTP ${status})`}${words}`
    .replace(/\s+/g, " ")
    .replace(/\.$/, "")
    .slice(0, 300);
}
