/**
 * One end of the ordered channel between two threads. Records travel in batches:
 *
 *   batch   | acknowledged cost f64 | own cost u32 | record ...
 *   record  | kind u8 | code u16 | id u32 | value f64 | length u32 | payload
 *
 * A payload that does not fit begins in records of kind 0. Each end sends at most one window of
 * cost that the other end has not processed. Further records wait here, and are not yet copied.
 *
 * Once a socket has written a payload, the batches that held only its pieces go back to the sender for
 * reuse. Their first field is then -1. New buffers would cause page faults and full collections.
 */
import type { Cancel, Clock } from "../../ports/index.ts";
import { LentMessage } from "../http2/frame-writer.ts";
import { queuedLength } from "../server/send-queue.ts";
import type { MessageBytes } from "../types.ts";

/** A request is a view into its batch, so a batch is no larger than a read from a socket. */
const batchBytes = 64 * 1024;
const batchHeadBytes = 12;
const recordHeadBytes = 19;
/** A record costs this much beside its bytes, so that a window also bounds the work of a turn. */
export const recordCost = 128;
const defaultWindow = 2 * 1024 * 1024;
const pieceKind = 0;
const wholePieceBytes = batchBytes - batchHeadBytes - recordHeadBytes;
const returnedMark = -1;
/** Up to 16 MiB of returned batches are kept, for at most this long. */
const sparesMax = 256;
const sparesMs = 10_000;
export const noBytes: Buffer = Buffer.alloc(0);

/** A payload in one buffer, or in pieces if it spanned batches. */
export type Payload = Buffer | Buffer[];

export interface LinkOptions {
  readonly clock: Pick<Clock, "soon" | "after">;
  /** Delivers the batch to the other end's `receive`, in order. The batch is never used here again. */
  post(batch: ArrayBuffer): void;
  readonly window?: number;
}

interface LinkUser {
  /** Takes no records while its own records wait. Only one end may do so, or both would wait forever. */
  readonly yields: boolean;
  record(kind: number, code: number, id: number, value: number, payload: Payload): void;
  /** Runs before the records of a turn, and after each flush. */
  turn(): void;
}

interface WaitingRecord {
  readonly kind: number;
  readonly code: number;
  readonly id: number;
  readonly value: number;
  readonly parts: readonly Uint8Array[];
  /** The next byte to copy, and how many are left. */
  part: number;
  offset: number;
  left: number;
  next: WaitingRecord | undefined;
}

export class Link {
  /** The cost of the records that wait for the window. */
  waitingBytes = 0;
  readonly #options: LinkOptions;
  readonly #user: LinkUser;
  readonly #window: number;
  #bytes = Buffer.allocUnsafeSlow(batchBytes);
  #view = new DataView(this.#bytes.buffer);
  readonly #spares: ArrayBuffer[] = [];
  #cancelFreeing: Cancel | undefined;
  #at = batchHeadBytes;
  #records = 0;
  #first: WaitingRecord | undefined;
  #last: WaitingRecord | undefined;
  /** Total costs: posted, and of that processed by the other end. */
  #sent = 0;
  #acknowledged = 0;
  /** Total costs: processed here, and of that reported to the other end. */
  #processed = 0;
  #reported = 0;
  readonly #received: ArrayBuffer[] = [];
  readonly #pieces: Buffer[] = [];
  #isScheduled = false;
  #isClosed = false;

  constructor(options: LinkOptions, user: LinkUser) {
    this.#options = options;
    this.#user = user;
    this.#window = options.window ?? defaultWindow;
  }

  /** True while the other end is a window behind. */
  get isFull(): boolean {
    return this.#sent - this.#acknowledged >= this.#window;
  }

