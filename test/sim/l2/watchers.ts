/** Watch clients that move between members and check etcd's six watch guarantees. */
import type { WatchRecord, WatchStream } from "../../../src/core/mvcc/index.ts";
import { emptyBytes, fromLatin1, toLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { mvccpb } from "../../../src/proto/index.ts";
import type { Member } from "../../../src/server/index.ts";
import type { SimRandom } from "../random.ts";
import { Violation } from "../world.ts";
import type { Budgets } from "./budgets.ts";
import type { World2 } from "./cluster.ts";
import { fromKv, same, show } from "./compare.ts";
import type { Host } from "./host.ts";
import { bounds } from "./model.ts";
import type { Threads, WatchSource } from "./threads.ts";

export class Watcher {
  readonly #cluster: World2;
  readonly #random: SimRandom;
  readonly #budgets: Budgets | undefined;
  readonly #threads: Threads | undefined;
  readonly name: string;
  readonly #key: Uint8Array;
  readonly #rangeEnd: Uint8Array;
  readonly #start: string;
  readonly #end: string;
  readonly #prevKv: boolean;
  readonly #slowUs: number;
  /** All before this revision has been delivered; 0 until the first answer. */
  next: number;
  #host: Host | undefined;
  #stream: WatchSource | undefined;
  #budgetBytes = 0;
  /** The stream that will be read soon. */
  #scheduled: WatchSource | undefined;

  constructor(w: World2, n: number, budgets: Budgets | undefined, threads?: Threads) {
    this.#threads = threads;
    this.#budgets = budgets;
    this.#cluster = w;
    this.name = `watcher ${n}`;
    this.#random = w.world.random.fork(`watcher/${n}`);
    const whole = this.#random.chance(60);
    const k = `k${String(this.#random.below(w.swarm.keys)).padStart(2, "0")}`;
    this.#key = fromLatin1(whole ? "k" : k);
    this.#rangeEnd = whole ? fromLatin1("l") : emptyBytes;
    [this.#start, this.#end] = bounds(this.#key, this.#rangeEnd);
    this.#prevKv = this.#random.chance(40);
    this.#slowUs = this.#random.pick([0, 0, 1_000, 300_000]);
    this.next = this.#random.chance(50) ? 1 : 0;
    w.onDeath.push((host) => {
      if (host !== this.#host) return;
      this.#stream = undefined;
      this.#host = undefined;
      this.#later();
    });
    this.#later();
  }

  /** Everything that has happened was delivered. */
  get caughtUp(): boolean {
    const { model } = this.#cluster.witness;
    if (this.next === 0 || this.#stream === undefined) return false;
    return model.events(this.#start, this.#end, this.next, model.revision).length === 0;
  }

  describe(): string {
    return `${this.name}: [${this.#start}, ${this.#end}) at ${this.#host?.name}, next revision ${this.next}`;
  }

  #later(): void {
    const delayUs = 1 + this.#random.geometric(50_000);
    this.#cluster.world.after(delayUs, undefined, "client", () => this.#open());
  }

  #open(): void {
    if (this.#stream !== undefined) return;
    const up = this.#cluster.serving.filter((h) => !h.member?.isLearner);
    const host = up.length === 0 ? undefined : this.#random.pick(up);
    const member = host?.member;
    if (host === undefined || member === undefined) {
      this.#later();
      return;
    }
    this.#host = host;
    this.#budgetBytes = this.#random.pick([1, 2_000, 4 << 20]);
    const sentAway = (): void => {
      if (this.#stream !== stream) return;
      this.#cluster.happened("watcher is sent away");
      this.#stream = undefined;
      this.#later();
    };
    const stream: WatchSource =
      this.#threads?.watch(host, () => this.#schedule(host), sentAway) ??
      this.#openDirectly(host, member);
    this.#stream = stream;
    const startRevision = this.next;
    this.#cluster.world.note(`${this.name} from ${startRevision}`, host.actor);
    member.state.whenWhole(() => {
      stream.create({
        key: this.#key,
        rangeEnd: this.#rangeEnd,
        startRevision,
        progressNotify: false,
        filters: [],
        prevKv: this.#prevKv,
        watchId: 0,
        fragment: false,
      });
      member.catchUpWatchers();
    });
  }

  #openDirectly(host: Host, member: Member): WatchStream {
    const hasQueues = this.#cluster.swarm.faults.has("queues");
    const stream = member.kv.watches.openStream({
      maxRequestBytes: 1_572_864,
      budgetBytes: this.#budgetBytes,
      onReadable: () => this.#schedule(host),
      isUnread: () => hasQueues && this.#slowUs > 100_000,
    });
    if (!hasQueues) return stream;
    stream.windowBytes = this.#random.pick([1, 1_000, 1 << 20]);
    const rewind = stream.rewind.bind(stream);
    stream.rewind = (mayDrop) => {
      if (this.#random.chance(70)) stream.hold();
      const before = stream.queuedBytes;
      const lost = rewind(mayDrop);
      if (stream.queuedBytes < before)
        this.#cluster.happened("a watch stream's events are dropped");
      return lost;
    };
    return stream;
  }

  #schedule(host: Host): void {
    const stream = this.#stream;
    if (this.#scheduled === stream) return;
    this.#scheduled = stream;
    const delayUs = this.#slowUs === 0 || this.#cluster.calm ? 0 : this.#random.below(this.#slowUs);
    const { actor } = host;
    this.#cluster.world.after(delayUs, undefined, "client", () => {
      // Run as the member's actor, so that this waits while the member is paused.
      this.#cluster.world.after(0, actor, "watch", () => {
        if (this.#stream !== stream) return;
        this.#scheduled = undefined;
        this.#drain(host);
      });
    });
  }

  #drain(host: Host): void {
    const stream = this.#stream;
    if (stream === undefined || this.#host !== host) return;
    this.#budgets?.watchStream(host, stream.queuedBytes, this.#budgetBytes);
    if (this.#random.chance(10)) stream.requestProgress();
    const records = stream.take(this.#random.pick([1, 100, 256 << 10]));
    for (const record of records) {
      this.#take(record, host);
      if (this.#stream === undefined) return;
    }
    if (records.length > 0) this.#schedule(host);
    host.member?.catchUpWatchers();
    // Moves on to another member now and then: a watch is resumable.
    if (this.#random.chance(2) && this.next > 0) {
      stream.close();
      this.#stream = undefined;
      this.#later();
    }
  }

  #take(r: WatchRecord, host: Host): void {
    const { model } = this.#cluster.witness;
    if (r.canceled) {
      if (r.compactRevision === 0) this.#fail(host, `was canceled: ${r.cancelReason}`);
      if (this.next >= r.compactRevision || r.compactRevision > model.compactRevision) {
        this.#fail(host, `was canceled as compacted at ${r.compactRevision}`);
      }
      this.next = r.compactRevision;
      this.#stream?.close();
      this.#stream = undefined;
      this.#later();
      return;
    }
    if (r.created) {
      if (this.next === 0) this.next = r.revision + 1;
      return;
    }
    if (r.events.length === 0) this.#progress(r, host);
    else this.#events(r, host);
  }

  /** Bookmarkable: nothing at or below a progress notification comes later, or was left out. */
  #progress(r: WatchRecord, host: Host): void {
    const { model } = this.#cluster.witness;
    const left = model.events(this.#start, this.#end, this.next, r.revision);
    if (left.length > 0) {
      this.#fail(host, `progress ${r.revision}, but ${left[0]?.revision} was not delivered`);
    }
    this.next = Math.max(this.next, r.revision + 1);
  }

  /** Ordered, unique, atomic, reliable: the events must equal the model's, in whole revisions. */
  #events(r: WatchRecord, host: Host): void {
    const { model } = this.#cluster.witness;
    const got = r.events.map((e) => mvccpb.decodeEvent(e));
    const last = got.reduce((n, e) => Math.max(n, e.kv?.modRevision ?? 0), 0);
    const expected = model.events(this.#start, this.#end, this.next, last);
    const text = () =>
      `from ${this.next}: got [${got.map((e) => `${toLatin1(e.kv?.key ?? emptyBytes)}@${e.kv?.modRevision}`)}], expected [${expected.map((e) => `${e.key}@${e.revision}`)}]`;
    if (got.length !== expected.length) this.#fail(host, text());
    for (let i = 0; i < got.length; i++) {
      const e = got[i] as mvccpb.Event;
      const x = expected[i] as (typeof expected)[number];
      const kv = e.kv;
      const put = e.type === 0;
      if (kv === undefined || kv.modRevision !== x.revision || toLatin1(kv.key) !== x.key) {
        this.#fail(host, text());
      }
      if (put !== (x.now !== undefined) || (put && !same(fromKv(kv), x.now))) {
        this.#fail(host, `got ${show(fromKv(kv))}, expected ${show(x.now)} at ${x.revision}`);
      }
      const prev = e.prevKv && fromKv(e.prevKv);
      const due = this.#prevKv ? x.before : undefined;
      const isCompacted = prev === undefined && x.revision <= model.compactRevision;
      if (!isCompacted && !same(prev, due)) {
        this.#fail(host, `before ${x.revision}: ${show(prev)}, not ${show(due)}`);
      }
    }
    if (r.revision < last) this.#fail(host, `header ${r.revision} below its events at ${last}`);
    this.#cluster.witness.events += got.length;
    this.next = last + 1;
  }

  #fail(host: Host, message: string): never {
    throw new Violation(`${this.name} at ${host.name}: ${message}`);
  }
}
