/**
 * Reads and changes the members' record of a handover.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { ArchiveClient, quoinpb, refusalOf } from "../../client/archive/index.ts";
import { type Client, RpcError } from "../../client/index.ts";
import { probe } from "../cluster/log.ts";
import { withMember } from "../cluster/snapshot.ts";
import { BackupError, isOf } from "../errors.ts";
import { backOff, throwIfInterrupted } from "../interruption.ts";
import type { JobContext } from "../job.ts";
import type { SourceCluster } from "../options.ts";
import { say, variant } from "../wording.ts";

/** A change asks every member for its version first. */
const timeoutMs = 15_000;
const retryMs = 1000;

/** All calls go to one member, whose cluster is known. */
export class HandoverRecord {
  readonly #client: Client;
  readonly #member: { readonly endpoint: string; readonly clusterId: bigint };
  readonly #signal: AbortSignal;

  constructor(
    client: Client,
    member: { readonly endpoint: string; readonly clusterId: bigint },
    signal: AbortSignal,
  ) {
    this.#client = client;
    this.#member = member;
    this.#signal = signal;
  }

  read(): Promise<quoinpb.Handover> {
    return this.#call({});
  }

  /** Rejects with HandoverChanged unless the record is still `from`. */
  change(
    from: quoinpb.Handover,
    to: Partial<quoinpb.Handover>,
    revisionBump = 0,
  ): Promise<quoinpb.Handover> {
    const set = quoinpb.newHandover({ ...from, ...to });
    return this.#call({ set, after: from.index, revisionBump });
  }

  /** The histories in which archivers store the cluster's log. */
  async histories(): Promise<readonly string[]> {
    return (await probe(this.#client, this.#member.endpoint)).ancestry?.held ?? [];
  }

  async #call(request: Partial<quoinpb.HandoverRequest>): Promise<quoinpb.Handover> {
    const { endpoint, clusterId } = this.#member;
    const options = { timeoutMs, signal: this.#signal };
    const answer = await new ArchiveClient(this.#client).handover(endpoint, request, options);
    if (answer.header?.clusterId === clusterId) return answer.handover ?? quoinpb.newHandover();
    throw new BackupError("ClusterUnreachable", `${endpoint} now belongs to another cluster.`, {
      transient: true,
    });
  }
}

/**
 * Runs `work` until it resolves. After a transient failure it calls `failed`, and begins again
 * unless that resolves to a result. It stays with the ID of the first cluster that answers, because
 * the user may move that cluster's address to the standby.
 */
export async function withRecord<T>(
  options: SourceCluster,
  job: JobContext,
  work: (record: HandoverRecord) => Promise<T>,
  failed: (problem: string) => Promise<T | undefined>,
): Promise<T> {
  const { signal } = job;
  for (let cluster = options; ; await backOff(retryMs, signal)) {
    try {
      return await withMember(cluster, job, (client, member) => {
        cluster = { ...options, clusterId: member.clusterId };
        return work(new HandoverRecord(client, member, signal));
      });
    } catch (error) {
      throwIfInterrupted(signal);
      const isTransient =
        error instanceof RpcError || (error instanceof BackupError && error.transient);
      if (!isTransient && !isOf(error, ["DestinationFailed"])) throw error;
      const result = await failed(
        refusalOf(error) === "Unsupported"
          ? "The members cannot hand over. If they run etcd, move them to Quoin. Otherwise upgrade them."
          : (error as Error).message,
      );
      if (result !== undefined) return result;
    }
  }
}

export const closedForAnother = ({ id }: quoinpb.Handover): BackupError =>
  new BackupError(
    "HandoverUsed",
    say`The cluster is closed for the handover ${id}. Nothing was changed. Go on or reopen with that ID${variant(`: --id=${id}`)}.`,
  );
