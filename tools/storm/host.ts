// One member of a storm, with its own disk, wall clock and failpoints.

import fs from "node:fs";
import { join } from "node:path";
import { LoopDisk } from "../../rigs/machine/loop-disk.ts";
import { Member, type Program } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import type { Network } from "../../rigs/network/network.ts";
import { until } from "../../rigs/until.ts";
import { Client } from "../../src/client/index.ts";
import type { FaultPoint } from "../../src/ports/index.ts";
import type { Certificates, User } from "./certificates.ts";
import { memoryBytes, mib, quotaBytes, volumeBytes } from "./check-members.ts";
import { Finding } from "./history.ts";

/** This checkout, real etcd, or Quoin's first release. */
export type Kind = "quoin" | "etcd" | "release";

/** What all hosts of a round share. */
export interface Site {
  readonly folder: string;
  readonly network: Network;
  readonly programs: Readonly<Record<Kind, Program>>;
  /** The path of libfaketime, if it is installed. */
  readonly faketime: string | undefined;
  readonly flags: readonly string[];
  /** Set in a round with TLS and authentication. */
  readonly certificates: Certificates | undefined;
}

/** In a round with authentication, the client shows the user's certificate. */
export function newClient({ certificates }: Site, endpoint: string, user: User = "root"): Client {
  const tls = certificates?.users[user];
  return new Client({ endpoints: [endpoint], requestTimeoutMs: 10_000, ...(tls && { tls }) });
}

type Ports = Readonly<Record<"client" | "peer" | "failpoints", number>>;

/** etcd allocates WAL segments of 64 MB in advance. */
const etcdVolumeBytes = 768 * mib;
const httpTimeoutMs = 60_000;

/** The processes for which libfaketime may have files in /dev/shm. A killed process leaves them. */
const clockUsers = new Set<number | undefined>();
process.on("exit", () => clockUsers.forEach(removeClockFiles));

/** A process that has started or ended no longer needs the files. */
export function removeClockFiles(pid: number | undefined): void {
  if (!clockUsers.delete(pid)) return;
  for (const name of ["faketime_shm", "sem.faketime_sem"]) {
    fs.rmSync(`/dev/shm/${name}_${pid}`, { force: true });
  }
}

export class Host implements AsyncDisposable {
  readonly name: string;
  /** The URLs of the member's proxies. */
  readonly peerUrl: string;
  readonly clientUrl: string;
  /** A client that bypasses the proxy, for the storm's own requests. */
  readonly direct: Client;
  /** The program of the next start. */
  kind: Kind;
  readonly #site: Site;
  readonly #ports: Ports;
  readonly #disk: LoopDisk;
  readonly #clockFile: string;
  #member: Member;
  #initial = { cluster: "", state: "new", token: "" };

  static async create(site: Site, name: string, kind: Kind): Promise<Host> {
    const [client = 0, peer = 0, failpoints = 0, ...proxies] = await freePorts(5);
    const clientUrl = await site.network.listen(name, "client", proxies[0]!, client);
    const peerUrl = await site.network.listen(name, "peer", proxies[1]!, peer);
    const host = new Host(site, name, kind, { client, peer, failpoints }, { clientUrl, peerUrl });
    await host.#mount();
    return host;
  }

