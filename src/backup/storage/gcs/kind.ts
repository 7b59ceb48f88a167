/** Storage in a bucket of Google Cloud Storage. */

import { option, say } from "../../wording.ts";
import { commonArgs, commonFields, commonOptions, isOn, sweepMs } from "../cloud/flags.ts";
import { below, type FlagValue, invalidFlags, type StorageKind } from "../kind.ts";
import type { GcsFields, GcsOptions } from "./options.ts";

const flags = {
  "gcs-bucket": ["BUCKET"],
  "gcs-prefix": ["FOLDER"],
  "gcs-endpoint": ["URL", "the server of the JSON API (default Google's)"],
  "gcs-gke-environment": [
    "true|false",
    "use the pod's identity, and not $GOOGLE_CREDENTIALS (a JSON key) or the file $GOOGLE_APPLICATION_CREDENTIALS",
  ],
  "gcs-ca-file": ["FILE", "the CAs to trust for the endpoint"],
} as const;
type Flag = keyof typeof flags;
type PluginFlag = `gcs-${"endpoint" | "gke-environment" | "credentials" | "ca"}`;

const credentials = ["GOOGLE_CREDENTIALS", "GOOGLE_APPLICATION_CREDENTIALS"];

export const gcs: StorageKind<"gcs", GcsFields, GcsOptions, Flag, PluginFlag> = {
  field: "gcs",
  scheme: "gs",
  uriForm: "gs://BUCKET/FOLDER",
  describe: (gcs, mounts) => ({
    uri: below(`gs://${gcs.bucket}`, gcs.prefix),
    args: [
      `--gcs-bucket=${gcs.bucket}`,
      ...commonArgs("gcs", gcs, mounts),
      ...(gcs.gkeEnvironment ? ["--gcs-gke-environment=true" as const] : []),
    ],
    credentialsSecret: gcs.credentialsSecretRef?.name,
    caSecret: gcs.caSecretRef?.name,
  }),
  fieldsAt: (bucket, prefix, flag) => ({
    bucket,
    ...commonFields("gcs", prefix, flag),
    ...(isOn(flag, "gcs-gke-environment") && { gkeEnvironment: true }),
  }),

  flags,
  parse,
  variables: {
    names: [...credentials, "GCE_METADATA_HOST"],
    replaced: (own) => (credentials.some((name) => own[name]) ? credentials : []),
  },
  sweepMs,
  open: async (options, signal, env) => (await import("./gcs.ts")).openGcs(options, signal, env),
};

function parse(flag: FlagValue<Flag>): GcsOptions | undefined {
  const bucket = flag("gcs-bucket");
  if (bucket === undefined) return undefined;
  if (!/^[a-z0-9][a-z0-9._-]+$/.test(bucket)) {
    throw invalidFlags(
      say`${option("gcs-bucket", bucket)} is no bucket's name; a folder goes into the prefix`,
    );
  }
  const common = commonOptions("gcs", flag);
  if (common.endpoint !== undefined && new URL(common.endpoint).pathname !== "/") {
    throw invalidFlags(
      say`${option("gcs-endpoint", common.endpoint)} has a path; give only the server`,
    );
  }
  if (common.endpoint?.endsWith(".storage.googleapis.com")) {
    throw invalidFlags(
      say`${option("gcs-endpoint", common.endpoint)} names a bucket; remove the endpoint`,
    );
  }
  const identity = isOn(flag, "gcs-gke-environment") && { gkeEnvironment: true };
  return { kind: "gcs", bucket, ...common, ...identity };
}
