/**
 * Completes a storage's flags from AWS's variables and from ~/.aws, in the order of the AWS CLI: the
 * flag, the variable, the profile. The SDK would read only the process's variables, which in a copy
 * may be those of the other storage. It also skips `ca_bundle` and `addressing_style`.
 */

import { homedir } from "node:os";
import { loadSharedConfigFiles } from "@smithy/core/config";
import { quoted } from "../../../lib/text/quoted.ts";
import { invalidFlags, type Variables } from "../kind.ts";
import { staticCredentials } from "./credentials.ts";
import { checkEndpoint } from "./endpoint.ts";
import type { S3Options, S3Settings } from "./options.ts";

/** A section of AWS's files. A nested setting has a dotted name, such as `s3.addressing_style`. */
type Section = Readonly<Record<string, string | undefined>>;

interface AwsProfile {
  readonly name: string;
  /** Undefined if neither file has the profile. */
  readonly values: Section | undefined;
  /** The section that `services` names, if it exists. */
  readonly services: Section | undefined;
}

/** A value, and its name for messages. */
interface NamedSetting {
  readonly value: string;
  readonly origin: string;
}

/** Throws BackupError InvalidConfig. */
export async function settingsOf(options: S3Options, env: Variables): Promise<S3Settings> {
  const profile = await readProfile(env);
  if (profile.values === undefined && profile.name !== "default") {
    const { configFilepath, filepath } = filesOf(env);
    throw invalidFlags(
      `AWS's profile ${quoted(profile.name)} has no settings in ${configFilepath} or ${filepath}; correct the variable that names it, such as AWS_PROFILE or TO_AWS_PROFILE, or unset that`,
    );
  }
  const { values = {} } = profile;
  const keys = staticCredentials(env) ?? keysOf(values);
  if (keys === undefined) await checkTokenService(env, profile);
  const configured = options.endpoint === undefined ? endpointOf("s3", env, profile) : undefined;
  if (configured !== undefined) checkEndpoint(configured.value, configured.origin);
  const endpoint = options.endpoint ?? configured?.value;
  const region = first(
    options.region,
    env["AWS_REGION"],
    env["AWS_DEFAULT_REGION"],
    values["region"],
  );
  const bundle = first(env["AWS_CA_BUNDLE"], values["ca_bundle"]);
  const caFile = options.caFile ?? bundle?.replace(/^~(?=\/)/, () => homedir());
  const forcePathStyle = options.forcePathStyle ?? isPathStyle(profile);
  return {
    ...options,
    profile: profile.name,
    ...(keys && { keys }),
    ...(endpoint && { endpoint }),
    ...(region && { region }),
    ...(caFile && { caFile }),
    ...(forcePathStyle !== undefined && { forcePathStyle }),
  };
}

/** An empty value counts as not set. */
const first = (...values: (string | undefined)[]): string | undefined =>
  values.map((it) => it?.trim()).find(Boolean);

/** The paths of AWS's two files, under the SDK's names for them. */
export const filesOf = (env: Variables): { configFilepath: string; filepath: string } => ({
  configFilepath: env["AWS_CONFIG_FILE"] || "~/.aws/config",
  filepath: env["AWS_SHARED_CREDENTIALS_FILE"] || "~/.aws/credentials",
});

async function readProfile(env: Variables): Promise<AwsProfile> {
  const name = first(env["AWS_PROFILE"], env["AWS_DEFAULT_PROFILE"]) ?? "default";
  const { configFile, credentialsFile } = await loadSharedConfigFiles(filesOf(env));
  const values = merged(configFile[name], credentialsFile[name]);
  return { name, values, services: merged(configFile[`services.${values?.["services"]}`]) };
}

/** Later sections win. The AWS CLI ignores the case of a setting's name. */
function merged(...sections: (Section | undefined)[]): Section | undefined {
  const entries = sections.flatMap((it) => Object.entries(it ?? {}));
  if (entries.length === 0) return undefined;
  return Object.fromEntries(entries.map(([name, value]) => [name.toLowerCase(), value]));
}

/** The keys in a profile with a role serve only to assume that role, which the SDK does. */
function keysOf(values: Section): S3Settings["keys"] {
  const { aws_access_key_id: accessKeyId, aws_secret_access_key: secretAccessKey } = values;
  const { aws_session_token: sessionToken, role_arn: role } = values;
  if (!accessKeyId || !secretAccessKey || role) return undefined;
  return { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) };
}

function endpointOf(
  service: string,
  env: Variables,
  profile: AwsProfile,
): NamedSetting | undefined {
  const { name, values = {}, services } = profile;
  const ignores = first(
    env["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"],
    values["ignore_configured_endpoint_urls"],
  );
  if (ignores?.toLowerCase() === "true") return undefined;
  for (const origin of [`AWS_ENDPOINT_URL_${service.toUpperCase()}`, "AWS_ENDPOINT_URL"]) {
    const value = first(env[origin]);
    if (value !== undefined) return { value, origin };
  }
  if (values["services"] !== undefined && services === undefined) {
    throw invalidFlags(
      `AWS's profile ${quoted(name)} names the section [services ${values["services"]}], which ${filesOf(env).configFilepath} lacks; add it, or remove that line`,
    );
  }
  const value = services?.[`${service}.endpoint_url`] ?? values["endpoint_url"];
  return value ? { value, origin: `endpoint_url of AWS's profile ${quoted(name)}` } : undefined;
}

function isPathStyle({ name, values }: AwsProfile): boolean | undefined {
  const style = values?.["s3.addressing_style"] ?? "auto";
  if (style === "auto") return undefined;
  if (style === "path" || style === "virtual") return style === "path";
  throw invalidFlags(
    `addressing_style of AWS's profile ${quoted(name)} is ${quoted(style)}; set it to path, virtual or auto`,
  );
}

/** The service from which the SDK would get a token, by its name in AWS_ENDPOINT_URL_*. */
function tokenServiceOf(env: Variables, { values = {} }: AwsProfile): string | undefined {
  if (values["role_arn"]) return "sts";
  if (values["credential_process"]) return undefined;
  if (values["sso_session"] || values["sso_start_url"]) return "sso";
  if (values["login_session"]) return "signin";
  return env["AWS_WEB_IDENTITY_TOKEN_FILE"] ? "sts" : undefined;
}

/**
 * The SDK finds a token service by the process's AWS_PROFILE and endpoints, whatever its client is
 * told. If those are another storage's, this storage's identity would be sent to that server.
 */
async function checkTokenService(env: Variables, profile: AwsProfile): Promise<void> {
  const service = tokenServiceOf(env, profile);
  if (service === undefined) return;
  const ofSdk = { ...process.env, AWS_DEFAULT_PROFILE: undefined };
  const wanted = endpointOf(service, env, profile);
  const used = endpointOf(service, ofSdk, await readProfile(ofSdk));
  if (wanted?.value === used?.value) return;
  throw invalidFlags(
    `A storage gets its credentials from a token service, and ${(used ?? wanted)?.origin} cannot name that service for one storage alone. ` +
      "Nothing was sent; remove that setting, and name the S3 server by --s3-endpoint or --to-s3-endpoint",
  );
}
