/**
 * The client side of gRPC: calls from bytes to bytes over HTTP/2 on sockets that its user connects.
 * It has its own entry point, so that command-line tools do not load the server.
 *
 *   const channel = new Channel({ connect, isSecure: false, authority: "localhost:2379", ... });
 *   await channel.ready();
 *   const { answer } = callUnary(channel, "/etcdserverpb.KV/Range", request, { metadata: {}, deadline });
 */

export { statusNames } from "../status.ts";
export { callUnary, MessageStream } from "./answers.ts";
export type { CallSink, ClientCall } from "./call.ts";
export { Channel, type ChannelCallOptions, type Connect, DialFailure } from "./channel.ts";
export { CallFailure } from "./failure.ts";
