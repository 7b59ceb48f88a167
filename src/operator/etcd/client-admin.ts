/**
 * EtcdAdmin on the v3 client: one connection per member, kept while it is used.
 *
 * admin.ts has each method's contract. A page is a JSON document that a member serves over HTTP
 * without a login, such as /quoin/log.
 *
 * Terms: src/operator/DESIGN.md#terms
 */

import { isDeepStrictEqual } from "node:util";
import type { WantedAccess } from "../../backup/index.ts";
import { ArchiveClient, quoinpb, refusalOf } from "../../client/archive/index.ts";
import { type Client, isEtcdError, type RpcError } from "../../client/index.ts";
import { QuotasClient } from "../../client/tenants/index.ts";
import { hexId, memberId } from "../../core/types.ts";
import { messageOf } from "../../lib/caught.ts";
import { isTooOld } from "../../lib/version.ts";
import type { Clock } from "../../ports/index.ts";
import {
  AccessDenied,
  type ChangeResult,
  type DialTls,
  type DigestRequest,
  type EtcdAdmin,
  type EtcdMemberList,
  type EtcdStatus,
  type HandoverRecord,
  type MemberQuota,
  type MemberUser,
  type QuotaList,
  type SeedAccess,
  type SeedChanges,
  type SourceSurvey,
} from "./admin.ts";
import { BoundedClient } from "./bounded-client.ts";
import { askDigest, readDigest } from "./digest.ts";
import {
  answeredStatus,
  isInFirstCopy,
  pageFacts,
  pageStatus,
  sicknessOf,
} from "./member-status.ts";
import { page } from "./page.ts";
import { prepareSeedAccess, readSeedAccess, type SeedLogin } from "./seed-access.ts";
import { surveySource } from "./survey.ts";

const unusedMs = 120_000;
const timeoutMs = 3_000;

export class ClientAdmin implements EtcdAdmin {
  readonly #clock: Clock;
  readonly #clients = new Map<string, { readonly client: Client; usedMs: number }>();
  /** Quoin's own version by endpoint, asked once per connection. */
  readonly #versions = new Map<string, string>();
  /** The credentials that `secure` has set, by endpoint. */
  readonly #access = new Map<string, EndpointAccess>();
  readonly #isolatedAdmins = new Map<
    string,
    { readonly admin: ClientAdmin; readonly usedMs: number }
  >();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  isolated(key: string): EtcdAdmin {
    const admin = this.#isolatedAdmins.get(key)?.admin ?? new ClientAdmin(this.#clock);
    this.#isolatedAdmins.set(key, { admin, usedMs: this.#clock.nowMs() });
    return admin;
  }

