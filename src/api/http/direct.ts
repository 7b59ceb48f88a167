/**
 * Answers HTTP/1.1 directly on the socket, without the two streams that Node's server makes for each request. At the
 * first request that is not whole, not wanted or pipelined, Node's server takes over the connection for good.
 */
import type { Socket } from "node:net";
import type { Clock } from "../../ports/index.ts";
import { DirectAnswer } from "./direct-answer.ts";
import type { HttpAnswer, WholeRequest } from "./types.ts";
import { WholeRequestParser } from "./whole-request.ts";

export interface DirectRoute {
  /** The request targets that `serve` answers. */
  readonly targets: RegExp;
  serve(request: WholeRequest, answer: HttpAnswer): void;
}

/** While an answer is under way the socket is read on, to notice a client that leaves. Beyond this it is paused. */
const earlyBytesMax = 64 << 10;

/** `passOn` gets the socket between two requests, with all unanswered bytes put back. It must listen at once. */
export function serveDirectly(
  socket: Socket,
  route: DirectRoute,
  clock: Pick<Clock, "wallMs">,
  passOn: (socket: Socket) => void,
): void {
  const parser = new WholeRequestParser(socket);
  let answer: DirectAnswer | undefined;
  /** What has arrived while `answer` was under way, in latin1. */
  let early = "";

  const leave = (unanswered: Buffer): void => {
    if (!socket.writable) return;
    for (const [event, listener] of Object.entries(listeners)) socket.off(event, listener);
    socket.pause();
    socket.unshift(unanswered);
    passOn(socket);
    socket.resume();
  };
  const answered = (): void => {
    answer = undefined;
    if (early !== "") leave(Buffer.from(early, "latin1"));
  };
  const listeners = {
    data(bytes: Buffer): void {
      if (answer !== undefined) {
        early += bytes.toString("latin1");
        if (early.length > earlyBytesMax) socket.pause();
        return;
      }
      // Node's server holds back a client that does not read its answers.
      const request = socket.writableNeedDrain ? undefined : parser.parse(bytes);
      if (request === undefined || !route.targets.test(request.url ?? "")) leave(bytes);
      else {
        answer = new DirectAnswer(socket, clock, answered);
        route.serve(request, answer);
      }
    },
    drain: () => answer?.emit("drain"),
    // As for Node's server, a client that closes its side has left.
    end: () => (answer === undefined ? socket.end() : socket.destroy()),
    error: () => socket.destroy(),
    close: () => answer?.emit("close"),
  };
  for (const [event, listener] of Object.entries(listeners)) socket.on(event, listener);
}
