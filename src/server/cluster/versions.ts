/**
 * Handles downgrade requests, and checks the cluster version before a join. On the leader, also
 * updates that version periodically.
 * Source: etcd server/etcdserver/version/{monitor,version}.go, v3_server.go Downgrade.
 */
import {
  decideClusterVersion,
  downgradeTarget,
  haveVersion,
  isBelow,
  isCompatibleWithCluster,
  type Member as MemberRecord,
  minClusterVersion,
  parseTargetVersion,
  parseVersion,
  serverVersion,
} from "../../core/membership/index.ts";
import type { MemberId } from "../../core/types.ts";
import type { Cancel, Clock, Logger } from "../../ports/index.ts";
import { EtcdError, rpcpb } from "../../proto/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { BootError, moveBySnapshot } from "../errors.ts";
import type { Reply } from "../requests.ts";
import type { AskPeer } from "../transport.ts";

/** The storage format in etcd's numbering. Older members can read the same rows. */
const ownStorageVersion = "3.7.0";
/** The cluster version once all members run this release. */
const ownClusterVersion = parseTargetVersion(serverVersion);

interface VersionsOptions {
  readonly self: MemberId;
  readonly state: StateMachine;
  readonly isLeader: () => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly askPeer: AskPeer;
  readonly timeoutMs: number;
  /** --downgrade-check-time. The cluster version is checked at the same interval. */
  readonly intervalMs: number;
  readonly linearize: (reply: (error: EtcdError | undefined) => void) => void;
  readonly propose: (
    request: rpcpb.InternalRaftRequest,
    reply: (error: EtcdError | undefined) => void,
  ) => void;
}

/** The version as Maintenance.Downgrade answers it: `3.7`. */
const short = (version: string): string => version.split(".").slice(0, 2).join(".");

/**
 * Throws if the member at `url` reports a cluster version that this release may not join. Such a
 * cluster can log entries that this release would skip. Unlike in etcd, an unknown version passes,
 * so that a member can join right after its cluster has formed.
 */
export async function refuseIncompatible(
  askPeer: AskPeer,
  url: string,
  timeoutMs: number,
): Promise<void> {
  const { server, cluster: version } = await askVersions(askPeer, url, timeoutMs);
  // Only etcd 3.5 can have peers of 3.4. A later server has that cluster version just after a restore.
  const old = isBelow(server, 6) && version === "3.4.0" ? version : server;
  if (old !== undefined && isBelow(old, 5)) {
    throw new BootError(
      "unsupported",
      `${url} belongs to a cluster of etcd ${short(old)}, and this member can join only 3.5 or ` +
        `later; ${moveBySnapshot}`,
    );
  }
  if (parseVersion(version ?? "") === undefined || isCompatibleWithCluster([version])) return;
  throw new BootError(
    "config",
    `incompatible with current running cluster: ${url} reports cluster version ${version}, and ` +
      `this member supports 3.5 to ${short(serverVersion)}; ` +
      `downgrade the cluster to ${short(serverVersion)}, or use a newer Quoin`,
  );
}

/** A peer's /version. A field is undefined if the peer gives no such answer. */
async function askVersions(
  askPeer: AskPeer,
  url: string,
  timeoutMs: number,
): Promise<{ readonly server?: string | undefined; readonly cluster?: string | undefined }> {
  try {
    const { status, body } = await askPeer(url, { method: "GET", path: "/version", timeoutMs });
    const { etcdserver, etcdcluster } = JSON.parse(Buffer.from(body).toString());
    const text = (value: unknown) => (typeof value === "string" ? value : undefined);
    return status === 200 ? { server: text(etcdserver), cluster: text(etcdcluster) } : {};
  } catch {
    return {};
  }
}

export class Versions {
  readonly #deps: VersionsOptions;
  #cancel: Cancel = () => undefined;
  #stopped = false;
  #looking = false;

  constructor(options: VersionsOptions) {
    this.#deps = options;
  }

  start(): void {
    if (this.#stopped) return;
    this.#cancel = this.#deps.clock.after(this.#deps.intervalMs, () => {
      this.#look().then(
        () => this.start(),
        () => this.start(),
      );
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel();
  }

