/** etcd's JSON gateway: the gRPC methods by POST with JSON, on the client port. */

export { ClientMemory, type HeldBytes } from "./client-memory.ts";
export { Gateway } from "./gateway.ts";
export { isWebSocketUpgrade } from "./websocket.ts";
