/** etcdserverpb.Watch. Source: etcd server/etcdserver/api/v3rpc/watch.go. */

import type { AuthInfo } from "../../core/auth/index.ts";
import type { WatchRecord, WatchStream } from "../../core/mvcc/index.ts";
import type { Revision, WatchId } from "../../core/types.ts";
import { prefixOf } from "../../core/usage/index.ts";
import { fromLatin1 } from "../../lib/bytes/bytes.ts";
import { EtcdError, rpcpb } from "../../proto/index.ts";
import {
  type MessageBytes,
  type Method,
  Outlet,
  Status,
  type StreamCall,
} from "../../rpc/index.ts";
import type { CallAccount } from "../../server/index.ts";
import { identify, openAccount } from "./access.ts";
import { BulkResponses } from "./bulk-responses.ts";
import { hasClosedLogin } from "./closed-logins.ts";
import { decodeOrFail, header, openStream } from "./context.ts";
import { hideV2InWatch } from "./hide-v2.ts";
import { LongAnswer, needTurns } from "./long-answers.ts";
import type { ApiContext } from "./types.ts";

/** Bytes of events one stream may hold before its watchers fall back to the history. */
const streamBudgetBytes = 5 << 20;
/** A stream creates or cancels at most this many watchers in one turn of the loop. */
const requestsOfTurn = 100;
/** A stream takes no requests while this many answers wait for its client to read. */
const unreadAnswersMax = 1024;
/** WatchResponse: events. */
const eventTag = 0x5a;
/** What etcd adds to --max-request-bytes for the size of a fragment (config.go MaxRequestBytesWithOverhead). */
const requestOverheadBytes = 512 << 10;

export function watchMethods(ctx: ApiContext): [string, Method][] {
  const method: Method = {
    kind: "stream",
    type: "bidi_stream",
    open: (call) => new WatchSession(ctx, call).open(),
  };
  return [["/etcdserverpb.Watch/Watch", method]];
}

/** Whether a record has only events, which is the common case. */
const isPlain = (r: WatchRecord): boolean =>
  r.events.length > 0 &&
  !(r.created || r.canceled || r.fragment) &&
  r.compactRevision === 0 &&
  r.cancelReason === "" &&
  r.watchId >= 0;

const nobody: AuthInfo = { username: "", revision: 0 };
/** A watch on the empty key means this key. */
const smallestKey = new Uint8Array(1);

/** The reason a watcher is refused, as Go prints a status (v3rpc/watch.go). */
function refusalText({ code, message }: EtcdError): string {
  if (code === "InvalidAuthToken") return `rpc error: code = Unauthenticated desc = ${message}`;
  const isArgument = code === "AuthOldRevision" || code === "UserEmpty";
  if (isArgument) return `rpc error: code = InvalidArgument desc = ${message}`;
  return "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
}

/** One gRPC stream with its watchers. */
class WatchSession {
  readonly #ctx: ApiContext;
  readonly #call: StreamCall;
  readonly #account: CallAccount;
  /** The prefix that all its watchers have had, or "" if they differ. Events are counted for it. */
  #prefix: string | undefined;
  readonly #headers = new BulkResponses();
  readonly #outlet: Outlet;
  #stream: WatchStream | undefined;
  #release = (): void => undefined;
  #cancelProgress = (): void => undefined;
  #progressArmed = false;
  #scheduled = false;
  /** Records taken from the stream that wait behind a long record. */
  #taken: readonly WatchRecord[] = [];
  #isEncoding = false;
  #asleep = false;
  #requests = 0;
  /** How many reasons there are to hold back further requests. */
  #pauses = 0;
  /** Whether unread answers are one of those reasons. */
  #awaitsReader = false;

  constructor(ctx: ApiContext, call: StreamCall) {
    this.#ctx = ctx;
    this.#call = call;
    this.#account = openAccount(ctx, call);
    this.#outlet = new Outlet(call, () => this.#schedule());
  }