  private constructor(
    site: Site,
    name: string,
    kind: Kind,
    ports: Ports,
    urls: { readonly clientUrl: string; readonly peerUrl: string },
  ) {
    this.name = name;
    this.kind = kind;
    this.peerUrl = urls.peerUrl;
    this.clientUrl = urls.clientUrl;
    this.#site = site;
    this.#ports = ports;
    this.#clockFile = join(site.folder, `${name}.clock`);
    fs.writeFileSync(this.#clockFile, "+0");
    const diskFolder = fs.mkdtempSync(join(site.folder, "disk-"));
    this.#disk = new LoopDisk(diskFolder, kind === "etcd" ? etcdVolumeBytes : volumeBytes);
    this.#member = this.#buildMember();
    this.direct = newClient(site, this.#member.endpoint);
  }

  get label(): string {
    return `${this.name} (${this.kind})`;
  }

  /** The current or last process. */
  get member(): Member {
    return this.#member;
  }

  /** Starts the member for the first time. `hosts` includes it. */
  bootstrap(hosts: readonly Host[], state: "new" | "existing", token: string): void {
    const cluster = hosts.map((it) => `${it.name}=${it.peerUrl}`).join(",");
    this.#initial = { cluster, state, token };
    this.start();
  }

  /** `flags` override the round's flags until the next start. */
  start(flags: readonly string[] = []): void {
    if (this.#member.running) throw new Error(`${this.name} is already running`);
    this.#member = this.#buildMember(flags);
    this.#member.start();
    if (this.kind !== "quoin") return;
    const { pid } = this.#member;
    clockUsers.add(pid);
    void this.#member.ended().then(() => removeClockFiles(pid));
  }

  /** Describes the end of a process that should not have ended in this way. */
  async exitFinding(): Promise<Finding> {
    const member = this.#member;
    const how = member.killedBy ?? `exit code ${await member.ended()}`;
    return new Finding("exit", `${this.label} ended with ${how}`, member.logTail(8).split("\n"));
  }

  /** Drops what the stopped member has not synced. */
  async losePower(): Promise<void> {
    this.#disk.cutPower(this.#member.dataDir);
    await this.#disk.down();
    await this.#mount();
  }

  /** Blocks all writes to the disk until the result is disposed, or until this process ends. */
  async freezeDisk(): Promise<AsyncDisposable> {
    // The limit is above all deadlines, so that no thaw can rescue a check.
    await this.#disk.freeze(3600);
    return { [Symbol.asyncDispose]: () => this.#disk.thaw() };
  }

  /** Sets the wall clock's offset from real time, and waits until the member shows it. */
  async setClock(offsetSeconds: number): Promise<void> {
    fs.writeFileSync(`${this.#clockFile}.new`, `${offsetSeconds < 0 ? "" : "+"}${offsetSeconds}`);
    fs.renameSync(`${this.#clockFile}.new`, this.#clockFile);
    await until(`the clock of ${this.name} to jump`, async () => {
      const { date } = await this.#askFailpoints("GET", "");
      return Math.abs((Date.parse(date) - Date.now()) / 1000 - offsetSeconds) < 30;
    });
  }

  /** `terms` is in gofail's syntax. */
  async setFailpoint(point: FaultPoint, terms: string): Promise<void> {
    await this.#askFailpoints("PUT", point, terms);
  }

  /** Returns how often the member passed the failpoint. Rejects if the member has ended. */
  async clearFailpoint(point: FaultPoint): Promise<number> {
    const { text } = await this.#askFailpoints("GET", `${point}/count`);
    await this.#askFailpoints("DELETE", point);
    return Number(text);
  }

  /** The peak resident memory of the current process, or 0 if there is none. */
  peakMemoryBytes(): number {
    const { pid } = this.#member;
    if (pid === undefined) return 0;
    const status = fs.readFileSync(`/proc/${pid}/status`, "utf8");
    return 1024 * Number(/^VmHWM:\s*(\d+) kB/m.exec(status)?.[1] ?? 0);
  }

  diskBytes(): number {
    const { blocks, bfree, frsize } = fs.statfsSync(this.#member.dataDir);
    return (blocks - bfree) * frsize;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.direct.close();
    await this.#member[Symbol.asyncDispose]();
    await this.#disk.down();
  }

  async #mount(): Promise<void> {
    fs.rmSync(this.#member.dataDir, { force: true });
    fs.symlinkSync(await this.#disk.up(), this.#member.dataDir);
  }

  async #askFailpoints(
    method: string,
    path: string,
    body?: string,
  ): Promise<{ text: string; date: string }> {
    const response = await fetch(`http://127.0.0.1:${this.#ports.failpoints}/${path}`, {
      method,
      body: body ?? null,
      // A kept connection may belong to a process that has ended.
      headers: { connection: "close" },
      signal: AbortSignal.timeout(httpTimeoutMs),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} of failpoint ${path} failed: ${text}`);
    return { text, date: response.headers.get("date") ?? "" };
  }

  #buildMember(lastFlags: readonly string[] = []): Member {
    const { folder, programs, flags, certificates } = this.#site;
    const { name, command } = programs[this.kind];
    return new Member({
      // The kernel ends the member if the storm is killed.
      program: { name, command: ["setpriv", "--pdeathsig", "KILL", ...command] },
      name: this.name,
      folder,
      clientPort: this.#ports.client,
      peerPort: this.#ports.peer,
      initialCluster: this.#initial.cluster,
      flags: [
        ...flags,
        ...(certificates?.flags ?? []),
        `--initial-advertise-peer-urls=${this.peerUrl}`,
        `--initial-cluster-state=${this.#initial.state}`,
        `--initial-cluster-token=${this.#initial.token}`,
        `--quota-backend-bytes=${this.kind === "etcd" ? etcdVolumeBytes / 3 : quotaBytes}`,
        ...(this.kind === "quoin" ? [`--quoin-memory-bytes=${memoryBytes}`] : []),
        // Under load, a follower of the first release can need one snapshot after another.
        ...(this.kind === "release" ? ["--snapshot-catchup-entries=5000"] : []),
        ...lastFlags,
      ],
      ...(certificates && { tls: certificates.users.root }),
      env: this.kind === "quoin" ? this.#quoinEnvironment() : {},
    });
  }

  #quoinEnvironment(): Record<string, string> {
    const failpoints = { GOFAIL_HTTP: `127.0.0.1:${this.#ports.failpoints}` };
    if (this.#site.faketime === undefined) return failpoints;
    return {
      ...failpoints,
      LD_PRELOAD: this.#site.faketime,
      FAKETIME_TIMESTAMP_FILE: this.#clockFile,
      FAKETIME_CACHE_DURATION: "1",
      FAKETIME_DONT_FAKE_MONOTONIC: "1",
      FAKETIME_FORCE_MONOTONIC_FIX: "0",
      NO_FAKE_STAT: "1",
    };
  }
}
