/** What the `Room` keeps for one answer and for one connection. */

/** Is told how an answer leaves. Its methods may run inside a method of the call, and after the call has ended. */
export interface SendReceipt {
  /** The client has taken `bytes` more. The first call says that the answer is queued for its socket. */
  sent(bytes: number): void;
  /** Runs once and last, when the socket has written the answer, or the answer was dropped. */
  done(): void;
}

/** The call that an answer belongs to. */
interface AskingCall {
  /** The same object for all calls of a connection. */
  readonly peer: { readonly address: string };
  disconnect?(): void;
}

interface PlaceOwner {
  moved(place: Place, bytes: number): void;
  free(place: Place): void;
}

/** The answers of one connection. */
export class Line {
  /** What its places count against its share of each part of the room. */
  readonly load: { main: number; express: number } = { main: 0, express: 0 };
  mainBytes = 0;
  /** Oldest first. */
  readonly waiting: Set<Place> = new Set();
  waitingBytes = 0;
  // `Stalls` keeps the rest.
  /** How many answers the client could take now, in each part. */
  readonly offered: { main: number; express: number } = { main: 0, express: 0 };
  takenBytes = 0;
  movedMs = 0;
  longestPauseMs = 0;
}

/** The room for one answer, from before it is built until it has been sent. */
export class Place implements SendReceipt {
  readonly call: AskingCall;
  /** Whether the answer is a part of a stream. */
  readonly isPiece: boolean;
  // Only the room changes these.
  /** A place is "held" while its answer is built, and "offered" while the client could take it. */
  state: "free" | "waiting" | "held" | "offered" = "free";
  part: "main" | "express" = "main";
  line: Line | undefined = undefined;
  bytes = 0;
  load = 0;
  waitingBytes = 0;
  offeredMs = 0;
  onTurn: (() => void) | undefined = undefined;
  readonly #room: PlaceOwner;

  constructor(room: PlaceOwner, call: AskingCall, isPiece: boolean) {
    this.#room = room;
    this.call = call;
    this.isPiece = isPiece;
  }

  sent(bytes: number): void {
    this.#room.moved(this, bytes);
  }

  /** Frees the place, in any state. It can then be used again. */
  done(): void {
    this.#room.free(this);
  }

  /** The place no longer counts against its connection's share. */
  unload(): void {
    (this.line as Line).load[this.part] -= this.load;
    this.load = 0;
  }
}
