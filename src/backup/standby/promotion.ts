/**
 * A standby's promotion file (--promote-file), by which the user or the operator asks for a
 * promotion, and the short timeouts for the storage that apply while it says Force.
 */

import { accessSync, constants, readFileSync, statSync, unlinkSync } from "node:fs";
import { messageOf } from "../../lib/caught.ts";
import { quoted } from "../../lib/text/quoted.ts";
import { readAnyText } from "../../lib/text/text.ts";
import { anyHandover, handoverIdPattern, type Promotion } from "../archive-types.ts";
import { time } from "../catalog/shapes.ts";
import { BackupError, codeOf } from "../errors.ts";
import type { Destination } from "../types.ts";
import type { AwaitedHandover } from "./takeover.ts";

const pollMs = 200;
/** With Force, a storage that is silent for this long counts as unreachable. */
const patienceMs = 5000;
const advice = "Write IfSourceStopped or Force to promote, or TakeOver and a handover's ID.";

export class PromotionFile implements Disposable {
  readonly #path: string;
  readonly #timer: NodeJS.Timeout;
  #changed = new AbortController();
  asked: Promotion | "TakeOver" | undefined;
  /** Set with TakeOver. Without a name in the file, the standby has that of its member. */
  awaited: AwaitedHandover | undefined;
  readonly #member: string;
  /** Set while the file cannot be read, or holds something else. Nothing is asked then. */
  problem: string | undefined;
  /**
   * The time of a file that is known to be empty. A later `touch` is reported, because its user
   * probably meant to promote.
   */
  #emptyMs: number | undefined;
  #hadText = false;
  /** Identifies the file's IfSourceStopped. Writing the file again makes a new request. */
  #request: string | undefined;
  /** When that request was made, by performance.now(). */
  #requestedAt = 0;
  /** The file holds a request that has lapsed, and could not be deleted. Nothing is asked then. */
  hasLapsed = false;

  constructor(path: string, member: string, nowMs: number) {
    this.#member = member;
    this.#path = path;
    this.#emptyMs = modifiedMsOf(path);
    this.#read();
    // A restart must not renew a request. A wrong clock can only make it lapse earlier.
    this.#requestedAt -= Math.max(0, nowMs - (modifiedMsOf(path) ?? nowMs));
    this.#timer = setInterval(() => this.#read(), pollMs);
  }

  /** Aborts at the next change of `asked` or `awaited`. */
  get changed(): AbortSignal {
    return this.#changed.signal;
  }

