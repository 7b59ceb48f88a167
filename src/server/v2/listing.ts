/** Reads a node, and for a directory what is below it. */
import { decodeKeyValue, type RangeResult } from "../../core/mvcc/index.ts";
import {
  childrenOf,
  decodeNode,
  descendantsOf,
  explainAbsence,
  isDirectory,
  isHiddenFrom,
  parentOf,
  pathOfNodeKey,
  readNode,
  type V2Error,
  type V2Listing,
  type V2Node,
  type V2Read,
} from "../../core/v2store/index.ts";
import { toLatin1 } from "../../lib/bytes/bytes.ts";
import { TextMap } from "../../lib/collections/text-map.ts";
import { rpcpb } from "../../proto/index.ts";
import type { Caller } from "../caller.ts";
import type { Reply } from "../requests.ts";
import { serverError, type V2Host } from "./host.ts";
import { boundsOf, decoding, type View, withView } from "./view.ts";

type ListingReply = (result: V2Listing | V2Error) => void;

interface ListingReader {
  readonly reply: ListingReply;
  readonly caller: Caller | undefined;
}

const noChildren: V2Listing["children"] = new Map();

/** Reads that may wait in one queue. More are refused with "too many requests". */
const waitingMax = 20_000;

/** A listing holds all its nodes in memory, so only a few are built at once. */
export class Listings {
  readonly #host: V2Host;
  /** Small directories have their own queue, so that they do not wait for large ones. */
  readonly #small: ListingQueue;
  readonly #large: ListingQueue;

  constructor(host: V2Host) {
    this.#host = host;
    this.#small = new ListingQueue(host, 8);
    this.#large = new ListingQueue(host, 1);
  }

  /** Reads this member's state. A large directory takes many turns, and is of one revision. */
  read(read: V2Read, reply: ListingReply, caller: Caller | undefined): void {
    findDirectory(this.#host, read, reply, () => {
      const { kv, keysOfTurn } = this.#host.state;
      const isLarge = kv.visits({ range: rangeOf(this.#host, read) }) > keysOfTurn;
      (isLarge ? this.#large : this.#small).add(read, { reply, caller });
    });
  }
}

/** Equal reads that wait share one listing. No read joins a listing that has begun, which may lack a write. */
class ListingQueue {
  readonly #host: V2Host;
  /** Oldest first. */
  readonly #waiting = new TextMap<{ read: V2Read; readers: ListingReader[] }>();
  #waitingReads = 0;
  /** How many more listings may begin now. */
  #free: number;

  constructor(host: V2Host, buildingMax: number) {
    this.#host = host;
    this.#free = buildingMax;
  }

  add(read: V2Read, reader: ListingReader): void {
    if (this.#waitingReads >= waitingMax) {
      reader.reply(serverError("RequestTooManyRequests"));
      return;
    }
    const key = `${read.recursive} ${read.hidden} ${read.path}`;
    const group = this.#waiting.get(key) ?? { read, readers: [] };
    group.readers.push(reader);
    this.#waiting.set(key, group);
    this.#waitingReads++;
    this.#begin();
  }

  #begin(): void {
    for (const [key, { read, readers }] of this.#waiting) {
      if (this.#free === 0) return;
      this.#free--;
      this.#waiting.delete(key);
      this.#waitingReads -= readers.length;
      const all: Caller = {
        get ended() {
          return readers.every(({ caller }) => caller?.ended);
        },
      };
      readListing(this.#host, read, all, (result) => this.#answer(readers, result));
    }
  }

  /** Every reply begins to encode the listing, so the readers of a large one get a turn each. */
  #answer(readers: ListingReader[], result: V2Listing | V2Error): void {
    const { clock, state } = this.#host;
    let nodes = 1;
    if (result.kind === "listing")
      for (const { length } of result.children.values()) nodes += length;
    for (const { reply } of readers.splice(0, Math.ceil(state.keysOfTurn / nodes))) reply(result);
    if (readers.length > 0) {
      clock.soon(() => this.#answer(readers, result));
      return;
    }
    this.#free++;
    if (this.#waiting.size > 0) clock.soon(() => this.#begin());
  }
}

function readListing(host: V2Host, read: V2Read, caller: Caller, reply: ListingReply): void {
  findDirectory(host, read, reply, (found) => listDirectory(host, read, found, caller, reply));
}

/** Calls `list` for a directory, and `reply` for a key or an error. */
function findDirectory(
  host: V2Host,
  read: V2Read,
  reply: ListingReply,
  list: (found: V2Listing) => void,
): void {
  withView(
    host.state,
    (view) => findNode(view, read.path),
    (found) => {
      if (found.kind === "listing" && isDirectory(found.node)) list(found);
      else reply(found);
    },
  );
}

function rangeOf({ state }: V2Host, read: V2Read): rpcpb.RangeRequest {
  const bounds = boundsOf(read.recursive ? descendantsOf(read.path) : childrenOf(read.path));
  return rpcpb.newRangeRequest({ ...bounds, revision: state.kv.revision, serializable: true });
}

function findNode(view: View, path: string): V2Listing | V2Error {
  const { index } = view.head();
  const node = readNode(view, path);
  if (node === undefined) return explainAbsence(view, path, index);
  return { kind: "listing", index, node, children: noChildren };
}

function listDirectory(
  host: V2Host,
  read: V2Read,
  found: V2Listing,
  caller: Caller,
  reply: ListingReply,
): void {
  const { keysOfTurn, bytesOfTurn } = host.state;
  const children = new TextMap<V2Node[]>();
  const collect = (rows: readonly Uint8Array[], from: number): void => {
    const end = Math.min(rows.length, from + keysOfTurn);
    let to = from;
    for (let bytes = 0; to < end && bytes < bytesOfTurn;) bytes += rows[to++]!.length;
    const error = decoding(() => addChildren(children, rows.slice(from, to), read));
    if (error !== undefined) reply(error);
    else if (caller.ended) reply(serverError("Canceled"));
    else if (to < rows.length) host.clock.soon(() => collect(rows, to));
    else reply({ ...found, children });
  };
  const answered: Reply<RangeResult> = (error, result) => {
    if (error === undefined) collect(result?.kvs ?? [], 0);
    // The revision was compacted while rows were fetched.
    else if (error.code === "Compacted") readListing(host, read, caller, reply);
    else reply(serverError(error.code));
  };
  host.reads.range(rangeOf(host, read), answered, caller);
}

function addChildren(
  children: TextMap<V2Node[]>,
  rows: readonly Uint8Array[],
  read: V2Read,
): undefined {
  for (const row of rows) {
    const { key, value } = decodeKeyValue(row);
    const path = pathOfNodeKey(toLatin1(key));
    if (!read.hidden && isHiddenFrom(path, read.path)) continue;
    const parent = parentOf(path);
    const node = decodeNode(path, value);
    const siblings = children.get(parent);
    if (siblings === undefined) children.set(parent, [node]);
    else siblings.push(node);
  }
}
