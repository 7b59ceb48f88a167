/** Checks that the members of a restored, recovered or imported cluster have the same data. */

import { type Clock, pause } from "../../../ports/index.ts";
import { type EtcdCluster, isMixed } from "../../types/index.ts";
import { forQuota } from "../objects/index.ts";
import type { ObserveContext } from "./context.ts";
import type { Observed, ObservedIncarnation, ObservedMember, OldMember } from "./types.ts";

type Hashes = NonNullable<Observed["hashes"]>;
type Compared = Pick<ObservedMember, "name"> & {
  readonly probe?: { readonly revision?: number } | undefined;
};

/** Whom to compare. A result holds for as long as `key` and the members stay the same. */
interface HashRound {
  readonly key: string;
  /** Empty while some of them are missing. In an import, the first is the old one. */
  readonly members: readonly Compared[];
}

/** A member that has not answered by then is asked again. */
const callMs = 30 * 60_000;
/** A reconcile waits this long for the answers, which is enough for small data. */
const waitMs = 1_000;
/** etcd and Quoin may apply a later write differently, so an import trusts a result only this long. */
const mixedResultMs = 60_000;

function allVoters({ spec }: EtcdCluster, { members }: ObservedIncarnation): ObservedMember[] {
  const voters = members.filter((m) => m.peer?.learner === false);
  return voters.length < spec.replicas ? [] : voters;
}

/** All voters, at the end of a transition. */
function transitionRound(
  cluster: EtcdCluster,
  present: ObservedIncarnation,
): HashRound | undefined {
  const { transition, clusterToken } = cluster.status ?? {};
  if (transition?.phase !== "Growing" || transition.token !== clusterToken) return undefined;
  return { key: clusterToken, members: allVoters(cluster, present) };
}

/** An old member with each learner, and the last old member with all voters. */
function importRound(
  cluster: EtcdCluster,
  present: ObservedIncarnation,
  old: readonly OldMember[],
): HashRound | undefined {
  const { phase, comparedRevision, action } = cluster.status?.import ?? {};
  const mayAct = cluster.spec.bootstrap?.import?.takeOver || cluster.status?.replacing;
  const isDue =
    phase === "Following" ? comparedRevision === undefined : phase === "TakingOver" && mayAct;
  if (!isDue || action !== undefined) return undefined;
  const witness = old.find((m) => m.probe !== undefined);
  const learners = present.members.filter((m) => m.peer?.learner);
  const own = learners.length === 0 && old.length === 1 ? allVoters(cluster, present) : learners;
  const members = witness && own.length > 0 ? [witness, ...own] : [];
  return { key: `${phase} ${learners.length} ${members.map((m) => m.name)}`, members };
}

/**
 * HashKV of several members, or in an import their `KeyDigest`, at the newest revision that they all
 * had. It reads every key, so it runs only when a step depends on it. The calls stay open across
 * reconciles, because they take as long as the data needs.
 */
export class HashComparison {
  #key: string | undefined;
  #stop = new AbortController();
  #running: Promise<void> | undefined;
  #last: Hashes | undefined;
  #hasFailed = false;
  #endedMs = 0;
  /** The newest revision that any member of an import had when the present key began. */
  #least: number | undefined;

  /** Starts a comparison unless one runs, and returns the result of the last one that ended. */
  async observe(
    cluster: EtcdCluster,
    incarnation: ObservedIncarnation,
    endpoints: ReadonlyMap<string, string>,
    c: ObserveContext,
    old: readonly OldMember[] = [],
  ): Promise<Pick<Observed, "hashes" | "hashFailed">> {
    const round = transitionRound(cluster, incarnation) ?? importRound(cluster, incarnation, old);
    const isOld = !this.#running && this.#last && c.clock.nowMs() - this.#endedMs > mixedResultMs;
    if (round?.key !== this.#key || (isMixed(cluster) && isOld && this.#agrees())) this.stop();
    if (round === undefined) return {};
    this.#key = round.key;
    const { members } = round;
    const revisions = members.map((m) => m.probe?.revision ?? 0);
    const revision = Math.min(...revisions);
    if (members.length === 0 || !(revision > 0)) return {};
    // A member that has skipped the last write would agree on the revision before it.
    this.#least ??= isMixed(cluster) ? Math.max(...revisions) : 0;
    if (revision < this.#least) return {};
    const isCurrent = (): boolean =>
      [...(this.#last?.byMember.keys() ?? [])].join() === members.map((m) => m.name).join();
    if (!(isCurrent() && this.#agrees()) && this.#running === undefined) {
      const timeoutMs = forQuota(cluster, callMs);
      const ask: Ask = (m, signal) => {
        const endpoint = endpoints.get(m.name) ?? "";
        return isMixed(cluster)
          ? c.etcd.digest(endpoint, { revision, isOld: m === members[0], timeoutMs }, signal)
          : c.etcd.hashKV(endpoint, revision, signal, timeoutMs);
      };
      this.#running = this.#compare(members, revision, ask, c.clock);
      await Promise.race([this.#running, pause(c.clock, waitMs, c.signal)]);
    }
    return {
      ...(this.#last && isCurrent() ? { hashes: this.#last } : {}),
      hashFailed: this.#hasFailed,
    };
  }

  #agrees(): boolean {
    return new Set(this.#last?.byMember.values()).size === 1;
  }

  /** Ends the open calls, and forgets their results. */
  stop(): void {
    if (this.#key === undefined) return;
    this.#stop.abort();
    this.#stop = new AbortController();
    this.#key = this.#running = this.#last = this.#least = undefined;
    this.#hasFailed = false;
  }

  async #compare(
    members: readonly Compared[],
    revision: number,
    ask: Ask,
    clock: Clock,
  ): Promise<void> {
    const stopped = this.#stop.signal;
    const ended = new AbortController();
    const signal = AbortSignal.any([stopped, ended.signal]);
    const answers = members.map(async (m) => [m.name, await ask(m, signal)] as const);
    // The revision was compacted or a member failed. The next reconcile starts again.
    const hashes = await Promise.all(answers).catch(() => undefined);
    ended.abort();
    if (stopped.aborted) return;
    this.#running = undefined;
    this.#endedMs = clock.nowMs();
    this.#hasFailed = hashes === undefined;
    if (hashes !== undefined) this.#last = { revision, byMember: new Map(hashes) };
  }
}

type Ask = (member: Compared, signal: AbortSignal) => Promise<number>;