  #read(): void {
    const before = JSON.stringify([this.asked, this.awaited]);
    let text = "";
    this.problem = undefined;
    try {
      text = readAnyText(readFileSync(this.#path)).trim();
    } catch (error) {
      if (codeOf(error) !== "ENOENT")
        this.problem = `Cannot read ${this.#path}: ${messageOf(error)}.`;
    }
    const [, id = "", standby = this.#member] = /^TakeOver\s+(\S+)(?:\s+(\S+))?$/.exec(text) ?? [];
    this.awaited = id === anyHandover || handoverIdPattern.test(id) ? { id, standby } : undefined;
    const asked =
      text === "IfSourceStopped" || text === "Force" ? text : this.awaited && "TakeOver";
    if (asked === undefined && text !== "")
      this.problem = `${this.#path} holds ${quoted(text)}. ${advice}`;
    if (text === "" && this.#hadText) this.#emptyMs = modifiedMsOf(this.#path);
    this.#hadText = text !== "";
    const touchedMs = text === "" ? modifiedMsOf(this.#path) : undefined;
    if (touchedMs !== undefined && touchedMs !== this.#emptyMs)
      this.problem ??= `${this.#path} is empty. ${advice}`;
    const request = asked === "IfSourceStopped" ? `${modifiedMsOf(this.#path)}` : undefined;
    if (request !== this.#request) {
      this.#request = request;
      this.#requestedAt = performance.now();
      this.hasLapsed = false;
    }
    this.asked = this.hasLapsed ? undefined : asked;
    if (JSON.stringify([this.asked, this.awaited]) === before) return;
    this.#changed.abort();
    this.#changed = new AbortController();
  }

  /**
   * Ends an IfSourceStopped that was requested before `at`, by performance.now(). Returns what the
   * user must know, or undefined if there is no such request.
   */
  lapseIfBefore(at: number): string | undefined {
    // The user may just have written Force.
    this.#read();
    if (this.asked !== "IfSourceStopped" || this.#requestedAt >= at) return undefined;
    this.hasLapsed = true;
    const leftOver = consumePromotionFile(this.#path);
    this.#read();
    return `${leftOver} To ask again, write IfSourceStopped into ${this.#path}.`.trim();
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}

/** Undefined if the file is missing or read-only. Kubernetes may rewrite its read-only file at any time. */
function modifiedMsOf(path: string): number | undefined {
  try {
    accessSync(path, constants.W_OK);
    return statSync(path).mtimeMs;
  } catch {
    return undefined;
  }
}

/** Undefined if the file is missing or holds no time. That must not hold up a promotion. */
export function readConsentTime(path: string | undefined): string | undefined {
  if (path === undefined) return undefined;
  try {
    const text = readFileSync(path, "utf8").trim();
    return time(text) ? text : undefined;
  } catch {
    return undefined;
  }
}

/** Deletes the file, so that it does not promote the next standby too. Returns a warning if it cannot. */
export function consumePromotionFile(path: string): string {
  try {
    unlinkSync(path);
    return "";
  } catch (error) {
    // In Kubernetes the file goes with its pod.
    if (codeOf(error) === "ENOENT" || codeOf(error) === "EROFS") return "";
    return `Delete ${path}, or it promotes the next standby too (${messageOf(error)}).`;
  }
}

/** The storage was silent while Force was asked. */
export class StorageSilent extends BackupError {
  constructor(uri: string) {
    super("DestinationUnreachable", `${uri} did not answer within ${patienceMs / 1000} s.`, {
      transient: true,
    });
  }
}

export interface ImpatientDestination extends Destination {
  /** How long the oldest open request has had no answer. */
  silentMs(): number;
}

/**
 * Wraps a storage, which by itself retries for minutes. While `isHurried` holds, a request that
 * stays unanswered for `patienceMs` rejects with StorageSilent. The request itself is not
 * cancelled.
 */
export function impatient(
  destination: Destination,
  isHurried: () => boolean,
): ImpatientDestination {
  const open = new Set<{ readonly at: number }>();
  const unlessSilent = <T>(work: Promise<T>): Promise<T> => {
    const request = { at: performance.now() };
    open.add(request);
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    let hurriedMs = 0;
    const timer = setInterval(() => {
      hurriedMs = isHurried() ? hurriedMs + pollMs : 0;
      if (hurriedMs >= patienceMs) reject(new StorageSilent(destination.uri));
    }, pollMs);
    work.then(resolve, reject);
    return promise.finally(() => {
      clearInterval(timer);
      open.delete(request);
    });
  };
  async function* each<T>(items: AsyncIterable<T>): AsyncGenerator<T> {
    const iterator = items[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await unlessSilent(iterator.next());
        if (next.done) return;
        yield next.value;
      }
    } finally {
      iterator.return?.().catch(() => undefined);
    }
  }
  const { voting } = destination;
  return {
    uri: destination.uri,
    silentMs: () => Math.max(0, ...[...open].map(({ at }) => performance.now() - at)),
    read: (...args) => each(destination.read(...args)),
    readSmall: (...args) => unlessSilent(destination.readSmall(...args)),
    list: (...args) => each(destination.list(...args)),
    listHidden: (...args) => each(destination.listHidden(...args)),
    folders: (prefix) => unlessSilent(destination.folders(prefix)),
    create: (...args) => destination.create(...args),
    writeSmall: (...args) => unlessSilent(destination.writeSmall(...args)),
    voting: voting && {
      store: (...args) => unlessSilent(voting.store(...args)),
      pause: (ms) => voting.pause(ms),
    },
    delete: (key) => destination.delete(key),
    sweep: (...args) => destination.sweep(...args),
    close: () => destination.close(),
  };
}