  /** A changed certificate, authority, name or user makes the next call connect anew. */
  secure(endpoint: string, tls: DialTls | undefined, user?: MemberUser): void {
    const access = { tls, user };
    if (isDeepStrictEqual(this.#access.get(endpoint), access)) return;
    this.#drop(endpoint);
    this.#access.set(endpoint, access);
  }

  async status(endpoint: string, signal: AbortSignal): Promise<EtcdStatus> {
    const { maintenance } = this.#client(endpoint);
    // The page is never cached: if the member is lost, its last answer is all that is known about its log.
    const { tls, user } = this.#access.get(endpoint) ?? {};
    const logPage = () => page(endpoint, "/quoin/log", tls, signal);
    const answer = await maintenance
      .status(endpoint, { signal, timeoutMs })
      .catch(async (error) => {
        // A learner refuses every login, so its page has to stand in for the call.
        if (isEtcdError(error, "NotSupportedForLearner")) return "learner" as const;
        const body = user && (await logPage());
        // A login is a log entry that the member has to apply. A sick member may be unable to do
        // that, so its page stands in for the call too.
        if (sicknessOf(body).sick !== undefined) return "sick" as const;
        // Before its first snapshot, a member does not know that it is a learner, and lets the login wait.
        const isWaiting = (error as RpcError).code === "DeadlineExceeded";
        return isWaiting && isInFirstCopy(body) ? ("learner" as const) : throwDenied(error);
      });
    const [own, body] = await Promise.all([this.#ownVersion(endpoint, signal), logPage()]);
    const status =
      typeof answer === "string" ? pageStatus(body, answer === "learner") : answeredStatus(answer);
    return { ...status, ...pageFacts(body), version: (own ?? status.version).slice(0, 64) };
  }

  async memberList(endpoint: string, signal: AbortSignal): Promise<EtcdMemberList> {
    const options = { linearizable: true, signal, timeoutMs };
    const answer = await this.#client(endpoint)
      .cluster.memberList(options)
      .catch(async (error) => {
        if (!isDenial(error) || this.#access.get(endpoint)?.user === undefined) throwDenied(error);
        // A rejected login does not prove a quorum, so repeat the request without logging in.
        using anonymous = this.#connect(endpoint, undefined);
        await anonymous.cluster
          .memberList(options)
          .catch((second) => throwDenied(isDenial(second) ? error : second));
        // The certificate alone was accepted, so there is a quorum.
        return throwDenied(error);
      });
    return {
      clusterId: hexId(answer.header?.clusterId ?? 0n),
      members: answer.members.map((member) => ({
        id: hexId(member.id),
        name: member.name,
        peerUrls: member.peerURLs,
        learner: member.isLearner,
      })),
    };
  }

  memberAddLearner(endpoint: string, peerUrl: string, signal: AbortSignal): Promise<ChangeResult> {
    const { cluster } = this.#client(endpoint);
    const add = cluster.memberAdd([peerUrl], { learner: true, signal, timeoutMs });
    // MemberExist also means success: a member's id is computed from its URL and the second in
    // which it is added, so a repeated request can get the same id.
    return changeResultOf(add, ["PeerURLExist", "MemberExist"]);
  }

  memberPromote(endpoint: string, id: string, signal: AbortSignal): Promise<ChangeResult> {
    const { cluster } = this.#client(endpoint);
    const promote = cluster.memberPromote(idOf(id), { signal, timeoutMs });
    return changeResultOf(promote, ["MemberNotLearner"]);
  }

  memberRemove(endpoint: string, id: string, signal: AbortSignal): Promise<ChangeResult> {
    const { cluster } = this.#client(endpoint);
    const remove = cluster.memberRemove(idOf(id), { signal, timeoutMs });
    return changeResultOf(remove, ["MemberNotFound"]);
  }

  memberUpdate(
    endpoint: string,
    id: string,
    peerUrl: string,
    signal: AbortSignal,
  ): Promise<ChangeResult> {
    const { cluster } = this.#client(endpoint);
    return changeResultOf(cluster.memberUpdate(idOf(id), [peerUrl], { signal, timeoutMs }), [
      "PeerURLExist",
    ]);
  }

  async moveLeader(endpoint: string, id: string, signal: AbortSignal): Promise<void> {
    const options = { endpoint, signal, timeoutMs };
    await this.#client(endpoint).maintenance.moveLeader(idOf(id), options);
  }

  async handover(endpoint: string, signal: AbortSignal): Promise<HandoverRecord> {
    const answer = await new ArchiveClient(this.#client(endpoint))
      .handover(endpoint, {}, { signal, timeoutMs })
      .catch((error) => (refusalOf(error) === "Unsupported" ? undefined : throwDenied(error)));
    const { phase, id, standby, index, revision } = answer?.handover ?? quoinpb.newHandover();
    return { phase: handoverPhases[phase], id, standby, index, revision };
  }

  async closeCluster(
    endpoint: string,
    id: string,
    after: number,
    signal: AbortSignal,
  ): Promise<ChangeResult> {
    const archive = new ArchiveClient(this.#client(endpoint));
    const close = async (): Promise<unknown> => {
      const { handover } = await archive.handover(endpoint, {}, { signal, timeoutMs });
      // After a quorum recovery, the surviving member may have the entry that prepared this
      // handover but not the one that closed it. Keep the standby and the history that its record
      // names.
      const known = handover?.id === id && handover;
      const set = quoinpb.newHandover({ ...known, phase: quoinpb.HandoverPhase.CLOSED, id });
      return archive.handover(endpoint, { set, after }, { signal, timeoutMs });
    };
    return await changeResultOf(close(), []);
  }

  async raiseRevision(
    endpoint: string,
    revision: number,
    signal: AbortSignal,
  ): Promise<ChangeResult> {
    const archive = new ArchiveClient(this.#client(endpoint));
    const call = async (request: Partial<quoinpb.HandoverRequest>): Promise<quoinpb.Handover> =>
      (await archive.handover(endpoint, request, { signal, timeoutMs })).handover ??
      quoinpb.newHandover();
    // A running cluster can bump its revision only when it reopens, so it is closed first.
    const { CLOSED, REOPENED } = quoinpb.HandoverPhase;
    const id = "first-revision";
    const raise = async (): Promise<void> => {
      const found = await call({});
      const closed =
        found.phase === CLOSED
          ? found
          : await call({ set: quoinpb.newHandover({ phase: CLOSED, id }), after: found.index });
      if (closed.id !== id) throw new Error(`the cluster is closed for handover ${closed.id}`);
      const revisionBump = Math.max(0, revision - closed.revision);
      await call({ set: { ...closed, phase: REOPENED }, after: closed.index, revisionBump });
    };
    return await changeResultOf(raise(), []);
  }

  async quotas(endpoint: string, signal: AbortSignal): Promise<QuotaList | "unsupported"> {
    try {
      const { isOn, rules } = await new QuotasClient(this.#client(endpoint)).list(
        {},
        { signal, timeoutMs },
      );
      return {
        isOn,
        rules: rules.map((it) => ({ ...it, prefix: Buffer.from(it.prefix).toString() })),
      };
    } catch (error) {
      return refusalOf(error) === "Unsupported" ? "unsupported" : throwDenied(error);
    }
  }

  async setQuota(endpoint: string, rule: MemberQuota, signal: AbortSignal): Promise<void> {
    await new QuotasClient(this.#client(endpoint)).set(
      { ...rule, prefix: Buffer.from(rule.prefix) },
      { signal },
    );
  }

  async hashKV(
    endpoint: string,
    revision: number,
    signal: AbortSignal,
    limitMs = timeoutMs,
  ): ReturnType<EtcdAdmin["hashKV"]> {
    const options = { signal, timeoutMs: limitMs };
    return await this.#client(endpoint).maintenance.hashKv(endpoint, revision, options);
  }

  async digest(endpoint: string, request: DigestRequest, signal: AbortSignal): Promise<number> {
    const { tls, user } = this.#access.get(endpoint) ?? {};
    const bounded = AbortSignal.any([signal, AbortSignal.timeout(request.timeoutMs)]);
    if (!request.isOld) return askDigest(endpoint, { tls, user }, request.revision, bounded);
    // On its own connection, so that Status does not wait behind the pages.
    using client = new BoundedClient({ endpoint, tls, user, purpose: "keys" });
    return await readDigest(client, request.revision, bounded);
  }

  survey(endpoint: string, signal: AbortSignal): Promise<SourceSurvey> {
    const { tls } = this.#access.get(endpoint) ?? {};
    return surveySource(this.#client(endpoint), endpoint, tls, signal).catch(throwDenied);
  }

  seedAccess(endpoint: string, wanted: WantedAccess, signal: AbortSignal): Promise<SeedAccess> {
    return readSeedAccess(this.#seedLogin(endpoint), wanted, signal);
  }

  prepareAccess(endpoint: string, wanted: SeedChanges, signal: AbortSignal): Promise<void> {
    return prepareSeedAccess(this.#seedLogin(endpoint), wanted, signal);
  }

  tidy(): void {
    const nowMs = this.#clock.nowMs();
    for (const [endpoint, entry] of this.#clients) {
      if (nowMs - entry.usedMs > unusedMs) this.#drop(endpoint);
    }
    for (const [key, { admin, usedMs }] of this.#isolatedAdmins) {
      admin.tidy();
      if (nowMs - usedMs > unusedMs && admin.#clients.size === 0) this.#isolatedAdmins.delete(key);
    }
  }

  close(): void {
    for (const { admin } of this.#isolatedAdmins.values()) admin.close();
    for (const endpoint of [...this.#clients.keys()]) this.#drop(endpoint);
  }

  #drop(endpoint: string): void {
    this.#clients.get(endpoint)?.client[Symbol.dispose]();
    this.#clients.delete(endpoint);
    this.#versions.delete(endpoint);
    this.#access.delete(endpoint);
  }

  #client(endpoint: string): Client {
    let entry = this.#clients.get(endpoint);
    if (entry === undefined) {
      entry = { client: this.#connect(endpoint, this.#access.get(endpoint)?.user), usedMs: 0 };
      this.#clients.set(endpoint, entry);
    }
    entry.usedMs = this.#clock.nowMs();
    return entry.client;
  }

  #connect(endpoint: string, user: MemberUser | undefined): Client {
    const tls = this.#access.get(endpoint)?.tls;
    return new BoundedClient({ endpoint, tls, user, purpose: "calls" });
  }

  /** Reads Quoin's version from /version, because Status reports the etcd version. */
  async #ownVersion(endpoint: string, signal: AbortSignal): Promise<string | undefined> {
    const known = this.#versions.get(endpoint);
    if (known !== undefined) return known;
    const body = await page(endpoint, "/version", this.#access.get(endpoint)?.tls, signal);
    const version = body?.["quoin"] ?? body?.["quoinserver"];
    if (typeof version !== "string") return undefined; // The caller uses the etcd version.
    // An upgraded pod may get the same address, and a stale old version would stop the upgrade.
    if (!isTooOld(version)) this.#versions.set(endpoint, version);
    return version;
  }

  #seedLogin(endpoint: string): SeedLogin {
    const { tls, user } = this.#access.get(endpoint) ?? {};
    return { endpoint, tls, user };
  }
}

interface EndpointAccess {
  readonly tls: DialTls | undefined;
  readonly user: MemberUser | undefined;
}

/** By the number of quoinpb.HandoverPhase. */
const handoverPhases = ["None", "Prepared", "Closed", "Reopened"] as const;

const denials: readonly EtcdErrorCode[] = [
  "UserEmpty",
  "AuthFailed",
  "PermissionDenied",
  "InvalidAuthToken",
  "AuthOldRevision",
];

const isDenial = (error: unknown): boolean => denials.some((code) => isEtcdError(error, code));

function throwDenied(error: unknown): never {
  throw isDenial(error) ? new AccessDenied(messageOf(error), { cause: error }) : error;
}

/** `alreadyDone` lists the errors that mean that the change was made earlier. */
async function changeResultOf(
  change: Promise<unknown>,
  alreadyDone: readonly EtcdErrorCode[],
): Promise<ChangeResult> {
  try {
    await change;
    return "done";
  } catch (error) {
    if (alreadyDone.some((code) => isEtcdError(error, code))) return "done";
    if (retryable.some((code) => isEtcdError(error, code))) return "notYet";
    if (refusalOf(error) === "Unsupported") return "notYet";
    throw error;
  }
}

const retryable: readonly EtcdErrorCode[] = [
  // A former leader returns this for a promotion authenticated by certificate. The next reconcile finds
  // the new leader.
  "NotLeader",
  "LearnerNotReady",
  "Unhealthy",
  "MemberNotEnoughStarted",
  "HandoverChanged",
  "MemberTooOld",
];

type EtcdErrorCode = NonNullable<RpcError["etcd"]>;

const idOf = (hex: string) => memberId(BigInt(`0x${hex}`));
