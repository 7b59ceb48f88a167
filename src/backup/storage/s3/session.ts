/** Configures the S3 client and retries its requests. */

import { createHash, getFips } from "node:crypto";
import { HeadObjectCommand, type HeadObjectCommandOutput, S3Client } from "@aws-sdk/client-s3";
import { type DefaultProviderInit, defaultProvider } from "@aws-sdk/credential-provider-node";
import { type BackupError, isOf } from "../../errors.ts";
import { throwIfInterrupted } from "../../interruption.ts";
import type { Variables } from "../kind.ts";
import { httpAgents, readCa } from "../remote/agents.ts";
import { LockChecks } from "../remote/lock-checks.ts";
import { defaultTiming, retry, type Timing } from "../remote/retry.ts";
import { staticCredentials, waitForCredentials } from "./credentials.ts";
import { defaultRegion, isNotImplemented, nameOf, type S3Place, s3Error } from "./errors.ts";
import type { S3Settings } from "./options.ts";
import { filesOf } from "./settings.ts";

const connectMs = 10_000;
const credentialsMs = 60_000;

/** One attempt: hand the options on to the client's send(). */
export type Attempt<T> = (client: S3Client, options: { abortSignal: AbortSignal }) => Promise<T>;

/** The requests that make an object visible. Google Storage takes a condition only on the first. */
export type Publishing = "PutObject" | "CompleteMultipartUpload";

interface TryOptions<A> {
  /** Replaces the session's abort signal. */
  readonly signal?: AbortSignal | undefined;
  /** Maps an expected SDK error to a result. Returns undefined for a real failure. */
  readonly answer?: (error: unknown) => A | undefined;
}

/** A client for one bucket. It retries transient failures and throws BackupError. */
export class S3Session {
  readonly bucket: string;
  readonly options: S3Settings;
  /** Known after the first answer. */
  isSeaweedFs = false;
  readonly lockChecks = new LockChecks();
  /** The server has refused these with a condition, and accepted them without. */
  readonly #unconditional = new Set<Publishing>();
  readonly #client: S3Client;
  readonly #place: S3Place;
  readonly #signal: AbortSignal | undefined;
  readonly #env: Variables;
  readonly #prefix: string;
  readonly #retryMs: number;
  /** Set for a minute after loading credentials has failed, so that later steps do not wait again. */
  #noCredentials: BackupError | undefined;

