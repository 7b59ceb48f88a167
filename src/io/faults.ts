// Failpoints for tests, compatible with etcd's gofail.

import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import { messageOf } from "../lib/caught.ts";
import type { FaultPoint, Faults, Hit, Logger, Random } from "../ports/index.ts";
import { flushLogs } from "./log-queue.ts";

/** Used unless GOFAIL_HTTP or GOFAIL_FAILPOINTS is set. */
export const noFaults: Faults = { hit: () => undefined, isSet: () => false };

interface FaultsOptions {
  /** The process's environment; GOFAIL_HTTP and GOFAIL_FAILPOINTS are read. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly random: Random;
  readonly logger: Logger;
  /** How `panic` ends the process. The default is SIGKILL, so that no cleanup runs. */
  readonly panic?: (point: string) => void;
}

/**
 * Returns `noFaults`, and opens no port, unless one of these variables is set:
 * - GOFAIL_FAILPOINTS="name=terms;..." sets failpoints at startup.
 * - GOFAIL_HTTP=host:port serves GET / (list), GET, PUT and DELETE /name, GET /name/count, and PUT
 *   /failpoints (set several).
 *
 * Terms have the form `[p%][N*]kind[(argument)]` and are chained by `->`. The kinds are off,
 * return, sleep, panic, print and break (same as print). sleep takes milliseconds or a Go duration,
 * and delays only the code at the failpoint.
 *
 * Rejects if a variable is malformed or the address cannot be bound.
 */
export async function openFaults(options: FaultsOptions): Promise<Faults | SwitchableFaults> {
  const { GOFAIL_HTTP: address, GOFAIL_FAILPOINTS: initial } = options.env;
  if (!address && !initial) return noFaults;
  const faults = new SwitchableFaults(options);
  for (const [name, terms] of parseAssignments(initial ?? "")) faults.set(name, terms);
  if (address) await faults.listen(address);
  return faults;
}

// A record, so that the compiler reports a FaultPoint that is missing here.
const known: Readonly<Record<FaultPoint, true>> = {
  raftBeforeSave: true,
  raftAfterSave: true,
  raftBeforeSaveSnap: true,
  raftAfterSaveSnap: true,
  raftBeforeLeaderSend: true,
  raftBeforeFollowerSend: true,
  raftBeforeApplySnap: true,
  raftAfterApplySnap: true,
  raftAfterWALRelease: true,
  walBeforeSync: true,
  walAfterSync: true,
  beforeCommit: true,
  afterCommit: true,
  compactBeforeCommitBatch: true,
  compactAfterCommitBatch: true,
  compactBeforeSetFinishedCompact: true,
  compactAfterSetFinishedCompact: true,
  applyBeforeOpenSnapshot: true,
  applyAfterOpenSnapshot: true,
  beforeApplyOneConfChange: true,
  beforeApplyOneEntryNormal: true,
  beforeSendWatchResponse: true,
  commitBeforePreCommitHook: true,
  commitAfterPreCommitHook: true,
  beforeWritebackBuf: true,
  afterWritebackBuf: true,
  compactBeforeCommitScheduledCompact: true,
  compactAfterCommitScheduledCompact: true,
  beforeStartDBTxn: true,
  afterStartDBTxn: true,
  raftBeforeAdvance: true,
  compactAfterAcquiredBatchTxLock: true,
  defragOpenFileError: true,
  defragdbFail: true,
  defragBeforeCopy: true,
  defragBeforeRename: true,
  raftBeforeWALSaveSnaphot: true,
  snapDBRenameBeforeDirSync: true,
  snapDBDirSyncError: true,
  beforeRangeStreamChunk: true,
  beforePublishing: true,
  beforeCheckpointInLeaseRenew: true,
  beforeServeHTTPLeaseRenew: true,
  raftDropHeartbeat: true,
  beforeLookupWhenLeaseTimeToLive: true,
  beforeLookupWhenForwardLeaseTimeToLive: true,
  forceNewBeforeBuild: true,
  forceNewAfterEngine: true,
  forceNewAfterLog: true,
  forceNewBetweenRenames: true,
  forceNewAfterRenames: true,
  convertStep: true,
};

type Kind = "off" | "return" | "sleep" | "panic" | "print" | "break";

interface Term {
  readonly kind: Kind;
  readonly argument: string;
  /** In parts per million. Undefined means always. */
  readonly probability: number | undefined;
  /** How many more times the term may fire. Infinity without `N*`. */
  left: number;
}

interface Armed {
  readonly text: string;
  readonly chain: readonly Term[];
  hits: number;
}

/** Faults that can be switched, by `set` or over HTTP. */
export class SwitchableFaults implements Faults {
  readonly #options: FaultsOptions;
  readonly #armed = new Map<string, Armed>();
  readonly #server = createServer((request, response) => this.#serve(request, response));
  #address: string | undefined;

  constructor(options: FaultsOptions) {
    this.#options = options;
  }

  /** `host:port` of the endpoint; undefined without GOFAIL_HTTP. */
  get address(): string | undefined {
    return this.#address;
  }

  isSet(name: FaultPoint): boolean {
    return this.#armed.has(name);
  }

