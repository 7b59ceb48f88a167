/**
 * Chooses Google's credentials. The library's own search is not used, because it probes for a
 * metadata server.
 */

import { readFileSync } from "node:fs";
import { Agent } from "node:http";
import {
  type AuthClient,
  AwsClient,
  type AwsClientOptions,
  IdentityPoolClient,
  type IdentityPoolClientOptions,
  JWT,
  OAuth2Client,
} from "google-auth-library";
import { dialLookup } from "../../../dns/index.ts";
import { jsonFields } from "../../../lib/text/json-fields.ts";
import { readKeyText } from "../../../lib/text/text.ts";
import { codeOf } from "../../errors.ts";
import { invalidFlags, type Variables } from "../kind.ts";
import { byPlace } from "../place.ts";
import type { GcsOptions } from "./options.ts";

/** Setting an object's retention needs this scope. The account's roles still limit what it may do. */
const scopes = ["https://www.googleapis.com/auth/cloud-platform"];
const timeout = 30_000;

/** Throws BackupError InvalidConfig. No message quotes the credentials. */
export function googleClient(
  options: GcsOptions,
  env: Variables,
  agent: (url: URL) => Agent,
): AuthClient {
  if (options.gkeEnvironment) return podIdentity(env);
  const [text, place] = credentialsText(env);
  const json = jsonFields(text.trim());
  const common = { scopes, transporterOptions: { agent, timeout } };
  const { type, client_email: email, private_key: key, token_uri: tokenUri } = json;
  if (type === "service_account" && typeof email === "string" && typeof key === "string") {
    // An env file of systemd drops the backslash of \n, and a second escaping doubles it.
    if (/^-----BEGIN [A-Z ]+-----[^\n]+$/.test(key)) {
      throw invalidFlags(
        `The private_key in ${place} has lost its line breaks by escaping; name Google's own file in GOOGLE_APPLICATION_CREDENTIALS`,
      );
    }
    const client = new JWT({ ...common, email, key });
    // Google's libraries for other languages obey token_uri, which private endpoints need.
    client.transporter.interceptors.request.add({
      resolved: async (request) =>
        typeof tokenUri === "string" && request.url.hostname === "oauth2.googleapis.com"
          ? { ...request, url: new URL(tokenUri) }
          : request,
    });
    return client;
  }
  if (type === "external_account") return federated({ ...json, ...common });
  throw invalidFlags(
    `Google's credentials in ${place} must be the JSON of a "service_account" key or of an "external_account"`,
  );
}

/** The library's own choice of a client prints a warning, and may run a program that the JSON names. */
function federated(json: object): AuthClient {
  // The constructors check the options, and throw if one is missing.
  const options = json as AwsClientOptions & IdentityPoolClientOptions;
  try {
    const Client = options.credential_source?.environment_id ? AwsClient : IdentityPoolClient;
    const client = new Client(options);
    // The library exchanges the token through a second transport, which lacks our proxy, CA and time limit.
    // No option sets that transport, so this replaces it in a field that is not public.
    Object.assign(client["stsCredential"], { transporter: client.transporter });
    return client;
  } catch {
    throw invalidFlags(
      'Google\'s "external_account" needs an audience, and a credential_source with a file, a URL or AWS; ' +
        "make it with gcloud iam workload-identity-pools create-cred-config",
    );
  }
}

function credentialsText(env: Variables): [text: string, place: string] {
  const { GOOGLE_CREDENTIALS: text, GOOGLE_APPLICATION_CREDENTIALS: file } = env;
  if (text) return [text, "GOOGLE_CREDENTIALS"];
  if (!file) {
    const pod =
      "set gcs.gkeEnvironment, or put a key under GOOGLE_CREDENTIALS into the Secret that credentialsSecretRef names";
    const host =
      "name a key's JSON file in GOOGLE_APPLICATION_CREDENTIALS, or put its text into GOOGLE_CREDENTIALS. " +
      "On Compute Engine, --gcs-gke-environment uses the machine's identity";
    throw invalidFlags(
      `There are no credentials for Google Cloud Storage; ${byPlace({ pod, host }, env)}`,
    );
  }
  try {
    return [readKeyText(readFileSync(file)), "the file of GOOGLE_APPLICATION_CREDENTIALS"];
  } catch (error) {
    throw invalidFlags(
      `GOOGLE_APPLICATION_CREDENTIALS names no readable file (${codeOf(error)}); a key's text goes into GOOGLE_CREDENTIALS`,
    );
  }
}

/** The library's Compute client would send this request through the proxy. */
function podIdentity(env: Variables): AuthClient {
  const host = env["GCE_METADATA_HOST"] || "metadata.google.internal";
  const client = new OAuth2Client();
  client.refreshHandler = async () => {
    const { data } = await client.transporter.request<{ access_token: string; expires_in: number }>(
      {
        url: `http://${host}/computeMetadata/v1/instance/service-accounts/default/token`,
        headers: { "metadata-flavor": "Google" },
        responseType: "json",
        agent: new Agent({ lookup: dialLookup }),
        timeout,
      },
    );
    return { access_token: data.access_token, expiry_date: Date.now() + 1000 * data.expires_in };
  };
  return client;
}
