/**
 * Finds the members of the archived cluster, and holds the connections to them.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { isDeepStrictEqual } from "node:util";
import { ArchiveClient, type quoinpb } from "../../client/archive/index.ts";
import {
  Client,
  connectionProblem,
  isEtcdError,
  parseEndpoint,
  RpcError,
  type TlsOptions,
} from "../../client/index.ts";
import { hexId, memberId } from "../../core/types.ts";
import { messageOf } from "../../lib/caught.ts";
import type { ArchiveContents, ArchiveStore } from "../archive/index.ts";
import {
  isDenied,
  type MemberView,
  readLinearizably,
  readTlsFiles,
  viewOf,
} from "../cluster/choose-member.ts";
import {
  askTimeoutMs,
  hasEntry,
  type JoinedAncestry,
  joinedAncestry,
  probe,
} from "../cluster/log.ts";
import { BackupError } from "../errors.ts";
import { type Identified, identify } from "../identity/find.ts";
import type { ArchiveOptions } from "../options.ts";
import type { Clocks } from "./times.ts";

/** The flow-control window. It limits the bytes that a member has sent and the archiver has not read. */
const receiveWindowBytes = 2 * 2 ** 20;

export interface SeenMember extends MemberView {
  readonly term: number;
}

/** The result of asking all members for their status once. */
export interface ClusterSurvey {
  readonly clusterId: bigint;
  /** The present members that answered: the leader, then the others by their applied index. */
  readonly members: readonly SeenMember[];
  readonly leader: SeenMember | undefined;
  /** The names of the members that did not answer. */
  readonly silent: readonly string[];
}

/** The cluster refuses the login. Its error is the same for a wrong password and for an unknown user. */
export class PasswordRefused extends Error {}

export class Members implements Disposable {
  /** The endpoints that run etcd or an older release, as of the last Keep. A snapshot from there is no base. */
  unsupported: readonly string[] = [];
  readonly clocks: Clocks;
  readonly #options: ArchiveOptions;
  readonly #signal: AbortSignal;
  #client: Client | undefined;
  #tls: TlsOptions | undefined;
  /** Advertised URLs of the members that no given endpoint has led to. */
  #discovered: readonly string[] = [];
  /** The member that each given endpoint led to last. */
  readonly #given = new Map<string, bigint>();

  constructor(options: ArchiveOptions, clocks: Clocks, signal: AbortSignal) {
    this.clocks = clocks;
    this.#options = options;
    this.#signal = signal;
  }

