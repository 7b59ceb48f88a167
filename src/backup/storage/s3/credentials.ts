/** Loads S3 credentials from the environment or from a service that may be briefly unavailable. */
import { validateHeaderValue } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { slipIn } from "../../../lib/text/typing-slips.ts";
import { BackupError } from "../../errors.ts";
import { backOff, throwIfInterrupted } from "../../interruption.ts";
import type { Variables } from "../kind.ts";
import { byPlace, tokenServiceAdvice } from "../place.ts";
import { described, mayPass, nameOf } from "./errors.ts";

/** Variables that point the SDK to a service that hands out credentials. */
const serviceVariables = [
  "AWS_WEB_IDENTITY_TOKEN_FILE",
  "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
  "AWS_CONTAINER_CREDENTIALS_FULL_URI",
];
const serviceOf = (env: Variables): string | undefined =>
  serviceVariables.find((name) => env[name]);
/** The SDK reports every failure of an agent by the first name; the second is from STS. */
const passingNames = new Set(["CredentialsProviderError", "IDPCommunicationErrorException"]);
const awsKeyInEnvFile = /^(["']?)(A[KS]IA[A-Z\d]{16}|[A-Za-z\d+/]{40})\1(\s+#.*)?$/;
const firstPauseMs = 200;
const pauseMsMax = 5000;

/** The keys in `env`. Without them the SDK looks for the pod's identity. Throws BackupError InvalidConfig. */
export function staticCredentials(env: Variables) {
  const cleaned = { ...env };
  cleanCredentials(cleaned);
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = cleaned;
  const { AWS_SESSION_TOKEN: sessionToken } = cleaned;
  if (!accessKeyId) return undefined;
  if (!secretAccessKey) {
    const place = byPlace(
      { pod: "the Secret of credentialsSecretRef", host: "the variables" },
      env,
    );
    throw new BackupError(
      "InvalidConfig",
      `AWS_ACCESS_KEY_ID is set without AWS_SECRET_ACCESS_KEY. Nothing was sent; add it to ${place}.`,
    );
  }
  return { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) };
}

/**
 * Cuts off, in `env`, the byte order mark, blanks and newline that a Secret made from a file may have.
 * Throws BackupError InvalidConfig, which never shows a value.
 */
export function cleanCredentials(env: NodeJS.ProcessEnv): void {
  const secret = env["AWS_SECRET_ACCESS_KEY"];
  // Another server's secret key is any password, so it keeps its blanks unless it has the form of AWS's.
  if (secret !== undefined) {
    env["AWS_SECRET_ACCESS_KEY"] = /^[A-Za-z\d+/]{40}$/.test(secret.trim())
      ? secret.trim()
      : secret.replace(/^\uFEFF|[\r\n]+$/g, "");
  }
  for (const name of ["AWS_ACCESS_KEY_ID", "AWS_SESSION_TOKEN"]) {
    env[name] &&= env[name].trim();
    try {
      validateHeaderValue(name, env[name] ?? "");
    } catch {
      throw new BackupError(
        "InvalidConfig",
        `${name} holds a character that no HTTP header can carry, such as a line break. ` +
          `Nothing was sent; correct ${byPlace({ pod: "that key in the Secret of credentialsSecretRef", host: "that variable" }, env)}.`,
      );
    }
  }
  // Only keys of AWS's form are judged, because another server's may have any characters.
  for (const name of ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]) {
    const value = env[name] ?? "";
    const slip = awsKeyInEnvFile.test(value) ? slipIn(value) : undefined;
    if (slip) throw new BackupError("InvalidConfig", `${name} ${slip}. Nothing was sent.`);
  }
}

/**
 * Calls `load` until it gives credentials, for at most `patienceMs`. Throws BackupError:
 * DestinationUnreachable if a service stays unavailable, so that the Job is started again, else
 * AccessDenied.
 */
export async function waitForCredentials(
  load: () => Promise<unknown>,
  env: Variables,
  patienceMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const service = serviceOf(env);
  const mayAskNode = (env["AWS_EC2_METADATA_DISABLED"] || "false") === "false";
  const giveUpAt = performance.now() + patienceMs;
  for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
    try {
      return await within(patienceMs, load(), signal);
    } catch (error) {
      throwIfInterrupted(signal);
      const isAway = passingNames.has(nameOf(error)) || mayPass(error);
      const isWorthWaiting = isAway && (service !== undefined || mayAskNode);
      if (!isWorthWaiting || performance.now() + pauseMs > giveUpAt) {
        throw noCredentials(error, env, isAway);
      }
    }
    await backOff(pauseMs, signal);
  }
}

/** The SDK's providers take no signal, and may wait for an answer without end. */
async function within(ms: number, work: Promise<unknown>, signal?: AbortSignal): Promise<void> {
  const done = new AbortController();
  const ended = signal ? AbortSignal.any([signal, done.signal]) : done.signal;
  const late = sleep(ms, undefined, { signal: ended }).then(() => {
    throw Object.assign(new Error(`no answer within ${ms / 1000} s`), { name: "TimeoutError" });
  });
  await Promise.race([work, late]).finally(() => done.abort());
}

function noCredentials(error: unknown, env: Variables, isAway: boolean): BackupError {
  const service = serviceOf(env);
  const who = byPlace({ pod: "The Job got", host: "There are" }, env);
  const advice = service === undefined ? keysAdvice(env) : serviceAdvice(service, isAway, env);
  return new BackupError(
    service !== undefined && isAway ? "DestinationUnreachable" : "AccessDenied",
    `${who} no credentials for the bucket: ${described(error)}. Earlier backups are untouched. ${advice}`,
  );
}

function keysAdvice(env: Variables): string {
  const file = env["AWS_SHARED_CREDENTIALS_FILE"] || "~/.aws/credentials";
  const profile = env["AWS_PROFILE"];
  const host =
    "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or put " +
    `aws_access_key_id and aws_secret_access_key under [${profile || "default"}] in ${file}.`;
  const pod =
    "Set credentialsSecretRef to a Secret with the keys AWS_ACCESS_KEY_ID and " +
    "AWS_SECRET_ACCESS_KEY, or job.serviceAccountName to an account with a cloud identity.";
  return byPlace({ pod, host }, env);
}

function serviceAdvice(service: string, isAway: boolean, env: Variables): string {
  const holder = byPlace({ pod: "the Job's ServiceAccount", host: "this identity" }, env);
  const role = `The identity comes from ${service}: check that ${holder} may assume its role.`;
  return isAway ? `${role} ${tokenServiceAdvice(env)}` : role;
}
