/**
 * Orders jobs so that each group gets an equal share of their cost, and so does each flow within its
 * group (DESIGN.md#the-fair-queue).
 */

export interface FairJob {
  /** The expected cost. It must not change while the job waits. */
  readonly costMs: number;
  /** The next job of its flow. Only the queue uses it. */
  next: FairJob | undefined;
}

/** A position in virtual time, which advances by the cost of the jobs that were served. */
class Share {
  startMs = 0;
  /** When its next job would end. The lowest goes first, and of equal ones the lowest `order`. */
  finishMs = 0;
  order = 0;
  /** Its index in the heap, or -1 if it has no job. */
  at = -1;
}

/** The part of an equal share by which virtual time advances even if only newcomers are served. */
const drift = 1 / 4;

const isBefore = (a: Share, b: Share): boolean =>
  a.finishMs < b.finishMs || (a.finishMs === b.finishMs && a.order < b.order);

/** The shares that have jobs, as a binary heap. */
class Rank<S extends Share> {
  readonly heap: S[] = [];
  #nowMs = 0;
  #orders = 0;

  /** Sorts a share in by the cost of its next job, or takes it out if there is none. */
  place(share: S, costMs: number | undefined): void {
    if (costMs === undefined) {
      this.#remove(share);
      return;
    }
    if (share.at < 0) {
      this.#join(share);
      share.at = this.heap.push(share) - 1;
    }
    share.finishMs = share.startMs + costMs;
    share.order = this.#orders++;
    this.#restoreHeapOrder(share);
  }

  serve(share: S, costMs: number): void {
    if (share.at < 0) this.#join(share);
    const equalMs = costMs / Math.max(1, this.heap.length);
    this.#nowMs = Math.max(this.#nowMs, share.startMs) + drift * equalMs;
    share.startMs += costMs;
  }

  /** Idle time earns no credit. A debt stays until the others have had as much. */
  #join(share: S): void {
    const nowMs = Math.min(this.#nowMs, this.heap[0]?.finishMs ?? Number.POSITIVE_INFINITY);
    share.startMs = Math.max(share.startMs, nowMs);
  }

  #remove(share: S): void {
    if (share.at < 0) return;
    const last = this.heap.pop() as S;
    if (last !== share) {
      last.at = share.at;
      this.#restoreHeapOrder(last);
    }
    share.at = -1;
  }

  #restoreHeapOrder(share: S): void {
    const { heap } = this;
    let { at } = share;
    for (;;) {
      let to = (at - 1) >> 1;
      if (at === 0 || !isBefore(share, heap[to] as S)) {
        to = 2 * at + 1;
        if (to + 1 < heap.length && isBefore(heap[to + 1] as S, heap[to] as S)) to++;
        if (to >= heap.length || !isBefore(heap[to] as S, share)) break;
      }
      const other = heap[to] as S;
      heap[at] = other;
      other.at = at;
      at = to;
    }
    heap[at] = share;
    share.at = at;
  }
}

/** A group, and each of its flows, belongs to one queue. */
export class Group extends Share {
  readonly flows = new Rank<Flow>();
}

/** Its jobs keep their order. */
export class Flow extends Share {
  readonly group: Group;
  first: FairJob | undefined;
  last: FairJob | undefined;

  constructor(group: Group) {
    super();
    this.group = group;
  }
}

/** The run of the queues for the main thread and the log. */
export const usualRunMs = 0.2;

export class FairQueue<J extends FairJob> {
  readonly #groups = new Rank<Group>();
  readonly #runMs: number;
  /** The flow that is having a run, and what its shares have not been charged for that yet. */
  #running: Flow | undefined;
  #owedMs = 0;

  /**
   * A flow's jobs follow each other until they have cost `runMs`. That saves sorting for each job, and
   * keeps a connection's responses together in one write to its socket.
   */
  constructor(runMs = 0) {
    this.#runMs = runMs;
  }

  get isEmpty(): boolean {
    return this.#groups.heap.length === 0;
  }

  /** The job that `take` would return. */
  get head(): J | undefined {
    return this.#next()?.first as J | undefined;
  }

  push(flow: Flow, job: J): void {
    if (flow.last === undefined) this.pushFirst(flow, job);
    else {
      flow.last.next = job;
      flow.last = job;
    }
  }

  /** Puts a job before the others of its flow. */
  pushFirst(flow: Flow, job: J): void {
    job.next = flow.first;
    flow.first = job;
    flow.last ??= job;
    this.#place(flow);
  }

  /** Removes the head, and charges `costMs`. The queue must not be empty. */
  take(costMs: number): J {
    const flow = this.#next() as Flow;
    const job = flow.first as J;
    flow.first = job.next;
    job.next = undefined;
    if (flow.first === undefined) flow.last = undefined;
    this.#running = flow;
    this.#owedMs += costMs;
    if (flow.first === undefined || this.#owedMs >= this.#runMs) this.endRun();
    return job;
  }

  /** Lets the head be the job whose turn it is. */
  endRun(): void {
    const flow = this.#running;
    if (flow === undefined) return;
    this.serve(flow, this.#owedMs);
    this.#place(flow);
    this.#running = undefined;
    this.#owedMs = 0;
  }

  /** Charges a job that begins without waiting, because the queue is empty. */
  serve(flow: Flow, costMs: number): void {
    flow.group.flows.serve(flow, costMs);
    this.#groups.serve(flow.group, costMs);
  }

  /** Charges what a job cost beyond its first charge. `moreMs` may be negative. */
  correct(flow: Flow, moreMs: number): void {
    if (flow === this.#running) {
      this.#owedMs += moreMs;
      if (this.#owedMs >= this.#runMs) this.endRun();
      return;
    }
    flow.startMs += moreMs;
    flow.group.startMs += moreMs;
    if (flow.group.at >= 0) this.#place(flow);
  }

  /** Removes the jobs that `isChosen`, without charging them. Those of a flow are returned in order. */
  remove(isChosen: (job: J) => boolean): J[] {
    const removed: J[] = [];
    this.endRun();
    for (const flow of this.#groups.heap.flatMap((group) => group.flows.heap)) {
      const before = removed.length;
      let kept: FairJob | undefined;
      for (let job = flow.first; job !== undefined; job = job.next) {
        if (!isChosen(job as J)) kept = job;
        else {
          removed.push(job as J);
          if (kept === undefined) flow.first = job.next;
          else kept.next = job.next;
        }
      }
      flow.last = kept;
      if (removed.length > before) this.#place(flow);
    }
    for (const job of removed) job.next = undefined;
    return removed;
  }

  #next(): Flow | undefined {
    return this.#running ?? this.#groups.heap[0]?.flows.heap[0];
  }

  #place(flow: Flow): void {
    const { group } = flow;
    group.flows.place(flow, flow.first?.costMs);
    this.#groups.place(group, group.flows.heap[0]?.first?.costMs);
  }
}
