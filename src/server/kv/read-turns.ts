/**
 * Runs a read (src/server/kv/DESIGN.md#reads). The read waits for its read index and for any restore,
 * and runs again if values had to be fetched. A long read takes several turns. A read that its
 * caller's `AnswerTurn` does not admit gets no reply.
 */
import type {
  Gatherer,
  InTurns,
  Missing,
  MvccError,
  OpResult,
  Outcome,
} from "../../core/mvcc/index.ts";
import type { Clock } from "../../ports/index.ts";
import { EtcdError, type EtcdErrorCode } from "../../proto/index.ts";
import type { Backend } from "../../storage/backend/index.ts";
import { etcdError } from "../apply/core-errors.ts";
import { RowHold } from "../apply/row-hold.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { Caller } from "../caller.ts";
import { accountOf, type CallAccount } from "../fair-share/client.ts";
import type { TurnShare } from "../fair-share/turn-share.ts";
import type { Measures } from "../measures.ts";
import type { ReadIndexRounds } from "../raft/read-index.ts";
import type { Reply } from "../requests.ts";

/** A read's immediate outcome, or a generator that continues it in later turns. */
type Attempt<T> = Outcome<T> | InTurns<T | MvccError>;

interface ReadTurnsOptions {
  readonly state: StateMachine;
  readonly rounds: ReadIndexRounds;
  readonly clock: Clock;
  readonly measures: Measures;
  readonly turns: TurnShare;
}

/** A read that waits for values from the disk. */
interface ValueFetch {
  readonly begunMs: number;
  readonly refuse: () => void;
}

export class ReadTurns {
  readonly #deps: ReadTurnsOptions;
  /** Oldest first. A read has at most one, and goes on only if it is still here when its values arrive. */
  readonly #fetches = new Set<ValueFetch>();

  constructor(options: ReadTurnsOptions) {
    this.#deps = options;
  }

  get diskWaitMs(): number {
    const [oldest] = this.#fetches;
    return oldest === undefined ? 0 : this.#deps.clock.nowMs() - oldest.begunMs;
  }

  refuseFetching(): void {
    const fetches = [...this.#fetches];
    this.#fetches.clear();
    for (const { refuse } of fetches) refuse();
  }

  /** Calls `begin` when the read may start, and again after each fetch of missing values. */
  run<T extends OpResult>(
    kind: "Range" | "ReadonlyTxn",
    serializable: boolean,
    reply: Reply<T>,
    caller: Caller | undefined,
    begin: (gatherer: Gatherer) => Attempt<T>,
  ): void {
    const { rounds, clock, measures } = this.#deps;
    const begunMs = clock.nowMs();
    const measured: Reply<T> = (error, result) => {
      const isOk = error === undefined;
      if (error?.code !== "Stopped") {
        measures.requests.observe(kind, isOk, (clock.nowMs() - begunMs) / 1000);
      }
      reply(error, result);
    };
    const reading = new Reading(this.#deps, this.#fetches, begin, measured, caller);
    if (serializable) reading.start();
    else rounds.wait((error) => (error === undefined ? reading.start() : measured(error)), caller);
  }
}

/** A read in progress. */
class Reading<T extends OpResult> implements Gatherer {
  gatheredBytes = 0;
  readonly #state: StateMachine;
  readonly #clock: Clock;
  readonly #fetches: Set<ValueFetch>;
  readonly #turns: TurnShare;
  readonly #account: CallAccount | undefined;
  readonly #measures: Measures;
  readonly #begin: (gatherer: Gatherer) => Attempt<T>;
  readonly #reply: Reply<T>;
  readonly #caller: Caller | undefined;
  readonly #rows = new RowHold();

  constructor(
    deps: ReadTurnsOptions,
    fetches: Set<ValueFetch>,
    begin: (gatherer: Gatherer) => Attempt<T>,
    reply: Reply<T>,
    caller: Caller | undefined,
  ) {
    this.#state = deps.state;
    this.#clock = deps.clock;
    this.#fetches = fetches;
    this.#turns = deps.turns;
    this.#account = accountOf(caller);
    this.#measures = deps.measures;
    this.#begin = begin;
    this.#reply = reply;
    this.#caller = caller;
  }

  start(): void {
    this.#turns.run(this.#account, () => this.#attempt());
  }

  #attempt(): void {
    if (this.#caller?.ended) {
      this.#fail("Canceled");
      return;
    }
    if (this.#state.restoring) {
      this.#state.whenWhole(() => this.start());
      return;
    }
    // After the read index, because a successor may have taken writes while this read waited.
    if (this.#state.isClosed) {
      this.#fail("Closed");
      return;
    }
    this.gatheredBytes = 0;
    const outcome = this.#begin(this);
    if ("next" in outcome) {
      const { backend } = this.#state;
      this.#turns.slice(this.#account, () => this.#goOn(outcome, backend), false);
    } else if (outcome.kind === "missing") this.#fetch(outcome as Missing, () => this.start());
    else this.#end(outcome as T | MvccError);
  }

  /** Runs one turn of a long read and schedules the next. */
  #goOn(turns: InTurns<T | MvccError>, backend: Backend): void {
    if (this.#caller?.ended) {
      this.#fail("Canceled", turns);
      return;
    }
    if (backend !== this.#state.backend || this.#state.restoring) {
      // A snapshot has replaced the state, so start over.
      turns.return(undefined as never);
      this.#attempt();
      return;
    }
    this.#measures.turns?.doing("range");
    const { done, value } = turns.next();
    const next = (): void =>
      this.#turns.slice(this.#account, () => this.#goOn(turns, backend), true);
    if (done) this.#end(value);
    else if (this.#account?.turn?.mayGoOn(this.gatheredBytes) === false) this.#abandon(turns);
    else if (value !== undefined) this.#fetch(value, next, turns);
    else {
      this.#rows.release();
      next();
    }
  }

  #fetch({ rows }: Missing, then: () => void, turns?: InTurns<T | MvccError>): void {
    this.#rows.take(this.#state.backend);
    const fetch = { begunMs: this.#clock.nowMs(), refuse: () => this.#fail("SteppedAside", turns) };
    this.#fetches.add(fetch);
    this.#state.fetch(rows).then(
      () => this.#fetches.delete(fetch) && then(),
      () => this.#fetches.delete(fetch) && this.#fail("Stopped", turns),
    );
  }

  #abandon(turns: InTurns<T | MvccError> | undefined): void {
    // Ending the generator releases its pin, so that compaction can continue.
    turns?.return(undefined as never);
    this.#rows.release();
  }

  #fail(code: EtcdErrorCode, turns?: InTurns<T | MvccError>): void {
    this.#abandon(turns);
    this.#reply(new EtcdError(code));
  }

  #end(result: T | MvccError): void {
    this.#rows.release();
    if (result.kind === "error") this.#reply(etcdError(result.code));
    else if (this.#account?.turn?.admits(bytesOf(result)) !== false) this.#reply(undefined, result);
  }
}

/** At most what the tag and the length of a key-value take, and a response without key-values. */
const kvHeadBytes = 5;
const responseBytes = 64;

/** About the size of a read's answer. */
function bytesOf(result: OpResult): number {
  let bytes = responseBytes;
  if (result.kind === "range") for (const kv of result.kvs) bytes += kvHeadBytes + kv.length;
  else if (result.kind === "txn") for (const part of result.responses) bytes += bytesOf(part);
  return bytes;
}
