/**
 * Publishes this member's name and client URLs through the log, which makes it ready. A leader also
 * sets the first cluster version. Source: etcd server/etcdserver/server.go publishV3,
 * monitorClusterVersions.
 */
import { type Cluster, serverVersion } from "../../core/membership/index.ts";
import { hexId, type MemberId } from "../../core/types.ts";
import type { Clock, Faults, Logger } from "../../ports/index.ts";
import { type EtcdError, type quoinpb, rpcpb } from "../../proto/index.ts";
import type { BackendMeta } from "../../storage/backend/index.ts";
import { hasServed, proposedIdentity, withLabelKey } from "../apply/identity.ts";
import type { MemberOptions } from "../options.ts";

/**
 * A follower's proposal is lost if it is not yet connected to the leader. Publishing is idempotent,
 * so it is retried without waiting for the request timeout.
 */
const firstRetryMs = 500;
const lastRetryMs = 8000;

interface PublisherOptions {
  readonly self: MemberId;
  readonly options: MemberOptions;
  readonly cluster: Cluster;
  readonly meta: () => Pick<BackendMeta, "appliedIndex" | "identity">;
  /** The ID to propose if the data has none. */
  readonly newId: string;
  /** The label key to propose if the data has none. */
  readonly newLabelKey?: string | undefined;
  readonly hasLeader: () => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly faults: Faults;
  readonly propose: (
    request: rpcpb.InternalRaftRequest,
    reply: (error: EtcdError | undefined) => void,
  ) => void;
}

export class Publisher {
  readonly #deps: PublisherOptions;
  #retryMs = firstRetryMs;
  #cancelRetry: (() => void) | undefined;
  #stopped = false;
  #isReady = false;
  #waiting: (() => void)[] = [];

  constructor(options: PublisherOptions) {
    this.#deps = options;
  }

  /**
   * Runs `f` once the member is ready, or at once if it already is. A ready member has applied an
   * entry that this process proposed, and so every entry that was committed before its start.
   */
  whenReady(f: () => void): void {
    if (this.#isReady) f();
    else this.#waiting.push(f);
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelRetry?.();
  }

  /** Call this periodically. Does nothing without a leader, or if publishing is in progress or done. */
  publish(): void {
    if (this.#isReady || this.#cancelRetry !== undefined || this.#stopped) return;
    if (!this.#deps.hasLeader()) return;
    const hit = this.#deps.faults.hit("beforePublishing");
    if (typeof hit !== "object") this.#propose();
    else {
      this.#cancelRetry = () => undefined;
      void hit.then(() => {
        this.#cancelRetry = undefined;
        if (!this.#stopped) this.#propose();
      });
    }
  }

  /** Proposes even if name and URLs are unchanged, because only the entry proves that the state is current. */
  #propose(): void {
    const { self, options, clock, logger } = this.#deps;
    const { name, advertiseClientUrls } = options;
    this.#cancelRetry = clock.after(this.#retryMs, () => {
      this.#cancelRetry = undefined;
      this.publish();
    });
    this.#retryMs = Math.min(this.#retryMs * 2, lastRetryMs);
    const memberAttributes = { name, clientUrls: [...advertiseClientUrls] };
    // A member without client URLs only applies its log offline.
    const identity = advertiseClientUrls.length > 0 ? this.#identityToPropose() : undefined;
    const clusterMemberAttrSet = { memberId: self, memberAttributes, identity };
    this.#deps.propose(rpcpb.newInternalRaftRequest({ clusterMemberAttrSet }), (error) => {
      if (error?.code === "RequestTooManyRequests") this.#forgetAttempt();
      if (error !== undefined || this.#isReady) return;
      if (identity && this.#needsAnotherProposal()) return this.#forgetAttempt();
      logger.info("published local member to cluster through raft", {
        "local-member-id": hexId(self),
      });
      this.#ready();
    });
  }

  #identityToPropose(): quoinpb.Identity {
    const { meta, newId, newLabelKey, cluster, options } = this.#deps;
    const { identity, appliedIndex: index } = meta();
    const proposal = proposedIdentity(identity, newId, { index, hasServed: hasServed(cluster) });
    return {
      ...withLabelKey(proposal, newLabelKey),
      isForced: options.forceNewCluster === true && proposal.parentRevision > 0,
    };
  }

  /**
   * This member's proposal for the data's ID can lose against entries that the member had not yet
   * applied.
   */
  #needsAnotherProposal(): boolean {
    const { meta, cluster, options, newLabelKey } = this.#deps;
    const { identity } = meta();
    // The proposal was for a new cluster, but etcd or an older release had published before.
    if (!identity?.id) return true;
    // The proposal of an older release has won.
    if (newLabelKey !== undefined && identity.labelKey === "") return true;
    // The next forced start of a lone member would take the flag as left set, and keep the ID.
    return identity.isForced && !options.forceNewCluster && cluster.members().length === 1;
  }

  /** On a leader, proposes the cluster version if none is set. */
  decideVersion(): void {
    if (this.#deps.cluster.clusterVersion !== undefined) return;
    const clusterVersionSet = { ver: `${serverVersion.split(".").slice(0, 2).join(".")}.0` };
    this.#deps.propose(rpcpb.newInternalRaftRequest({ clusterVersionSet }), () => undefined);
  }

  /** A member with many entries to apply refuses its own proposal. A pause would only delay its clients. */
  #forgetAttempt(): void {
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
    this.#retryMs = firstRetryMs;
  }

  #ready(): void {
    this.#isReady = true;
    this.#cancelRetry?.();
    for (const f of this.#waiting.splice(0)) f();
  }
}
