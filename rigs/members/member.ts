// Runs etcd or Quoin as real server processes on loopback.

import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { closeSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Client, type TlsOptions } from "../../src/client/index.ts";
import { root } from "../checkout.ts";
import { freePorts } from "../network/free-ports.ts";
import { built, quoinEntry } from "../programs.ts";
import { firstRelease } from "../releases.ts";
import { Hopeless, until } from "../until.ts";
import { librariesOf, linkLibraries } from "./libraries.ts";
import { threadsEnvironment } from "./threads-environment.ts";

/** A program with etcd's flags. */
export interface Program {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
}

/** Our own server, from this checkout. */
export const quoin: Program = {
  name: "quoin",
  command: [join(root, "node_modules", ".bin", "node"), quoinEntry, "server"],
};

/** The folder of a Go tool from e2e/tools, built on demand. Undefined without Go. */
export function toolFolder(name: string): string | undefined {
  try {
    return execFileSync("bash", [join(root, "e2e", "tools", "build.sh"), name], {
      encoding: "utf8",
      stdio: ["ignore", "pipe", "inherit"],
    }).trim();
  } catch {
    return undefined;
  }
}

/** Real etcd: 3.7.4, or the release in another folder of e2e/tools. */
export function etcd(tool = "etcd"): Program | undefined {
  const folder = toolFolder(tool);
  return folder === undefined ? undefined : { name: "etcd", command: [join(folder, "etcd")] };
}

/** Why the first release cannot be unpacked, as in a shallow clone. False if it can. */
export function lacksHistory(): string | false {
  const { status } = spawnSync("git", ["cat-file", "-e", firstRelease], { cwd: root });
  return status !== 0 && "needs the git history: git fetch --unshallow";
}

/** Unpacks a commit into `folder`, and returns its root. */
export function unpack(commit: string, folder: string): string {
  const home = join(folder, "release");
  mkdirSync(home);
  const sources = execFileSync("git", ["archive", commit, "src", "package.json"], {
    cwd: root,
    maxBuffer: 64 << 20,
  });
  execFileSync("tar", ["-x", "-C", home], { input: sources });
  linkLibraries(commit, home);
  return home;
}

/**
 * The module that starts the programs of a release. In a run, the first caller builds the release's own
 * bundle, and the others wait for it. A file that runs alone unpacks the sources into `folder`.
 */
export function releasedEntry(folder: string, commit = firstRelease): string {
  if (built === undefined) return join(unpack(commit, folder), "src", "bin", "quoin.ts");
  const home = join(built, `release-${commit}`);
  mkdirSync(home, { recursive: true });
  // The npm package's form builds four times as fast. The first release lacks it.
  const form = commit === firstRelease ? "" : "--external-packages";
  const script = `test -e "$0/done" && exit
    git archive "$1" $(git ls-tree --name-only "$1" src tools/bundle package.json tsconfig.json) | tar -xC "$0"
    cd "$0"; shift; mkdir -p node_modules; ln -sf "$@" node_modules; npm run -s bundle -- ${form}; touch done`;
  execFileSync("flock", [home, "sh", "-ec", script, home, commit, ...librariesOf(commit)], {
    cwd: root,
  });
  return join(home, "dist", "bin", "quoin.js");
}

/** The server of a release. */
export function released(folder: string, commit = firstRelease): Program {
  return { name: "release", command: [quoin.command[0], releasedEntry(folder, commit), "server"] };
}

/** Selects the program under test: "etcd", "quoin" (the default) or a command line. */
export function programNamed(name: string | undefined): Program | undefined {
  if (name === undefined || name === "quoin") return quoin;
  if (name === "etcd") return etcd();
  return { name: "subject", command: name.split(" ") as [string, ...string[]] };
}

/** The variables that programs under test inherit: PATH, V8's compile cache, the runner's mark and `threadsEnvironment`. */
export function bareEnvironment(): NodeJS.ProcessEnv {
  const { PATH = "", NODE_COMPILE_CACHE, TEST_MARK } = process.env;
  const ofRunner = {
    ...(NODE_COMPILE_CACHE && { NODE_COMPILE_CACHE }),
    ...(TEST_MARK && { TEST_MARK }),
  };
  // A test that forgets its fake credentials must not make AWS's library ask the machine's metadata server.
  return { PATH, AWS_EC2_METADATA_DISABLED: "true", ...ofRunner, ...threadsEnvironment() };
}

export interface MemberOptions {
  readonly program: Program;
  readonly name: string;
  /** Holds the data directory and the log. */
  readonly folder: string;
  /** Default: `NAME.data` in `folder`. */
  readonly dataDir?: string;
  /** The working directory. Default: the checkout. */
  readonly cwd?: string;
  /** As in a URL; default 127.0.0.1. */
  readonly host?: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** `name=url` of all members. */
  readonly initialCluster: string;
  /** They come last, so they override the flags that the other options give. */
  readonly flags?: readonly string[];
  /** TLS settings for clients. If set, all URLs are https and `flags` must name the TLS files. */
  readonly tls?: TlsOptions;
  /** Variables beside those of `bareEnvironment`. */
  readonly env?: Readonly<Record<string, string>>;
}

/** One server process, restartable on its data. */
export class Member implements AsyncDisposable {
  readonly name: string;
  readonly endpoint: string;
  readonly peerUrl: string;
  readonly dataDir: string;
  readonly logFile: string;
  readonly #options: MemberOptions;
  #child: ChildProcess | undefined;
  #exit: Promise<number | null> = Promise.resolve(null);
  #killedBy: NodeJS.Signals | null = null;

