/** Reads a request's body within the memory that all requests share. */
import type { ClientMemory, HeldBytes } from "../gateway/index.ts";
import { sendText } from "./answers.ts";
import type { V2Call } from "./types.ts";

/** A request of up to this size is not counted while it waits. Its headers may be as large. */
const uncountedBytes = 16 << 10;

const refuse = (response: V2Call["response"]): void =>
  sendText(response, 429, "unfinished requests take too much memory\n");

/** See `V2Call.keep`. */
export function keep<T>(
  response: V2Call["response"],
  memory: ClientMemory,
  value: T,
  bytes: number,
): () => T | undefined {
  let kept: T | undefined = value;
  if (bytes <= uncountedBytes) return () => kept;
  const held = memory.open(() => {
    kept = undefined;
    refuse(response);
  });
  held.hold(bytes);
  return () => {
    held.close();
    return kept;
  };
}

/** See `V2Call.readBody`. The rest of a refused body is read and dropped, so that the client gets its answer. */
export function readBody(
  { request, response }: Pick<V2Call, "request" | "response">,
  memory: ClientMemory,
  bytesMax: number,
  done: (body: Buffer | undefined) => void,
): void {
  if ("body" in request) {
    done(request.body.length > bytesMax ? undefined : request.body);
    return;
  }
  const declaredBytes = Number(request.headers["content-length"]);
  let held: HeldBytes | undefined;
  let isAnswered = false;
  const finish = (body: Buffer | undefined): void => {
    isAnswered = true;
    held?.close();
    done(body);
  };
  const hold = (): HeldBytes => {
    request.once("close", () => held?.close());
    return memory.open(() => {
      isAnswered = true;
      refuse(response);
    });
  };
  request.on("data", (piece: Buffer) => {
    if (isAnswered) return;
    if ((held?.length ?? 0) + piece.length > bytesMax) finish(undefined);
    // Most bodies come in one piece and need no copy.
    else if (held === undefined && piece.length === declaredBytes) finish(piece);
    else {
      held ??= hold();
      held.push(piece);
    }
  });
  request.on("end", () => {
    if (!isAnswered) finish(held?.take() ?? Buffer.alloc(0));
  });
}