  /** Sends a record by the end of the turn, if the window allows. The payload must not change. */
  send(kind: number, code: number, id: number, value: number, payload: MessageBytes): void {
    if (this.#isClosed) return;
    this.#schedule();
    const isWhole = payload instanceof Uint8Array;
    if (isWhole && this.#first === undefined && payload.length <= this.#room) {
      this.#head(kind, code, id, value, payload.length);
      this.#bytes.set(payload, this.#at);
      this.#at += payload.length;
      return;
    }
    const parts = isWhole ? [payload] : payload;
    const left = queuedLength(payload);
    const record = { kind, code, id, value, parts, part: 0, offset: 0, left, next: undefined };
    if (this.#last === undefined) this.#first = record;
    else this.#last.next = record;
    this.#last = record;
    this.waitingBytes += left + recordCost;
    this.#copyWaiting();
  }

  sendJson(kind: number, id: number, value: unknown): void {
    this.send(kind, 0, id, 0, Buffer.from(JSON.stringify(value)));
  }

  /** Its records are processed at the end of the turn, so a busy sender cannot prolong a turn. */
  receive(batch: ArrayBuffer): void {
    if (this.#isClosed) return;
    const acknowledged = new DataView(batch).getFloat64(0, true);
    if (acknowledged === returnedMark) {
      this.#keep(batch);
      return;
    }
    this.#acknowledged = acknowledged;
    if (batch.byteLength > batchHeadBytes) this.#received.push(batch);
    this.#schedule();
  }

  /** Drops all records, in both directions. */
  close(): void {
    this.#isClosed = true;
    this.#first = this.#last = undefined;
    this.#received.length = 0;
    this.#cancelFreeing?.();
    this.#freeSpares();
    this.waitingBytes = 0;
  }

  #keep(batch: ArrayBuffer): void {
    if (this.#spares.length < sparesMax) this.#spares.push(batch);
    else batch.transfer(0);
    this.#cancelFreeing ??= this.#options.clock.after(sparesMs, () => this.#freeSpares());
  }

  #freeSpares(): void {
    this.#cancelFreeing = undefined;
    for (const spare of this.#spares.splice(0)) spare.transfer(0);
  }

  /** The longest payload that the present batch can take. Negative if it can take no record. */
  get #room(): number {
    return batchBytes - this.#at - recordHeadBytes;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.clock.soon(this.#turn);
  }

  readonly #turn = (): void => {
    if (this.#isClosed) return;
    this.#copyWaiting();
    if (this.#received.length > 0) this.#user.turn();
    while (this.#received.length > 0 && !(this.#user.yields && this.#first !== undefined)) {
      this.#process(this.#received.shift() as ArrayBuffer);
    }
    this.#isScheduled = false;
    if (this.#isClosed) return;
    if (this.#records > 0 && !this.isFull) this.#post();
    else if (this.#processed - this.#reported >= this.#window / 4) this.#postOnlyHead();
    this.#user.turn();
  };

  #process(batch: ArrayBuffer): void {
    const view = new DataView(batch);
    const end = batch.byteLength;
    for (let at = batchHeadBytes; at < end && !this.#isClosed;) {
      const kind = view.getUint8(at);
      const length = view.getUint32(at + 15, true);
      let payload: Payload =
        length === 0 ? noBytes : Buffer.from(batch, at + recordHeadBytes, length);
      if (kind === pieceKind) this.#pieces.push(payload);
      else {
        if (this.#pieces.length > 0) {
          payload = this.#lend([...this.#pieces.splice(0), payload]);
        }
        const code = view.getUint16(at + 1, true);
        const id = view.getUint32(at + 3, true);
        this.#user.record(kind, code, id, view.getFloat64(at + 7, true), payload);
      }
      at += recordHeadBytes + length;
    }
    this.#processed += view.getUint32(8, true);
  }

  /** No other record has a view into the batch of a whole piece, so that batch can go back. */
  #lend(pieces: readonly Buffer[]): Buffer[] {
    const message = new LentMessage();
    for (const piece of pieces) message.push(piece);
    message.onWritten = () => {
      for (const { buffer, length } of pieces) {
        if (length !== wholePieceBytes || this.#isClosed) continue;
        new DataView(buffer).setFloat64(0, returnedMark, true);
        this.#options.post(buffer as ArrayBuffer);
      }
    };
    return message as Uint8Array[] as Buffer[];
  }

  /** Copies waiting records into batches and posts the full ones, until the window is used up. */
  #copyWaiting(): void {
    for (let record = this.#first; record !== undefined; record = this.#first) {
      const room = this.#room;
      if (record.left <= room) {
        this.#head(record.kind, record.code, record.id, record.value, record.left);
        this.#copy(record, record.left);
        this.waitingBytes -= recordCost;
        this.#first = record.next;
        if (this.#first === undefined) this.#last = undefined;
        if (record.parts instanceof LentMessage) record.parts.onWritten();
        continue;
      }
      if (this.isFull) return;
      // A payload that fits into the next batch stays in one piece.
      if (room > 0 && record.left > wholePieceBytes) {
        this.#head(pieceKind, 0, 0, 0, room);
        this.#copy(record, room);
      }
      this.#post();
    }
  }

  #copy(record: WaitingRecord, bytes: number): void {
    record.left -= bytes;
    this.waitingBytes -= bytes;
    for (let todo = bytes; todo > 0;) {
      const part = record.parts[record.part] as Uint8Array;
      const some = Math.min(todo, part.length - record.offset);
      const piece =
        some === part.length ? part : part.subarray(record.offset, record.offset + some);
      this.#bytes.set(piece, this.#at);
      this.#at += some;
      todo -= some;
      record.offset += some;
      if (record.offset < part.length) continue;
      record.part++;
      record.offset = 0;
    }
  }

  #head(kind: number, code: number, id: number, value: number, length: number): void {
    const view = this.#view;
    const at = this.#at;
    view.setUint8(at, kind);
    view.setUint16(at + 1, code, true);
    view.setUint32(at + 3, id, true);
    view.setFloat64(at + 7, value, true);
    view.setUint32(at + 15, length, true);
    this.#at = at + recordHeadBytes;
    this.#records++;
  }

  #post(): void {
    const cost = this.#at + this.#records * recordCost;
    this.#sent += cost;
    this.#postBytes(this.#at, cost);
    this.#at = batchHeadBytes;
    this.#records = 0;
  }

  /** An acknowledgement costs nothing, so it passes a full window. */
  #postOnlyHead(): void {
    this.#postBytes(batchHeadBytes, 0);
  }

  #postBytes(length: number, cost: number): void {
    this.#reported = this.#processed;
    this.#view.setFloat64(0, this.#processed, true);
    this.#view.setUint32(8, cost, true);
    const batch = this.#bytes.buffer as ArrayBuffer;
    if (length < batchBytes) {
      this.#options.post(batch.slice(0, length));
      return;
    }
    const spare = this.#spares.pop();
    this.#bytes = spare === undefined ? Buffer.allocUnsafeSlow(batchBytes) : Buffer.from(spare);
    this.#view = new DataView(this.#bytes.buffer);
    this.#options.post(batch);
  }
}

/** The payload in one buffer. Its pieces must not be used afterwards, because their batches go back. */
export function joined(payload: Payload): Buffer {
  if (!Array.isArray(payload)) return payload;
  const whole = Buffer.concat(payload);
  if (payload instanceof LentMessage) payload.onWritten();
  return whole;
}

export const jsonOf = <T>(payload: Payload): T => JSON.parse(joined(payload).toString()) as T;