  hit(name: FaultPoint): Hit {
    const armed = this.#armed.get(name);
    if (armed === undefined) return undefined;
    const term = armed.chain.find((t) => this.#allows(t));
    if (term === undefined || term.kind === "off") return undefined;
    armed.hits++;
    return this.#act(name, term);
  }

  /** Throws Error when the point is unknown or the terms do not parse. */
  set(name: string, terms: string): void {
    if (!Object.hasOwn(known, name))
      throw new Error(`failpoint ${JSON.stringify(name)} is unknown`);
    this.#armed.set(name, { text: terms.trim(), chain: parseTerms(terms), hits: 0 });
  }

  /** Throws Error when the point is unknown or off. */
  clear(name: string): void {
    if (!Object.hasOwn(known, name))
      throw new Error(`failpoint ${JSON.stringify(name)} is unknown`);
    if (!this.#armed.delete(name)) throw new Error(`failpoint ${name} is already off`);
  }

  async listen(address: string): Promise<void> {
    const colon = address.lastIndexOf(":");
    const host = address.slice(0, colon).replace(/^\[|\]$/g, "");
    const port = Number(address.slice(colon + 1));
    if (colon < 0 || !Number.isInteger(port) || port < 0 || port > 65535) {
      throw new Error(`GOFAIL_HTTP must be host:port, got ${JSON.stringify(address)}`);
    }
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen({ port, ...(host === "" ? {} : { host }) }, resolve);
    });
    this.#server.unref();
    const bound = this.#server.address();
    if (bound !== null && typeof bound === "object") this.#address = `${host}:${bound.port}`;
    this.#options.logger.warn("failpoints can be switched over HTTP", { address: this.#address });
  }

  close(): Promise<void> {
    this.#server.closeAllConnections();
    return new Promise((resolve) => this.#server.close(() => resolve()));
  }

  #allows(term: Term): boolean {
    if (term.left <= 0) return false;
    const { probability } = term;
    if (probability !== undefined && this.#options.random.below(1_000_000) >= probability)
      return false;
    term.left--;
    return true;
  }

  #act(name: string, term: Term): Hit {
    switch (term.kind) {
      case "return":
        return term.argument;
      case "sleep":
        return pause(durationMs(term.argument), undefined);
      case "panic":
        this.#options.logger.error("failpoint panic", { failpoint: name });
        (this.#options.panic ?? killSelf)(name);
        return undefined;
      case "print":
      case "break":
        this.#options.logger.info("failpoint print", { failpoint: name });
        return undefined;
      case "off":
        return undefined;
    }
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    const parts: Buffer[] = [];
    let size = 0;
    request.on("data", (part: Buffer) => {
      size += part.length;
      if (size > 64 * 1024) request.destroy();
      else parts.push(part);
    });
    request.on("end", () => {
      const [status, body] = this.#answer(request, Buffer.concat(parts).toString());
      response.writeHead(status, { "content-type": "text/plain; charset=utf-8" }).end(body);
    });
  }

  #answer(request: IncomingMessage, body: string): readonly [status: number, body: string] {
    const key = (request.url ?? "/").slice(1);
    try {
      switch (request.method) {
        case "GET":
          return this.#show(key);
        case "PUT": {
          const many = key.toLowerCase() === "failpoints";
          for (const [name, terms] of many ? parseAssignments(body) : [[key, body] as const]) {
            this.set(name, terms);
          }
          return [204, ""];
        }
        case "DELETE":
          this.clear(key);
          return [204, ""];
        default:
          return [405, "use GET, PUT or DELETE\n"];
      }
    } catch (error) {
      return [400, `${messageOf(error)}\n`];
    }
  }

  #show(key: string): readonly [status: number, body: string] {
    if (key === "") {
      const lines = Object.keys(known).sort();
      return [200, lines.map((name) => `${name}=${this.#armed.get(name)?.text ?? ""}\n`).join("")];
    }
    const counting = key.endsWith("/count");
    const armed = this.#armed.get(counting ? key.slice(0, -"/count".length) : key);
    if (armed === undefined) return [404, `failpoint ${JSON.stringify(key)} is off or unknown\n`];
    return [200, counting ? String(armed.hits) : `${armed.text}\n`];
  }
}

function killSelf(): void {
  flushLogs();
  process.kill(process.pid, "SIGKILL");
}

function parseAssignments(text: string): (readonly [name: string, terms: string])[] {
  return text
    .split(";")
    .map((part) => part.trim())
    .filter((part) => part !== "")
    .map((part) => {
      const equals = part.indexOf("=");
      if (equals <= 0)
        throw new Error(`failpoints must be name=terms, got ${JSON.stringify(part)}`);
      return [part.slice(0, equals), part.slice(equals + 1)] as const;
    });
}

const termPattern =
  /^(?:(\d+(?:\.\d+)?)%)?(?:(\d+)\*)?(off|return|sleep|panic|print|break)(?:\((.*)\))?$/s;

function parseTerms(text: string): Term[] {
  return text.split("->").map((part) => {
    const match = termPattern.exec(part.trim());
    if (match === null) throw new Error(`invalid failpoint terms: ${JSON.stringify(part)}`);
    const argument = (match[4] ?? "").trim().replace(/^"(.*)"$/s, "$1");
    const kind = match[3] as Kind;
    if (kind === "sleep") durationMs(argument);
    return {
      kind,
      argument,
      probability: match[1] === undefined ? undefined : Math.round(Number(match[1]) * 10_000),
      left: match[2] === undefined ? Number.POSITIVE_INFINITY : Number(match[2]),
    };
  });
}

const unitMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

/** Plain milliseconds, or a Go duration such as "1.5s" or "1m30s". */
function durationMs(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  if (!/^(\d+(\.\d+)?(ns|us|µs|ms|s|m|h))+$/.test(text)) {
    throw new Error(`sleep needs milliseconds or a duration, got ${JSON.stringify(text)}`);
  }
  let total = 0;
  for (const [, n, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h)/g)) {
    total += Number(n) * unitMs[unit!]!;
  }
  return total;
}