  constructor(options: MemberOptions) {
    this.#options = options;
    this.name = options.name;
    const scheme = options.tls === undefined ? "http" : "https";
    const { host = "127.0.0.1" } = options;
    this.endpoint = `${scheme}://${host}:${options.clientPort}`;
    this.peerUrl = `${scheme}://${host}:${options.peerPort}`;
    this.dataDir = options.dataDir ?? join(options.folder, `${options.name}.data`);
    this.logFile = join(options.folder, `${options.name}.log`);
    mkdirSync(options.folder, { recursive: true });
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get running(): boolean {
    return this.#child !== undefined;
  }

  /** `change` applies to this start only. */
  start(change: Partial<Pick<MemberOptions, "program" | "flags" | "env">> = {}): void {
    if (this.#child !== undefined) throw new Error(`${this.name} is already running`);
    const o = { ...this.#options, ...change };
    const peer = this.peerUrl;
    const [file, ...first] = o.program.command;
    const args = [
      ...first,
      `--name=${o.name}`,
      `--data-dir=${this.dataDir}`,
      `--listen-client-urls=${this.endpoint}`,
      `--advertise-client-urls=${this.endpoint}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=${o.initialCluster}`,
      "--initial-cluster-state=new",
      ...(o.flags ?? []),
    ];
    const log = openSync(this.logFile, "a");
    const child = spawn(file, args, {
      cwd: o.cwd ?? root,
      env: { ...bareEnvironment(), ...o.env },
      stdio: ["ignore", log, log],
    });
    closeSync(log);
    this.#child = child;
    this.#exit = new Promise((resolve) => {
      const gone = (code: number | null, signal: NodeJS.Signals | null = null): void => {
        this.#killedBy = signal;
        if (this.#child === child) this.#child = undefined;
        children.delete(child);
        resolve(code);
      };
      child.once("exit", gone);
      child.once("error", () => gone(null));
    });
    children.add(child);
  }

  /** Sends a signal to the process, which may be stopped or gone. */
  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /** Ends the process and waits until it is gone; SIGKILL after `timeoutMs`. */
  async stop(signal: NodeJS.Signals = "SIGTERM", timeoutMs = 10_000): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    child.kill(signal);
    const timer = setTimeout(() => child.kill("SIGKILL"), timeoutMs);
    await this.#exit;
    clearTimeout(timer);
  }

  /** Resolves when the process has ended: its exit code, null where a signal killed it. */
  ended(): Promise<number | null> {
    return this.#exit;
  }

  /** The signal that last killed the process. Null if it exited. */
  get killedBy(): NodeJS.Signals | null {
    return this.#killedBy;
  }

  /** A client for only this member, with long timeouts for busy machines. */
  client(options: { readonly tls?: TlsOptions; readonly dialTimeoutMs?: number } = {}): Client {
    const tls = options.tls ?? this.#options.tls;
    return new Client({
      endpoints: [this.endpoint],
      requestTimeoutMs: 60_000,
      ...options,
      ...(tls === undefined ? {} : { tls }),
    });
  }

  /** Resolves when a linearizable read is answered. Throws with the end of the log otherwise. */
  async ready(timeoutMs = 60_000): Promise<void> {
    using client = this.client({ dialTimeoutMs: 500 });
    const isServing = async (): Promise<unknown> => {
      if (!this.running) throw new Hopeless(`${this.name} has ended\n${this.logTail()}`);
      return client.kv.get("ready", { timeoutMs: 1000 });
    };
    try {
      await until(`${this.name} to serve`, isServing, timeoutMs / 1000);
    } catch (error) {
      if (error instanceof Hopeless) throw error;
      throw new Error(`${(error as Error).message}\n${this.logTail()}`);
    }
  }

  /** Like `ready`, and waits for the storage's version. A new etcd sets it up to 4 s after it begins to serve. */
  async versioned(): Promise<void> {
    await this.ready();
    using client = this.client();
    await until(`${this.name} to set its storage version`, async () => {
      const { version, storageVersion } = await client.maintenance.status(this.endpoint);
      return storageVersion === version.replace(/\d+$/, "0");
    });
  }

  /** Transfers leadership to this member, and waits until it reports itself as leader. */
  async lead(members: readonly Member[]): Promise<void> {
    const { tls } = this.#options;
    const endpoints = members.filter((m) => m.running).map((m) => m.endpoint);
    using client = new Client({ endpoints, ...(tls && { tls }) });
    await until(`${this.name} to lead`, async () => {
      const status = await client.maintenance.status(this.endpoint);
      const self = status.header!.memberId;
      if (status.leader === self) return true;
      // A transfer may fail while the member's log is behind.
      await client.maintenance.moveLeader(self);
      return false;
    });
  }

  /** The output of all its starts. */
  log(): string {
    try {
      return readFileSync(this.logFile, "utf8");
    } catch {
      return "(no log)";
    }
  }

  logTail(lines = 40): string {
    return this.log().trimEnd().split("\n").slice(-lines).join("\n");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal("SIGCONT");
    await this.stop("SIGKILL");
  }
}

/** No child outlives the test process, whatever ends it. */
const children = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

/** Members of a new cluster, not started. */
export async function createMembers(
  program: Program,
  folder: string,
  count: number,
  flags: readonly string[] = [],
): Promise<Member[]> {
  const ports = await freePorts(count * 2);
  const peer = (i: number): number => ports[count + i] as number;
  const names = Array.from({ length: count }, (_, i) => `m${i + 1}`);
  const initialCluster = names.map((n, i) => `${n}=http://127.0.0.1:${peer(i)}`).join(",");
  return names.map(
    (name, i) =>
      new Member({
        program,
        name,
        folder,
        clientPort: ports[i] as number,
        peerPort: peer(i),
        initialCluster,
        flags,
      }),
  );
}
