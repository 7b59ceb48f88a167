// The members of one round: starts them, changes the membership, and waits for their recovery.

import { existsSync, readFileSync } from "node:fs";
import { Hopeless, until } from "../../rigs/until.ts";
import { type EtcdErrorCode, isEtcdError, type rpcpb } from "../../src/client/index.ts";
import { catchUpSeconds, checkBound, mib } from "./check-members.ts";
import type { Counts } from "./counts.ts";
import { Finding } from "./history.ts";
import { Host, type Kind, removeClockFiles, type Site } from "./host.ts";

export class Cluster implements AsyncDisposable {
  /** The current members. */
  readonly hosts: Host[] = [];
  readonly site: Site;
  readonly #counts: Counts;
  /** Every host of the round, including removed ones. */
  readonly #created: Host[] = [];
  #token = "storm";

  constructor(site: Site, counts: Counts) {
    this.site = site;
    this.#counts = counts;
  }

  async start(kinds: readonly Kind[]): Promise<void> {
    for (const kind of kinds) this.hosts.push(await this.#create(kind));
    for (const host of this.hosts) host.bootstrap(this.hosts, "new", this.#token);
    await this.serving();
  }

  /**
   * Replaces all members with one new Quoin member, which begins a new cluster. `prepare` writes
   * its data directory while the old disks still exist.
   */
  async replace(prepare: (host: Host, token: string) => Promise<void>): Promise<Host> {
    const host = await this.#create("quoin");
    this.#token = `storm-${host.name}`;
    await prepare(host, this.#token);
    const former = this.hosts.splice(0, this.hosts.length, host);
    await Promise.all(former.map((it) => it[Symbol.asyncDispose]()));
    host.bootstrap(this.hosts, "new", this.#token);
    await this.serving();
    return host;
  }

  /** Deletes all keys and their history. Returns the revision, which every member has applied. */
  async clear(): Promise<number> {
    const { kv } = this.hosts[0]!.direct;
    // A repeated compaction would not wait for the first one, so one attempt gets all the time.
    // After the abandoned ranges, the pauses between batches of 20 rows alone take 100 s.
    const timeoutMs = 2 * catchUpSeconds * 1000;
    await this.waitFor("all keys to be deleted", () => kv.delete("", { prefix: true, timeoutMs }));
    const revision = await this.serving();
    const compact = (): Promise<unknown> => kv.compact(revision, { physical: true, timeoutMs });
    await this.ensure("a compaction", compact, "Compacted");
    return revision;
  }

  ofKind(kind: Kind): Host[] {
    return this.hosts.filter((host) => host.kind === kind);
  }

  /** Like `until`, but a missed deadline or the end of a member of `among` becomes a Finding. */
  async waitFor<T>(
    what: string,
    look: () => Promise<T | undefined | false>,
    among: readonly Host[] = this.hosts,
  ): Promise<T> {
    const ended = (): Host | undefined => among.find(({ member }) => !member.running);
    const lookWhileRunning = (): Promise<T | undefined | false> =>
      ended() === undefined ? look() : Promise.reject(new Hopeless());
    try {
      return await until(what, lookWhileRunning, catchUpSeconds);
    } catch (error) {
      const host = ended();
      if (host !== undefined) throw await host.exitFinding();
      const logs = this.hosts.flatMap(({ label, member }) => [`${label}:`, member.logTail(4)]);
      throw new Finding("progress", (error as Error).message, logs.join("\n").split("\n"));
    }
  }

  /** Repeats a request until it succeeds. The error `done` means that it has succeeded before. */
  async ensure(
    what: string,
    request: () => Promise<unknown>,
    done?: EtcdErrorCode,
    among?: readonly Host[],
  ): Promise<void> {
    const attempt = (): Promise<unknown> =>
      request().catch((error: unknown) => {
        if (done === undefined || !isEtcdError(error, done)) throw error;
        return true;
      });
    await this.waitFor(what, attempt, among);
  }

  /** Waits until every member answers a linearizable read. Returns the highest revision. */
  async serving(): Promise<number> {
    const revisions = await Promise.all(
      this.hosts.map((host) =>
        this.waitFor(`${host.label} to serve`, async () => {
          const { header } = await host.direct.kv.get("ready", { timeoutMs: 3000 });
          removeClockFiles(host.member.pid);
          return header?.revision;
        }),
      ),
    );
    return Math.max(...revisions);
  }

  leader(): Promise<Host> {
    return this.waitFor("a leader", async () => {
      for (const host of this.hosts) {
        const { leader, header } = await host.direct.maintenance.status(host.member.endpoint);
        if (leader === header?.memberId) return host;
      }
      return undefined;
    });
  }

  /** Adds a learner and promotes it. */
  async add(kind: Kind): Promise<void> {
    const { cluster } = (await this.leader()).direct;
    const host = await this.#create(kind);
    await this.#change(
      `${host.label} to be added`,
      host,
      (entry) => entry !== undefined,
      () => cluster.memberAdd([host.peerUrl], { learner: true }),
    );
    const voters = [...this.hosts];
    this.hosts.push(host);
    host.bootstrap(this.hosts, "existing", this.#token);
    await this.#change(
      `${host.label} to catch up and be promoted`,
      host,
      (entry) => entry?.isLearner === false,
      // A follower cannot forward a promotion in the name of a certificate's user.
      async (entry) => (await this.leader()).direct.cluster.memberPromote(entry!.id),
      voters,
    );
  }

  async remove(host: Host): Promise<void> {
    this.checkMemory();
    this.hosts.splice(this.hosts.indexOf(host), 1);
    const { cluster } = this.hosts[0]!.direct;
    await this.#change(
      `${host.label} to be removed`,
      host,
      (entry) => entry === undefined,
      (entry) => cluster.memberRemove(entry!.id),
    );
    await host[Symbol.asyncDispose]();
  }

  /** Throws a Finding if a Quoin process has exceeded its memory since it started. */
  checkMemory(): void {
    for (const host of this.ofKind("quoin")) {
      const bytes = host.peakMemoryBytes();
      this.#counts.peak("memory of a Quoin member, MiB", bytes / mib);
      checkBound("memory", host.label, bytes);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#created.map((host) => host[Symbol.asyncDispose]()));
    for (const { member } of this.#created.filter((host) => existsSync(host.member.logFile))) {
      const log = readFileSync(member.logFile, "utf8");
      const count = (text: string): number => log.split(text).length - 1;
      this.#counts.add("Effects", "snapshot installs begun", count('"applying snapshot"'));
      this.#counts.add("Effects", "leaders elected", count("became leader"));
    }
  }

  async #create(kind: Kind): Promise<Host> {
    const host = await Host.create(this.site, `m${this.#created.length + 1}`, kind);
    this.#created.push(host);
    return host;
  }

  /** Repeats the request until all `voters` list the host as `isDone` expects. */
  async #change(
    what: string,
    host: Host,
    isDone: (entry: rpcpb.Member | undefined) => boolean,
    request: (entry: rpcpb.Member | undefined) => Promise<unknown>,
    voters: readonly Host[] = this.hosts,
  ): Promise<void> {
    await this.waitFor(what, async () => {
      for (const { direct } of voters) {
        const { members } = await direct.cluster.memberList({ timeoutMs: 3000 });
        const entry = members.find(({ peerURLs }) => peerURLs.includes(host.peerUrl));
        if (isDone(entry)) continue;
        await request(entry);
        return false;
      }
      return true;
    });
  }
}
