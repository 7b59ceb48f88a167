/** What the v2 store needs of its member. */
import type { TxnResult } from "../../core/mvcc/index.ts";
import type { RawNode } from "../../core/raft/index.ts";
import { type V2Error, v2Error } from "../../core/v2store/index.ts";
import type { Clock, Logger, Random } from "../../ports/index.ts";
import { EtcdError, type EtcdErrorCode, type rpcpb } from "../../proto/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { Reads } from "../kv/reads.ts";
import type { MemberOptions } from "../options.ts";
import type { ReadIndexRounds } from "../raft/read-index.ts";
import type { Reply } from "../requests.ts";
import type { AskPeer } from "../transport.ts";

export interface V2Host {
  readonly options: MemberOptions;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly state: StateMachine;
  readonly node: Pick<RawNode, "id" | "isLeader" | "leader" | "term" | "commitIndex">;
  readonly rounds: Pick<ReadIndexRounds, "wait" | "waitApplied">;
  readonly reads: Pick<Reads, "range">;
  /** Names this cluster in every question, so that a member of another cluster refuses it. */
  readonly askPeer: AskPeer;
  /** Appends a transaction to the leader's own log. See `Proposals.txnAsLeader`. */
  readonly append: (txn: rpcpb.TxnRequest, reply: Reply<TxnResult>) => void;
  readonly compact: (revision: number, reply: Reply<unknown>) => void;
  readonly onFatal: (error: Error) => void;
}

/** v2 reports every failure of the server as error 300, with v3's text as the cause. */
export const serverError = (code: EtcdErrorCode): V2Error =>
  v2Error("Internal", new EtcdError(code).message);
