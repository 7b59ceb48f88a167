/** Sends long JSON a piece at a time, as the client reads it. */
import type { V2Event, V2Listing, V2Node } from "../../core/v2store/index.ts";
import type { Clock } from "../../ports/index.ts";
import { ClientMemory, type HeldBytes } from "../gateway/index.ts";
import type { HttpAnswer } from "../http/index.ts";

const pieceBytes = 64 << 10;
/** About what the objects of one node take. */
const nodeOverheadBytes = 200;

interface Piece {
  /** Bytes in latin1. */
  readonly text: string;
  readonly isLast: boolean;
}

export function takePiece(json: Iterator<string>): Piece {
  let text = "";
  while (text.length < pieceBytes) {
    const next = json.next();
    if (next.done) return { text, isLast: true };
    text += next.value;
  }
  return { text, isLast: false };
}

/** The long answers under way. If their nodes take too much memory, the largest answer is cut off. */
export class LongAnswers {
  readonly #clock: Clock;
  readonly #memory: ClientMemory;
  /** By what they show. The watchers of one event share its memory. */
  readonly #readers = new Map<V2Event | V2Listing, Readers>();

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#memory = new ClientMemory(bytesMax);
  }

  /** Writes one piece of `source`'s JSON a turn. Calls `done` in a later turn, unless the response closes first. */
  write(
    response: HttpAnswer,
    source: V2Event | V2Listing,
    json: Iterator<string>,
    done: () => void,
  ): void {
    if (response.destroyed) return;
    const release = this.#hold(response, source);
    const finish = (): void => {
      release();
      done();
    };
    const step = (): void => {
      if (response.destroyed || response.writableEnded) return;
      const { text, isLast } = takePiece(json);
      const next = (): void => this.#clock.soon(isLast ? finish : step);
      if (text === "" || response.write(text, "latin1")) next();
      else response.once("drain", next);
    };
    step();
  }

  #hold(response: HttpAnswer, source: V2Event | V2Listing): () => void {
    const { responses, held } = this.#readers.get(source) ?? this.#open(source);
    const release = (): void => {
      response.off("close", release);
      if (!responses.delete(response) || responses.size > 0) return;
      held.close();
      this.#readers.delete(source);
    };
    responses.add(response.on("close", release));
    if (responses.size === 1) held.hold(bytesOf(source));
    return release;
  }

  #open(source: V2Event | V2Listing): Readers {
    const responses = new Set<HttpAnswer>();
    const held = this.#memory.open(() => {
      for (const response of responses) response.destroy();
    });
    const readers = { responses, held };
    this.#readers.set(source, readers);
    return readers;
  }
}

interface Readers {
  readonly responses: Set<HttpAnswer>;
  readonly held: HeldBytes;
}

function bytesOf(source: V2Event | V2Listing): number {
  let bytes = nodeBytes(source.node);
  if (source.kind === "event") return bytes + nodeBytes(source.prevNode);
  for (const nodes of source.children.values()) for (const node of nodes) bytes += nodeBytes(node);
  return bytes;
}

const nodeBytes = (node: V2Node | undefined): number =>
  node === undefined ? 0 : nodeOverheadBytes + node.path.length + (node.value?.length ?? 0);