  /** Follows the cluster version, so that members of the previous release accept the snapshots. */
  get storage(): string {
    const version = this.#deps.state.cluster.clusterVersion;
    const known = version !== undefined && version !== minClusterVersion;
    return known ? version : ownStorageVersion;
  }

  /** Checks that the cluster can be downgraded to `text`, and replies with its current version. */
  validate(text: string, reply: Reply<string>): void {
    const { cluster } = this.#deps.state;
    const target = parseTargetVersion(text);
    const version = cluster.clusterVersion;
    if (target === undefined) reply(new EtcdError("WrongDowngradeVersionFormat"));
    else if (version === undefined) reply(new EtcdError("ClusterVersionUnavailable"));
    else {
      this.#deps.linearize((error) => {
        if (error !== undefined) reply(error);
        else if (downgradeTarget(cluster.clusterVersion ?? version) !== target) {
          reply(new EtcdError("InvalidDowngradeTargetVersion"));
        } else if (cluster.downgrade.enabled) reply(new EtcdError("DowngradeInProcess"));
        else reply(undefined, short(version));
      });
    }
  }

  enable(text: string, reply: Reply<string>): void {
    this.validate(text, (refused) => {
      if (refused !== undefined) {
        this.#deps.logger.warn("reject downgrade request", { error: refused.message });
        reply(refused);
        return;
      }
      const downgradeInfoSet = { enabled: true, ver: parseTargetVersion(text) ?? "" };
      this.#deps.propose(rpcpb.newInternalRaftRequest({ downgradeInfoSet }), (error) => {
        if (error === undefined) reply(undefined, this.#clusterVersion());
        else reply(error);
      });
    });
  }

  /** Replies with the cluster version even if no downgrade was in progress, as etcd does. */
  cancel(reply: Reply<string>): void {
    const done = (error: EtcdError | undefined): void => {
      if (error !== undefined) {
        this.#deps.logger.warn("failed to cancel downgrade", { error: error.message });
      }
      reply(undefined, this.#clusterVersion());
    };
    this.#deps.linearize((error) => {
      if (error !== undefined) done(error);
      else if (!this.#deps.state.cluster.downgrade.enabled)
        done(new EtcdError("NoInflightDowngrade"));
      else this.#end(done);
    });
  }

  #clusterVersion(): string {
    return short(this.#deps.state.cluster.clusterVersion ?? minClusterVersion);
  }

  #end(done: (error: EtcdError | undefined) => void): void {
    const downgradeInfoSet = { enabled: false, ver: "" };
    this.#deps.propose(rpcpb.newInternalRaftRequest({ downgradeInfoSet }), done);
  }

  /** On the leader, polls the members' versions if the cluster version may have to change. */
  async #look(): Promise<void> {
    const { state, isLeader, logger } = this.#deps;
    const { cluster } = state;
    const { downgrade, clusterVersion } = cluster;
    const settled = clusterVersion === ownClusterVersion && !downgrade.enabled;
    if (!isLeader() || clusterVersion === undefined || settled || this.#looking) return;
    this.#looking = true;
    try {
      const versions = await Promise.all(cluster.members().map((m) => this.#versionOf(m)));
      if (this.#stopped || !isLeader()) return;
      const next = decideClusterVersion(clusterVersion, versions, downgrade);
      if (next !== undefined && next !== clusterVersion) {
        logger.info("updating cluster version", { from: clusterVersion, to: next });
        const clusterVersionSet = { ver: next };
        this.#deps.propose(rpcpb.newInternalRaftRequest({ clusterVersionSet }), () => undefined);
      }
      if (downgrade.enabled && haveVersion(downgrade.targetVersion, versions)) {
        logger.info("the cluster has been downgraded", {
          "cluster-version": downgrade.targetVersion,
        });
        this.#end(() => undefined);
      }
    } finally {
      this.#looking = false;
    }
  }

  /** Undefined when the member cannot be asked. */
  async #versionOf(member: MemberRecord): Promise<string | undefined> {
    if (member.id === this.#deps.self) return serverVersion;
    for (const url of member.peerURLs) {
      const { server } = await askVersions(this.#deps.askPeer, url, this.#deps.timeoutMs);
      if (server !== undefined) return server;
    }
    return undefined;
  }
}
