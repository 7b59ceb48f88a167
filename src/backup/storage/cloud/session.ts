/** Gives a service's requests a deadline and retries, and translates their errors. */

import { messageOf } from "../../../lib/caught.ts";
import { BackupError, codeOf } from "../../errors.ts";
import { tokenServiceAdvice } from "../place.ts";
import type { ObjectBody } from "../remote/download.ts";
import { defaultTiming, retry } from "../remote/retry.ts";
import { networkVerdict, unreachable, type Verdict, verdict } from "../remote/verdict.ts";
import type { CloudService, WantedObject } from "./service.ts";

/** Ends a request after a wait of two minutes. Time that its reader spends elsewhere is not counted. */
class Watchdog {
  readonly signal: AbortSignal;
  readonly #stop = new AbortController();

  constructor(outer: AbortSignal | undefined) {
    this.signal = AbortSignal.any([this.#stop.signal, ...(outer ? [outer] : [])]);
  }

  /** Also stops waiting for work that ignores the signal, such as the libraries' requests for tokens. */
  async wait<T>(work: Promise<T>): Promise<T> {
    const ended = Promise.withResolvers<never>();
    const leave = (): void => ended.reject(this.signal.reason);
    const silence = (): void => this.#stop.abort(brokenOff("there was no answer in time"));
    const timer = setTimeout(silence, defaultTiming.idleMs);
    if (this.signal.aborted) leave();
    this.signal.addEventListener("abort", leave);
    try {
      return await Promise.race([ended.promise, work]);
    } finally {
      clearTimeout(timer);
      this.signal.removeEventListener("abort", leave);
    }
  }

  end(): void {
    this.#stop.abort();
  }
}

const brokenOff = (why: string): Error => Object.assign(new Error(why), { code: "ETIMEDOUT" });

export class CloudSession {
  readonly service: CloudService;
  readonly uri: string;

  constructor(service: CloudService, uri: string) {
    this.service = service;
    this.uri = uri;
  }

  /** `doing` completes "could not ...". Throws BackupError, with ArtifactMissing for status 404. */
  try<T>(
    doing: string,
    signal: AbortSignal | undefined,
    attempt: (signal: AbortSignal, watchdog: Watchdog) => Promise<T>,
  ): Promise<T> {
    const once = async (): Promise<T> => {
      const watchdog = new Watchdog(signal);
      await watchdog.wait(this.service.authorize(watchdog.signal)).catch((error: unknown) => {
        throw this.#tokenFailure(error);
      });
      return watchdog.wait(attempt(watchdog.signal, watchdog));
    };
    const failure = (error: unknown): BackupError => this.#failure(error, doing);
    return retry(once, { signal, retryMs: defaultTiming.retryMs, failure });
  }

  /** Like `try`. The request's deadline also applies to each wait for the body. */
  transfer(
    doing: string,
    wanted: WantedObject,
    offset: number,
    signal: AbortSignal | undefined,
  ): Promise<ObjectBody> {
    return this.try(doing, signal, async (attemptSignal, watchdog) => {
      const { body, ...headers } = await this.service.get(wanted, offset, attemptSignal);
      const chunks = body[Symbol.asyncIterator]();
      // Ending the request makes the body emit an error, also if nobody reads it.
      body.on("error", () => {});
      return { ...headers, next: () => watchdog.wait(chunks.next()), close: () => watchdog.end() };
    });
  }

  #failure(error: unknown, doing: string): BackupError {
    if (error instanceof BackupError) return error;
    const { status, text = messageOf(error), code } = this.service.refusalOf(error) ?? {};
    const { advice } = this.service;
    const verdicts: Partial<Record<BackupError["code"], string>> = {
      ...advice,
      BucketMissing:
        "Check the name and the endpoint. Create the bucket or container only if you expect no backups in it.",
      ObjectLocked: "It stays until its lock or hold ends.",
      ArtifactArchived: "Move it to an online tier first.",
      ArtifactMissing: "Check the bucket or container, and the endpoint.",
      HashMismatch: "It was replaced meanwhile; find out who writes there.",
    };
    const known = code ?? codesOfStatuses[status ?? 0] ?? "DestinationFailed";
    // Azure's library gives a body that breaks off the code of a wrong one, but no status.
    const isBroken = status === undefined && codeOf(error) === "PARSE_ERROR";
    const network = status === 408 || isBroken ? unreachable : networkVerdict(error, status);
    const judged = network ?? verdict(known, verdicts[known] ?? "Check the storage's settings.");
    return described(judged, `Could not ${doing} in ${this.uri}`, text || `HTTP ${status}`);
  }

  #tokenFailure(error: unknown): BackupError {
    const text = messageOf(error);
    const network = transientTokenErrors.test(text)
      ? unreachable
      : networkVerdict(error, this.service.refusalOf(error)?.status);
    const judged =
      network === unreachable
        ? { ...unreachable, advice: tokenServiceAdvice() }
        : (network ?? verdict("AccessDenied", this.service.advice.AccessDenied));
    return described(judged, `Could not get a token for ${this.uri}`, text);
  }
}

/** Azure's library keeps neither the status nor the code of a failed request, but names them in its message. */
const transientTokenErrors =
  /(network|endpoints_resolution|server)_error|temporarily_unavailable|status code: 429/;

const codesOfStatuses: Readonly<Record<number, BackupError["code"]>> = {
  401: "AccessDenied",
  403: "AccessDenied",
  404: "ArtifactMissing",
  // Google has discarded the upload.
  410: "ArtifactMissing",
  412: "HashMismatch",
};

/** A URL's query may hold a signature or an upload's id, and a proxy's URL may hold a password. */
function described({ code, advice, transient }: Verdict, what: string, text: string): BackupError {
  const quoted = text
    .replace(/\?\S+|(?<=\/\/)[^\s/]*@/g, "")
    .replace(/\s+/g, " ")
    .slice(0, 400);
  const summary = `${what}: ${quoted.replace(/\.$/, "")}.`;
  return new BackupError(code, `${summary} ${advice}`, { transient, summary });
}
