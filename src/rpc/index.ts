/**
 * The server side of gRPC: HTTP/2 frames on net and TLS sockets, HTTP/1.x passed on. It knows
 * nothing about etcd: methods are functions from bytes to bytes.
 *
 *   const server = new RpcServer({ methods, clock, logger, onHttp1 });
 *   const listener = await server.listen({ host: "127.0.0.1", port: 2379 });
 */
export { LentMessage } from "./http2/frame-writer.ts";
export { Dispatcher } from "./relay/dispatcher.ts";
export { Forwarder } from "./relay/forwarder.ts";
export { type MethodShape, responseWindow, shapesOf } from "./relay/records.ts";
export { parseTimeout } from "./server/frames/request-head.ts";
export type { RpcLimits } from "./server/limits/limits.ts";
export { defaultLimits } from "./server/limits/limits.ts";
export { Outlet } from "./server/limits/outlet.ts";
export { Place, type SendReceipt } from "./server/limits/place.ts";
export { freeAnswerBytes, Room } from "./server/limits/room.ts";
export { createUsageTable, Share } from "./server/limits/share.ts";
export { progressBytes } from "./server/limits/stalls.ts";
export { queuedLength } from "./server/send-queue.ts";
export type { SparedCalls } from "./server/server.ts";
export { RpcServer } from "./server/server.ts";
export { addStats } from "./server/stats.ts";
export { Status, type StatusCode, statusNames } from "./status.ts";
export type {
  BaseCall,
  CancelReason,
  ListenOptions,
  MessageBytes,
  Metadata,
  Method,
  PageRequest,
  RemoteEnd,
  RpcServerOptions,
  ServerStats,
  StreamCall,
  UnaryCall,
  UnaryMethod,
} from "./types.ts";
