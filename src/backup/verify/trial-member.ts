/**
 * Runs a temporary member, as a child process that exits with this one. It has no TLS, so it listens
 * only on Unix sockets in a private folder.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { type RequestOptions, request } from "node:http";
import { join } from "node:path";
import { BackupError } from "../errors.ts";
import { backOff, throwIfInterrupted } from "../interruption.ts";

interface TrialMemberOptions {
  /** Program and first arguments of `quoin server`. */
  readonly command: readonly [string, ...string[]];
  readonly name: string;
  /** Absolute, and closed to other users. It gets the member's sockets and its log. */
  readonly dir: string;
  readonly dataDir: string;
  readonly token: string;
  readonly snapshotBytes?: number;
  readonly signal: AbortSignal;
}

const memoryBytes = 256 * 2 ** 20;
const pollMs = 100;
/** The start and the hash read all rows. Each gets this time for every 2 GiB of the snapshot. */
const workMs = 900_000;
const askTimeoutMs = 5000;
/** The IPC channel closes when the parent ends, even by SIGKILL. */
const dieWithParent =
  "--import=data:text/javascript,process.on('disconnect',()=>process.exit(1));process.channel.unref()";

const logFile = "server.log";
/** Relative to the member's working directory, because a socket's path has at most 108 bytes. */
const clientSocket = "client.sock";
const peerSocket = "peer.sock";
const clientUrl = `unix://${clientSocket}`;
export const peerUrl = `unix://${peerSocket}`;

/** The result of HashKV at the requested revision. */
interface TrialHash {
  /** The member's current revision. */
  readonly revision: number;
  readonly compactRevision: number;
  readonly hash: number;
}

/**
 * Uses only endpoints that need no authentication. The restored data may have authentication
 * enabled, and the trial restore has no password.
 */
export class TrialMember implements AsyncDisposable {
  readonly #options: TrialMemberOptions;
  readonly #dirFd: number;
  readonly #child: ChildProcess;
  readonly #gone: Promise<void>;
  #end: string | undefined;

  constructor(options: TrialMemberOptions) {
    this.#options = options;
    const { name, dir } = options;
    const [program, ...first] = options.command;
    this.#dirFd = openSync(dir, "r");
    const log = openSync(join(dir, logFile), "a", 0o600);
    const flags = [
      `--name=${name}`,
      `--data-dir=${options.dataDir}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${name}=${peerUrl}`,
      `--initial-cluster-token=${options.token}`,
      "--initial-cluster-state=existing",
      "--quota-backend-bytes=1099511627776",
      `--quoin-memory-bytes=${memoryBytes}`,
    ];
    // Do not pass on the environment: it holds the storage's credentials. Node itself may need
    // the library path.
    const { LD_LIBRARY_PATH } = process.env;
    this.#child = spawn(program, [dieWithParent, ...first, ...flags], {
      cwd: dir,
      env: { UV_THREADPOOL_SIZE: "8", LD_LIBRARY_PATH },
      stdio: ["ignore", log, log, "ipc"],
    });
    closeSync(log);
    this.#gone = new Promise((resolve) => {
      this.#child.once("error", (error) => {
        this.#end = error.message;
        resolve();
      });
      this.#child.once("exit", (code, signal) => {
        this.#end = signal ?? `exit code ${code}`;
        resolve();
      });
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Resolves when it answers a linearizable read. Rejects with BackupError DrillFailed. */
  async ready(nowMs: () => number): Promise<void> {
    const deadlineMs = nowMs() + this.#workMs;
    const { signal } = this.#options;
    for (;;) {
      throwIfInterrupted(signal);
      if (this.#end !== undefined) throw this.#failed(`ended (${this.#end})`);
      try {
        await ask(this.#at(clientSocket, "/readyz/linearizable_read"), "", askTimeoutMs, signal);
        return;
      } catch (error) {
        throwIfInterrupted(signal);
        if (nowMs() > deadlineMs) throw this.#failed(`does not answer: ${String(error)}`);
      }
      await backOff(pollMs, signal);
    }
  }

  /** Gets HashKV from the peer socket. Rejects with the request's error or the signal's reason. */
  async hashKv(revision: number): Promise<TrialHash> {
    const target = this.#at(peerSocket, "/members/hashkv");
    const question = JSON.stringify({ revision });
    const answer = await ask(target, question, this.#workMs, this.#options.signal);
    const { header, hash = 0, compact_revision: compactRevision = 0 } = JSON.parse(answer);
    return { revision: header?.revision ?? 0, compactRevision, hash };
  }

  /** Linux reaches the folder through its descriptor, which gives a short path however deep it is. */
  #at(socket: string, path: string): RequestOptions {
    const dir = process.platform === "linux" ? `/proc/self/fd/${this.#dirFd}` : this.#options.dir;
    return { socketPath: join(dir, socket), path };
  }

  get #workMs(): number {
    return workMs * Math.max(1, Math.ceil((this.#options.snapshotBytes ?? 0) / 2 ** 31));
  }

  #failed(what: string): BackupError {
    return new BackupError(
      "DrillFailed",
      `The member that was restored from the stored object ${what}; its last log line: ` +
        `${lastLine(join(this.#options.dir, logFile))}. The object is kept, not verified; do not rely on it.`,
    );
  }

  /** Kills the member. Its data is discarded, so it needs no clean shutdown. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#gone;
    closeSync(this.#dirFd);
  }
}

/** Sends a GET and returns the body. Rejects unless the status is 200. */
function ask(
  target: RequestOptions,
  body: string,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const ends = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
    const headers = { "content-length": Buffer.byteLength(body) };
    request({ ...target, signal: ends, headers, agent: false }, (response) => {
      let answer = "";
      response.setEncoding("utf8").on("data", (text: string) => {
        answer += text;
      });
      response.once("error", reject).once("end", () => {
        if (response.statusCode === 200) resolve(answer);
        else reject(new Error(`HTTP ${response.statusCode}: ${answer.trim().slice(0, 300)}`));
      });
    })
      .once("error", reject)
      .end(body);
  });
}

function lastLine(file: string): string {
  const text = readFileSync(file, "utf8").trimEnd();
  return text.slice(text.lastIndexOf("\n") + 1).slice(0, 500) || "none";
}
