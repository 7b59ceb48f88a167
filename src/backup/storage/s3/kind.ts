/** Storage in a bucket of AWS S3 or of a compatible server. */

import { option, say } from "../../wording.ts";
import { below, type FlagValue, invalidFlags, prefixOf, type StorageKind } from "../kind.ts";
import { checkEndpoint } from "./endpoint.ts";
import type { S3Fields, S3Options } from "./options.ts";
import { variables } from "./variables.ts";

const flags = {
  "s3-bucket": ["BUCKET"],
  "s3-prefix": ["FOLDER"],
  "s3-endpoint": [
    "URL",
    "an S3-compatible server (default $AWS_ENDPOINT_URL, else the profile's, else AWS)",
  ],
  "s3-region": ["REGION", "(default $AWS_REGION, else the profile's, else us-east-1)"],
  "s3-force-path-style": [
    "true|false",
    "put the bucket into the path, and not into the host's name (default true with an endpoint)",
  ],
  "s3-ca-file": [
    "FILE",
    "the CAs to trust for the endpoint (default $AWS_CA_BUNDLE, else the profile's, else the system's)",
  ],
  "s3-kms-key-id": ["KEY", "let the server encrypt every object with this KMS key"],
  "s3-storage-class": ["CLASS", "the storage class of snapshots, such as STANDARD_IA"],
} as const;
type Flag = keyof typeof flags;
type PluginFlag = `s3-${"endpoint" | "region" | "force-path-style" | "credentials" | "ca"}`;

const archiveClasses = ["GLACIER", "DEEP_ARCHIVE"];

export const s3: StorageKind<"s3", S3Fields, S3Options, Flag, PluginFlag> = {
  field: "s3",
  scheme: "s3",
  uriForm: "s3://BUCKET/FOLDER",
  describe: (s3, mounts) => ({
    uri: below(`s3://${s3.bucket}`, s3.prefix),
    args: [
      `--s3-bucket=${s3.bucket}`,
      ...(s3.prefix ? [`--s3-prefix=${s3.prefix}` as const] : []),
      ...(s3.endpoint ? [`--s3-endpoint=${s3.endpoint}` as const] : []),
      ...(s3.region ? [`--s3-region=${s3.region}` as const] : []),
      ...(s3.forcePathStyle === undefined
        ? []
        : [`--s3-force-path-style=${s3.forcePathStyle}` as const]),
      ...(s3.caSecretRef ? [`--s3-ca-file=${mounts.ca}/ca.crt` as const] : []),
      ...(s3.kmsKeyID ? [`--s3-kms-key-id=${s3.kmsKeyID}` as const] : []),
      ...(s3.storageClass ? [`--s3-storage-class=${s3.storageClass}` as const] : []),
    ],
    credentialsSecret: s3.credentialsSecretRef?.name,
    caSecret: s3.caSecretRef?.name,
  }),
  fieldsAt,

  flags,
  parse,
  variables,
  // A bucket only shows when an upload began. An old one may belong to a Job with a longer deadline.
  sweepMs: 24 * 3_600_000,
  async open(options, signal, env, logger) {
    const settings = await (await import("./settings.ts")).settingsOf(options, env);
    return new (await import("./s3.ts")).S3Destination(settings, signal, env, undefined, logger);
  },
};

function fieldsAt(bucket: string, prefix: string, flag: FlagValue<PluginFlag>): S3Fields {
  const endpoint = flag("s3-endpoint");
  const region = flag("s3-region");
  const credentials = flag("s3-credentials");
  const ca = flag("s3-ca");
  return {
    bucket,
    ...(prefix && { prefix }),
    ...(endpoint === undefined ? {} : { endpoint }),
    ...(region === undefined ? {} : { region }),
    ...(flag("s3-force-path-style") === "true" && { forcePathStyle: true }),
    ...(credentials === undefined ? {} : { credentialsSecretRef: { name: credentials } }),
    ...(ca === undefined ? {} : { caSecretRef: { name: ca } }),
  };
}

function parse(flag: FlagValue<Flag>): S3Options | undefined {
  const bucket = flag("s3-bucket");
  if (bucket === undefined) return undefined;
  if (/--xa?-s3$/.test(bucket)) {
    throw invalidFlags(
      say`${option("s3-bucket", bucket)} names a directory bucket (S3 Express One Zone), which lacks the checksums and the ordered listings that backups need; use a general purpose bucket`,
    );
  }
  const prefix = prefixOf("s3", flag("s3-prefix"));
  const endpoint = flag("s3-endpoint");
  if (endpoint !== undefined) checkEndpoint(endpoint, option("s3-endpoint"));
  const region = flag("s3-region");
  const pathStyle = flag("s3-force-path-style");
  if (pathStyle !== undefined && pathStyle !== "true" && pathStyle !== "false") {
    throw invalidFlags(say`${option("s3-force-path-style", pathStyle)} is neither true nor false`);
  }
  const caFile = flag("s3-ca-file");
  const kmsKeyID = flag("s3-kms-key-id");
  const storageClass = flag("s3-storage-class");
  if (archiveClasses.includes(storageClass?.toUpperCase() ?? "")) {
    throw invalidFlags(
      say`${option("s3-storage-class", storageClass)} cannot be read back at once, so no backup could be verified; use a class such as STANDARD_IA or GLACIER_IR`,
    );
  }
  return {
    kind: "s3",
    bucket,
    ...(prefix && { prefix }),
    ...(endpoint && { endpoint }),
    ...(region && { region }),
    ...(pathStyle && { forcePathStyle: pathStyle === "true" }),
    ...(caFile && { caFile }),
    ...(kmsKeyID && { kmsKeyID }),
    ...(storageClass && { storageClass }),
  };
}