  open(): void {
    const call = this.#call;
    const release = openStream(this.#ctx, call, { onLost: () => this.#close() });
    if (release === undefined) {
      this.#close();
      return;
    }
    this.#release = release;
    this.#stream = this.#ctx.member.kv.watches.openStream({
      maxRequestBytes: this.#ctx.member.options.maxRequestBytes + requestOverheadBytes,
      budgetBytes: streamBudgetBytes,
      isUnread: () => this.#outlet.isUnread,
      nowMs: () => this.#ctx.clock.nowMs(),
      onReadable: () => this.#schedule(),
      onWatcher: (key, change) => this.#countWatcher(key, change),
    });
    call.onMessage = (bytes) =>
      this.#ctx.member.turns.now(this.#account, () => this.#receive(bytes));
    call.onDrain = () => this.#schedule();
    call.onCancel = () => this.#close();
    // After a half-close, etcd keeps sending events until the client cancels the call.
    call.onEnd = () => undefined;
  }

  #receive(bytes: Uint8Array): void {
    const request = decodeOrFail(this.#call, rpcpb.decodeWatchRequest, bytes);
    if (request === undefined) this.#close();
    else if (this.#ctx.member.state.restoring) this.#requestAfterRestore(request);
    else this.#request(request);
    this.#account.received(bytes.byteLength);
  }

  #countWatcher(key: string, change: 1 | -1): void {
    const prefix = prefixOf(fromLatin1(key), this.#prefix);
    this.#prefix = this.#account.prefix = (this.#prefix ?? prefix) === prefix ? prefix : "";
    this.#ctx.member.clients.watching(this.#account.client, prefix, change);
  }

  #requestAfterRestore(request: rpcpb.WatchRequest): void {
    this.#pause();
    this.#ctx.member.state.whenWhole(() => {
      this.#resume();
      this.#request(request);
    });
  }

  #request(request: rpcpb.WatchRequest): void {
    const stream = this.#stream;
    if (stream === undefined) return;
    if (++this.#requests % requestsOfTurn === 0) {
      this.#pause();
      this.#ctx.member.turns.soon(this.#account, () => this.#resume());
    }
    if (request.createRequest !== undefined) this.#create(stream, request.createRequest);
    else if (request.cancelRequest !== undefined) stream.cancel(request.cancelRequest.watchId);
    else if (request.progressRequest !== undefined) stream.requestProgress();
    this.#paceRequests(stream);
  }

  /** Queued events do not count, so that a client that stays behind can still cancel its watch. */
  #paceRequests(stream: WatchStream): void {
    const awaitsReader = stream.queuedAnswers >= unreadAnswersMax;
    if (awaitsReader === this.#awaitsReader) return;
    this.#awaitsReader = awaitsReader;
    if (awaitsReader) this.#pause();
    else this.#resume();
  }

  #pause(): void {
    this.#pauses++;
    this.#call.pause();
  }

  #resume(): void {
    if (--this.#pauses === 0) this.#call.resume();
  }

  #create(stream: WatchStream, request: rpcpb.WatchCreateRequest): void {
    hideV2InWatch(request);
    const created = (refused?: EtcdError): void => {
      if (stream !== this.#stream) return;
      stream.create(request, refused && refusalText(refused));
      if (request.progressNotify && refused === undefined) this.#armProgress();
      this.#ctx.member.catchUpWatchers();
    };
    if (!this.#ctx.member.authority.enabled) {
      created();
      return;
    }
    // Pause, so that later requests do not overtake this one while its token is checked.
    this.#pause();
    const answer = (refused?: EtcdError): void => {
      this.#resume();
      if (refused?.code === "InvalidAuthToken" && hasClosedLogin(this.#call)) {
        // The client gives up a watcher that is refused, but opens a broken stream again.
        this.#call.fail(Status.unavailable, "the token is from a closed cluster; log in again");
        this.#close();
      } else created(refused);
    };
    identify(this.#ctx, this.#call, answer, (who) => answer(this.#refuse(request, who)));
  }

  #refuse(request: rpcpb.WatchCreateRequest, who: AuthInfo | undefined): EtcdError | undefined {
    const { store } = this.#ctx.member.state.auth;
    const key = request.key.byteLength === 0 ? smallestKey : request.key;
    const refused = store.checkRead(who ?? nobody, key, request.rangeEnd);
    return refused === undefined ? undefined : new EtcdError(refused);
  }

  /** Sends the ready records together, at the end of the turn or when it is this client's turn. */
  #schedule(): void {
    if (this.#scheduled || this.#stream === undefined) return;
    this.#scheduled = true;
    this.#ctx.member.turns.soon(this.#account, () => {
      this.#scheduled = false;
      this.#drain();
    });
  }

  #drain(): void {
    const stream = this.#stream;
    if (stream === undefined || this.#isEncoding || this.#asleep) return;
    const records = this.#admitted(stream);
    if (records === undefined) stream.hold();
    else {
      const long = records.findIndex((r) => needTurns(r.events));
      if (long !== 0 && records.length > 0) this.#send(long < 0 ? records : records.slice(0, long));
      this.#taken = long < 0 ? [] : records.slice(this.#asleep ? long : long + 1);
      if (long >= 0 && !this.#asleep) this.#sendLong(records[long] as WatchRecord);
      else if (stream.awaitsTake) this.#schedule();
    }
    this.#paceRequests(stream);
    this.#ctx.member.catchUpWatchers();
  }

  /** The records to send next. Undefined if they must wait for the client or for room. */
  #admitted(stream: WatchStream): readonly WatchRecord[] | undefined {
    const outlet = this.#outlet;
    if (this.#taken.length > 0) return outlet.admits(0) ? this.#taken : undefined;
    const { sliceBytes } = outlet;
    const bytes = stream.nextBytes(sliceBytes);
    const isAdmitted = outlet.admits(bytes);
    stream.windowBytes = outlet.windowBytes;
    if (!isAdmitted) return undefined;
    const records = stream.take(sliceBytes);
    if (records.length === 0 && bytes > 0) outlet.withdraw();
    return records;
  }

  /** Sends after a failpoint's sleep, which delays only this stream. */
  #sendAfter(sleep: Promise<undefined>, records: readonly WatchRecord[]): void {
    this.#asleep = true;
    void sleep.then(() => {
      this.#asleep = false;
      if (this.#stream === undefined) return;
      this.#send(records, 1);
      this.#drain();
    });
  }

  /** The first `passed` records have already passed their failpoint. */
  #send(records: readonly WatchRecord[], passed = 0): void {
    const { member, clock } = this.#ctx;
    const begunMs = clock.nowMs();
    let events = 0;
    let bytes = 0;
    for (let i = 0; i < records.length; i++) {
      const record = records[i] as WatchRecord;
      if (i >= passed && record.events.length > 0) {
        const hit = member.faults.hit("beforeSendWatchResponse");
        if (typeof hit === "object") {
          this.#sendAfter(hit, records.slice(i));
          break;
        }
      }
      events += record.events.length;
      bytes += this.#outlet.send(this.#encode(record), i === records.length - 1);
    }
    this.#account.sent(bytes);
    const seconds = (clock.nowMs() - begunMs) / 1000;
    const { measures } = member;
    if (events === 0) measures.watchControl.observe(seconds);
    else {
      measures.events += events;
      measures.watchSend.observe(seconds);
      measures.watchSendPerEvent.observe(seconds / events);
    }
  }

  /** Encodes a large record over several turns. Later records of this stream wait. */
  #sendLong(record: WatchRecord): void {
    const { events } = record;
    const { member, clock } = this.#ctx;
    this.#isEncoding = true;
    const hit = member.faults.hit("beforeSendWatchResponse");
    const begunMs = clock.nowMs();
    const answer = new LongAnswer();
    // Concatenated protobuf messages merge, and events are the last field.
    answer.bytes(this.#encodeWhole({ ...record, events: [] }));
    const turns = answer.kvsInTurns(events, eventTag);
    const next = (): void => {
      if (this.#stream === undefined) return;
      member.measures.turns?.doing("watch");
      if (!turns.next().done) {
        member.reads.inLine(next, this.#account);
        return;
      }
      this.#account.sent(this.#outlet.send(answer.end(), true));
      const seconds = (clock.nowMs() - begunMs) / 1000;
      member.measures.events += events.length;
      member.measures.watchSend.observe(seconds);
      member.measures.watchSendPerEvent.observe(seconds / events.length);
      this.#isEncoding = false;
      this.#drain();
    };
    if (typeof hit === "object") void hit.then(next);
    else next();
  }

  #encode(record: WatchRecord): MessageBytes {
    if (!isPlain(record)) return this.#encodeWhole(record);
    return this.#headers.watchEvents(header(this.#ctx, record.revision), record);
  }

  #encodeWhole(record: WatchRecord): Uint8Array {
    return rpcpb.encodeEncodedWatchResponse({
      header: header(this.#ctx, record.revision),
      watchId: record.watchId as WatchId,
      created: record.created,
      canceled: record.canceled,
      compactRevision: record.compactRevision as Revision,
      cancelReason: record.cancelReason,
      fragment: record.fragment,
      events: record.events as Uint8Array[],
    });
  }

  /** The interval has up to a tenth of jitter, so that streams do not all wake at once. */
  #armProgress(): void {
    if (this.#progressArmed) return;
    this.#progressArmed = true;
    const { clock, random, watchProgressMs } = this.#ctx;
    const jitter = random.below(Math.max(1, Math.floor(watchProgressMs / 10)));
    this.#cancelProgress = clock.after(watchProgressMs + jitter, () => {
      this.#progressArmed = false;
      // While a snapshot is being installed the store's revision means nothing.
      const begunMs = clock.nowMs();
      if (!this.#ctx.member.state.restoring) this.#stream?.progressTick();
      this.#ctx.member.measures.watchProgress.observe((clock.nowMs() - begunMs) / 1000);
      if (this.#stream !== undefined) this.#armProgress();
    });
  }

  #close(): void {
    this.#release();
    this.#cancelProgress();
    this.#outlet.close();
    this.#stream?.close();
    this.#stream = undefined;
  }
}