  /** Throws BackupError InvalidConfig. */
  constructor(
    options: S3Settings,
    signal: AbortSignal | undefined,
    env: Variables,
    timing = defaultTiming,
  ) {
    this.options = options;
    this.#env = env;
    this.bucket = options.bucket;
    this.#prefix = options.prefix === undefined ? "" : `${options.prefix}/`;
    this.#place = {
      bucket: options.bucket,
      endpoint: options.endpoint,
      region: options.region,
    };
    this.#retryMs = timing.retryMs;
    this.#signal = signal;
    this.#client = new S3Client(clientConfig(options, env, timing));
    this.#client.middlewareStack.add((next) => async (args) => {
      const result = await next(args);
      const { headers } = result.response as { headers: Record<string, string> };
      this.isSeaweedFs ||= /^SeaweedFS/.test(headers["server"] ?? "");
      return result;
    });
  }

  /** The key with the destination's prefix. */
  objectKey(key: string): string {
    return this.#prefix + key;
  }

  /** The fields of a request for one object. */
  target(key: string) {
    return { Bucket: this.bucket, Key: this.objectKey(key) };
  }

  /** The fields of a request for a listing. */
  below(prefix: string) {
    return { Bucket: this.bucket, Prefix: this.objectKey(prefix) };
  }

  /** The inverse of objectKey(); undefined for an object that is not below the prefix. */
  keyOf(objectKey: string): string | undefined {
    return objectKey.startsWith(this.#prefix) ? objectKey.slice(this.#prefix.length) : undefined;
  }

  /** Runs one request, with retries. `doing` completes "could not ...". Throws BackupError. */
  async try<T, A = never>(
    doing: string,
    attempt: Attempt<T>,
    { signal = this.#signal, answer }: TryOptions<A> = {},
  ): Promise<T | A> {
    throwIfInterrupted(signal);
    await this.#loadCredentials(signal);
    const send = () => attempt(this.#client, { abortSignal: signal ?? neverAborted });
    const sendInTime = () =>
      send().catch((error: unknown) => {
        // The SDK has learnt the server's time from that answer.
        if (nameOf(error) === "RequestTimeTooSkewed") return send();
        throw error;
      });
    const failure = (error: unknown) => this.error(error, doing);
    return retry(sendInTime, { signal, retryMs: this.#retryMs, failure, answer });
  }

  /** Reads an object's headers, as one request of try(). */
  head<A = never>(
    doing: string,
    key: string,
    tryOptions?: TryOptions<A>,
  ): Promise<HeadObjectCommandOutput | A> {
    return this.try(
      doing,
      (client, options) => client.send(new HeadObjectCommand(this.target(key)), options),
      tryOptions,
    );
  }

  /** Sends a write with the condition that its key is free, unless the server has no such condition. */
  async ifKeyIsFree(
    request: Publishing,
    send: (condition: { IfNoneMatch?: string }) => Promise<unknown>,
  ): Promise<void> {
    try {
      if (!this.#unconditional.has(request)) return void (await send({ IfNoneMatch: "*" }));
    } catch (error) {
      if (!isNotImplemented(error)) throw error;
    }
    await send({});
    this.#unconditional.add(request);
  }

  /**
   * Runs before the request, so a failure is not blamed on the bucket. The SDK caches the result.
   */
  async #loadCredentials(signal: AbortSignal | undefined): Promise<void> {
    if (this.#noCredentials !== undefined) throw this.#noCredentials;
    const load = () => this.#client.config.credentials();
    try {
      await waitForCredentials(load, this.#env, credentialsMs, signal);
    } catch (error) {
      if (isOf(error, ["AccessDenied", "DestinationUnreachable"])) {
        this.#noCredentials = error;
        setTimeout(() => {
          this.#noCredentials = undefined;
        }, credentialsMs).unref();
      }
      throw error;
    }
  }

  /** Translates an error that occurred outside try(). */
  error(error: unknown, doing: string): BackupError {
    return s3Error(error, doing, this.#place);
  }

  /** The fields that every request for a new object carries. */
  get encryption() {
    const { kmsKeyID } = this.options;
    return kmsKeyID ? { ServerSideEncryption: "aws:kms" as const, SSEKMSKeyId: kmsKeyID } : {};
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

/** The SDK warns on the console that a profile wins over the process's keys. Those are not this storage's. */
const silent = { debug() {}, info() {}, warn() {}, error() {} };

function clientConfig(options: S3Settings, env: Variables, { idleMs }: Timing) {
  const { endpoint, caFile, profile = "default" } = options;
  const credentials = options.keys ?? staticCredentials(env);
  const requestHandler = {
    connectionTimeout: connectMs,
    socketTimeout: idleMs,
    // These also serve STS and single sign-on, but not the credential agents of a node or a pod.
    ...httpAgents(env, caFile === undefined ? undefined : readCa(caFile)),
  };
  return {
    ...(credentials && { credentials }),
    // With a profile, the SDK leaves the process's keys alone. They may be another storage's.
    profile,
    credentialDefaultProvider: (init: DefaultProviderInit) =>
      defaultProvider({
        ...init,
        ...filesOf(env),
        logger: silent,
        clientConfig: { requestHandler },
      }),
    ignoreConfiguredEndpointUrls: true,
    region: options.region ?? defaultRegion,
    ...(endpoint === undefined ? { followRegionRedirects: true } : { endpoint }),
    // Self-hosted servers rarely have DNS names for their buckets.
    forcePathStyle: options.forcePathStyle ?? endpoint !== undefined,
    // Several S3 servers reject the SDK's default checksums. All accept Content-MD5.
    requestChecksumCalculation: "WHEN_REQUIRED" as const,
    responseChecksumValidation: "WHEN_REQUIRED" as const,
    // try() does the retries, because they must obey the abort signal and a time limit.
    maxAttempts: 1,
    requestHandler,
  };
}
