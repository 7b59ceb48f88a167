/** Configures the S3 client and retries its requests. */

import { createHash, getFips } from "node:crypto";
import { readFileSync } from "node:fs";
import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { S3Client } from "@aws-sdk/client-s3";
import { messageOf } from "../../../lib/caught.ts";
import { readPem } from "../../../lib/pem.ts";
import { BackupError, isOf } from "../../errors.ts";
import { backOff, interruption, throwIfInterrupted } from "../../interruption.ts";
import { cleanCredentials, waitForCredentials } from "./credentials.ts";
import { defaultRegion, nameOf, type S3Place, s3Error } from "./errors.ts";
import type { S3Options } from "./options.ts";

/** How long a session waits. */
export interface S3Timing {
  /** The socket's idle timeout. The server may be silent while it assembles a large object. */
  readonly idleMs: number;
  /** How long transient failures of one step are retried. */
  readonly retryMs: number;
}

const defaultTiming: S3Timing = { idleMs: 120_000, retryMs: 60_000 };
const connectMs = 10_000;
const credentialsMs = 60_000;
const firstPauseMs = 200;
const pauseMsMax = 5000;

/** One attempt: hand the options on to the client's send(). */
export type Attempt<T> = (client: S3Client, options: { abortSignal: AbortSignal }) => Promise<T>;

interface TryOptions<A> {
  /** Replaces the session's abort signal. */
  readonly signal?: AbortSignal | undefined;
  /** Maps an expected SDK error to a result. Returns undefined for a real failure. */
  readonly answer?: (error: unknown) => A | undefined;
}

/** A client for one bucket. It retries transient failures and throws BackupError. */
export class S3Session {
  readonly bucket: string;
  readonly #client: S3Client;
  readonly #place: S3Place;
  readonly #signal: AbortSignal | undefined;
  readonly #prefix: string;
  readonly #retryMs: number;
  /** Set once loading credentials has failed, so that later steps do not wait again. */
  #noCredentials: BackupError | undefined;

  /** Throws BackupError InvalidConfig. */
  constructor(options: S3Options, signal: AbortSignal | undefined, timing = defaultTiming) {
    cleanCredentials(process.env);
    this.bucket = options.bucket;
    this.#prefix = options.prefix === undefined ? "" : `${options.prefix}/`;
    this.#place = { bucket: options.bucket, endpoint: options.endpoint, region: regionOf(options) };
    this.#retryMs = timing.retryMs;
    this.#signal = signal;
    this.#client = new S3Client(clientConfig(options, timing));
  }

  /** The key with the destination's prefix. */
  objectKey(key: string): string {
    return this.#prefix + key;
  }

  /** The inverse; undefined for an object that is not below the prefix. */
  keyOf(objectKey: string): string | undefined {
    return objectKey.startsWith(this.#prefix) ? objectKey.slice(this.#prefix.length) : undefined;
  }

  /**
   * Runs one request and retries transient errors for a minute. The longest attempt is not counted,
   * because a lost response alone takes longer to time out. `doing` completes "could not ...".
   * Throws BackupError.
   */
  async try<T, A = never>(
    doing: string,
    attempt: Attempt<T>,
    { signal = this.#signal, answer }: TryOptions<A> = {},
  ): Promise<T | A> {
    let spentMs = 0;
    let longestMs = 0;
    let isClockSet = false;
    for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
      throwIfInterrupted(signal);
      await this.#loadCredentials(signal);
      const begunMs = performance.now();
      try {
        return await attempt(this.#client, { abortSignal: signal ?? neverAborted });
      } catch (error) {
        if (signal?.aborted) throw interruption(signal);
        // The SDK has learnt the server's time from that answer.
        if (nameOf(error) === "RequestTimeTooSkewed" && !isClockSet) {
          isClockSet = true;
          continue;
        }
        const answered = answer?.(error);
        if (answered !== undefined) return answered;
        const failure = this.error(error, doing);
        const tookMs = performance.now() - begunMs;
        longestMs = Math.max(longestMs, tookMs);
        if (!failure.transient || spentMs + tookMs - longestMs > this.#retryMs) throw failure;
      }
      await backOff(pauseMs * (0.5 + Math.random() / 2), signal);
      spentMs += performance.now() - begunMs;
    }
  }

  /**
   * Runs before the request, so a failure is not blamed on the bucket. The SDK caches the result.
   */
  async #loadCredentials(signal: AbortSignal | undefined): Promise<void> {
    if (this.#noCredentials !== undefined) throw this.#noCredentials;
    const load = () => this.#client.config.credentials();
    try {
      await waitForCredentials(load, process.env, credentialsMs, signal);
    } catch (error) {
      if (isOf(error, ["AccessDenied", "DestinationUnreachable"])) this.#noCredentials = error;
      throw error;
    }
  }

  /** Translates an error that occurred outside try(). */
  error(error: unknown, doing: string): BackupError {
    return s3Error(error, doing, this.#place);
  }

  get signal(): AbortSignal | undefined {
    return this.#signal;
  }

  close(): void {
    this.#client.destroy();
  }
}

/**
 * Content-MD5 is the only checksum that every S3 server verifies, and buckets with object lock
 * require it. It is omitted in FIPS mode, which forbids MD5.
 */
export const contentMd5 = (bytes: Uint8Array): { readonly ContentMD5?: string } =>
  getFips() === 1 ? {} : { ContentMD5: createHash("md5").update(bytes).digest("base64") };

const neverAborted = new AbortController().signal;

/** An empty variable counts as not set. */
function regionOf({ region }: S3Options): string | undefined {
  const { AWS_REGION, AWS_DEFAULT_REGION } = process.env;
  return [region, AWS_REGION, AWS_DEFAULT_REGION].map((it) => it?.trim()).find(Boolean);
}

function clientConfig(options: S3Options, { idleMs }: S3Timing) {
  const { endpoint, caFile } = options;
  const sockets = { keepAlive: true, maxSockets: 8 };
  const ca = caFile === undefined ? {} : { ca: readCa(caFile) };
  return {
    region: regionOf(options) ?? defaultRegion,
    ...(endpoint === undefined ? { followRegionRedirects: true } : { endpoint }),
    // Self-hosted servers rarely have DNS names for their buckets.
    forcePathStyle: options.forcePathStyle ?? endpoint !== undefined,
    // Several S3 servers reject the SDK's default checksums. All accept Content-MD5.
    requestChecksumCalculation: "WHEN_REQUIRED" as const,
    responseChecksumValidation: "WHEN_REQUIRED" as const,
    // try() does the retries, because they must obey the abort signal and a time limit.
    maxAttempts: 1,
    requestHandler: {
      connectionTimeout: connectMs,
      socketTimeout: idleMs,
      httpAgent: new HttpAgent(sockets),
      httpsAgent: new HttpsAgent({ ...sockets, ...ca }),
    },
  };
}

function readCa(file: string): string {
  let text: string;
  try {
    text = readPem(readFileSync(file)).toString();
  } catch (error) {
    throw new BackupError(
      "InvalidConfig",
      `The CA file ${file} cannot be read: ${messageOf(error)}. Nothing was done; check that ` +
        "caSecretRef's Secret has the key ca.crt.",
    );
  }
  if (text.includes("-----BEGIN CERTIFICATE-----")) return text;
  throw new BackupError(
    "InvalidConfig",
    `The CA file ${file} holds no certificate in PEM form. Nothing was done; put one under ca.crt.`,
  );
}