  /** Call `survey` first. */
  get archive(): ArchiveClient {
    return new ArchiveClient(this.#client as Client);
  }

  get endpoints(): readonly string[] {
    return [...new Set([...this.#options.endpoints, ...this.#discovered])];
  }

  /**
   * Asks all members. Without --cluster-id, `known` is the cluster to stay with while any of its
   * members answers. Rejects if no member of an acceptable cluster answers.
   */
  async survey(known: bigint | undefined): Promise<ClusterSurvey> {
    const client = this.#connect();
    const answers = await Promise.allSettled(this.endpoints.map((it) => this.#ask(client, it)));
    const seen = answers.flatMap((it) => (it.status === "fulfilled" ? [it.value] : []));
    if (seen.length === 0)
      throw noAnswerError(answers.map((it) => (it as PromiseRejectedResult).reason));
    const given = seen.filter(({ endpoint }) => this.#options.endpoints.includes(endpoint));
    for (const member of given) this.#given.set(member.endpoint, member.memberId);
    const clusterId = this.#choose(seen, given, known);
    const own = seen.filter((it) => it.clusterId === clusterId).sort(leaderFirst);
    const [best] = own as [SeenMember];
    const listed = await this.#list(client, best);
    // A member that was removed may still run, with a log that the cluster has left behind.
    const members = own.filter(
      (member, at) =>
        (member === best || listed.some(({ id }) => id === member.memberId)) &&
        own.findIndex((other) => other.memberId === member.memberId) === at,
    );
    const silent = listed.filter(({ id }) => !members.some((it) => it.memberId === id));
    return {
      clusterId,
      members,
      leader: best.isLeader ? best : undefined,
      silent: silent.map(({ id, name }) => name || hexId(id)),
    };
  }

  /** Resolves once the member has applied all that its cluster has committed. Rejects without a quorum. */
  async catchUp({ endpoint }: SeenMember): Promise<void> {
    await readLinearizably(this.#client as Client, this.#call(endpoint));
  }

  /** Rejects without a quorum. */
  async handover({ endpoint }: SeenMember): Promise<quoinpb.Handover | undefined> {
    return (await this.archive.handover(endpoint, {}, this.#call(endpoint))).handover;
  }

  /** Whether the cluster has committed exactly this entry. Undefined if the member does not know. */
  hasEntry(endpoint: string, entry: quoinpb.Position): Promise<boolean | undefined> {
    return hasEntry(this.#client as Client, endpoint, entry, this.#signal);
  }

  /**
   * The histories for which any member has a hold, and those that its data descends from. Undefined
   * if their release does not report that. Rejects if none answers.
   */
  async ancestry({ members }: ClusterSurvey): Promise<JoinedAncestry | undefined> {
    const asked = members.map(({ endpoint }) => probe(this.#client as Client, endpoint));
    const answers = await Promise.allSettled(asked);
    const values = answers.flatMap((it) => (it.status === "fulfilled" ? [it.value] : []));
    if (values.length === 0) await asked[0];
    return joinedAncestry(values);
  }

  /** The cluster's identity, for the origin of a history that begins on this member. */
  async identify(
    seen: SeenMember,
    store: ArchiveStore,
    contents: ArchiveContents,
  ): Promise<Identified["origin"]> {
    const member = { ...seen, possiblyStale: false };
    const asked = { client: this.#client as Client, member, store, signal: this.#signal };
    return (await identify(this.#options, contents, { ...asked, nowMs: Date.now })).origin;
  }

  [Symbol.dispose](): void {
    this.#client?.close();
  }

  /** Renewed certificate files replace the client, which ends its streams. */
  #connect(): Client {
    const { endpoints, tls: files, user } = this.#options;
    const tls = files && readTlsFiles(files);
    if (this.#client !== undefined && isDeepStrictEqual(tls, this.#tls)) return this.#client;
    this.#client?.close();
    this.#tls = tls;
    this.#client = new Client({
      endpoints,
      receiveWindowBytes,
      ...(tls && { tls }),
      ...(user && { user }),
    });
    return this.#client;
  }

  #call(endpoint: string): { endpoint: string; timeoutMs: number; signal: AbortSignal } {
    return { endpoint, timeoutMs: askTimeoutMs, signal: this.#signal };
  }

  async #ask(client: Client, endpoint: string): Promise<SeenMember> {
    // Unlike a request, this does not wait for a member that refuses the connection.
    await client.connect(this.#call(endpoint));
    const status = await client.maintenance.status(endpoint, this.#call(endpoint));
    return { ...viewOf(endpoint, status), term: Number(status.raftTerm) };
  }

  /**
   * Chooses the cluster to archive. A discovered address may now belong to an unrelated cluster, so
   * only the user's endpoints can switch the archiver to another one.
   */
  #choose(
    seen: readonly SeenMember[],
    given: readonly SeenMember[],
    known: bigint | undefined,
  ): bigint {
    const pinned = this.#options.clusterId;
    const wanted = pinned ?? known;
    if (wanted !== undefined && seen.some((it) => it.clusterId === wanted)) return wanted;
    const [only, second] = new Set(given.map((it) => it.clusterId));
    if (pinned === undefined && only !== undefined && second === undefined) return only;
    const who = seen.map((it) => `${it.endpoint} of cluster ${hex(it.clusterId)}`).join(", ");
    throw new BackupError(
      "ClusterUnreachable",
      wanted === undefined
        ? `The endpoints do not belong to one cluster: ${who}. Set --cluster-id, or correct --endpoints.`
        : `No member of cluster ${hex(wanted)} answers, only ${who}. Check whether the cluster was replaced.`,
    );
  }

  async #list(client: Client, { endpoint }: SeenMember) {
    const { members } = await client.cluster.memberList({
      ...this.#call(endpoint),
      linearizable: false,
    });
    const reached = new Set(this.#given.values());
    // The password must not go to a plain port if the user asked for TLS.
    const hasSameScheme = (url: string): boolean =>
      this.#isSecure(url) === this.#isSecure(endpoint);
    this.#discovered = members
      .filter(({ id }) => !reached.has(id))
      .flatMap(({ clientURLs }) => clientURLs.find(hasSameScheme) ?? []);
    return members;
  }

  #isSecure(endpoint: string): boolean {
    const { secure } = parseEndpoint(endpoint);
    return secure === "optional" ? this.#tls !== undefined : secure;
  }
}

const hex = (id: bigint): string => hexId(memberId(id));

/**
 * A leader that was cut off still reports itself as leader for a while. Its term is older than the
 * real leader's.
 */
const leaderFirst = (a: SeenMember, b: SeenMember): number =>
  Number(b.isLeader) - Number(a.isLeader) || b.term - a.term || b.applied - a.applied;

/** A failed call to a member, with its address. */
export function problemOf(error: unknown): string {
  if (!(error instanceof RpcError)) return messageOf(error);
  if (isDenied(error)) {
    return (
      `The cluster refuses the archiver (${error.message}). It needs a user with the role root: set ` +
      "spec.auth of the EtcdCluster, or $BACKUP_USER and $BACKUP_PASSWORD."
    );
  }
  return connectionProblem(error) ?? `${error.endpoint}: ${error.message}`;
}

function noAnswerError(errors: readonly unknown[]): Error {
  const denial = errors.find(isDenied);
  if (isEtcdError(denial, "AuthFailed")) return new PasswordRefused(problemOf(denial));
  if (denial !== undefined) return new BackupError("AccessDenied", problemOf(denial));
  const problems = [...new Set(errors.map(problemOf))].join("; ");
  return new BackupError("ClusterUnreachable", `No member answers (${problems}).`);
}
