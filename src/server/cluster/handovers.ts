/** Reads the handover record and proposes its changes (src/server/cluster/DESIGN.md#handing-over). */
import type { MemberId } from "../../core/types.ts";
import { EtcdError, quoinpb, rpcpb } from "../../proto/index.ts";
import { nextHandover } from "../apply/handover.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { Caller } from "../caller.ts";
import { membersWithout } from "../capabilities.ts";
import type { Proposals } from "../kv/proposals.ts";
import type { ReadIndexRounds } from "../raft/read-index.ts";
import type { Reply } from "../requests.ts";
import type { AskPeer } from "../transport.ts";

/** What a member that applies handovers adds to /version on its peer port. */
export const handoverCapability = { handover: "1" } as const;

interface HandoversOptions {
  readonly id: MemberId;
  readonly state: StateMachine;
  readonly applier: { readonly appliedIndex: number };
  readonly rounds: ReadIndexRounds;
  readonly proposals: Proposals;
  readonly askPeer: AskPeer;
  /** For the answer of another member. */
  readonly timeoutMs: number;
}

export class Handovers {
  readonly #deps: HandoversOptions;

  constructor(options: HandoversOptions) {
    this.#deps = options;
  }

  /** The caller must check that the user is root. Errors: HandoverChanged, InvalidHandover, MemberTooOld, and those of any write. */
  request(request: quoinpb.HandoverRequest, reply: Reply<quoinpb.Handover>, caller?: Caller): void {
    const { rounds, state } = this.#deps;
    rounds.wait((error) => {
      state.whenWhole(() => {
        if (error !== undefined) reply(error);
        else if (request.set === undefined) reply(undefined, state.handover);
        else void this.#set(request, reply, caller);
      });
    }, caller);
  }

  async #set(
    request: quoinpb.HandoverRequest,
    reply: Reply<quoinpb.Handover>,
    caller: Caller | undefined,
  ): Promise<void> {
    const { state, applier, proposals } = this.#deps;
    const index = applier.appliedIndex;
    const next = nextHandover(state.handover, request, { index, revision: state.kv.revision });
    if (next instanceof EtcdError) return reply(next);
    const { PREPARED, CLOSED } = quoinpb.HandoverPhase;
    // An older member would ignore the entry, and so go on taking writes.
    const needsAll = next.phase === PREPARED || next.phase === CLOSED;
    const unfit = needsAll ? await membersWithout(handoverCapability, this.#deps) : [];
    if (unfit.length > 0) return reply(new EtcdError("MemberTooOld", unfit.join(", ")));
    if (caller?.ended) return reply(new EtcdError("Canceled"));
    // `StateMachine.handoverAfter` says why the entry names this index.
    const handover = { ...request, after: Math.max(index, request.after) };
    proposals.propose<{ readonly handover: quoinpb.Handover }>(
      rpcpb.newInternalRaftRequest({ handover }),
      (error, applied) => reply(error, applied?.handover),
    );
  }
}
