/** The server's resource limits and their defaults (src/rpc/DESIGN.md#server-limits). */

/** Limits on every resource that a client can use up. See `defaultLimits`. */
export interface RpcLimits {
  /** Largest request message in bytes; etcd: max-request-bytes + 512 KiB. */
  readonly receiveMessageBytes: number;
  /** Calls at once on one connection; etcd: max-concurrent-streams (where the default is no limit). */
  readonly concurrentStreams: number;
  /** Decoded size of one request's headers (RFC 9113 6.5.2: name + value + 32 each). */
  readonly headerListBytes: number;
  /** Window a client may fill on one stream, and on one connection, before we must read. */
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
  /** `StreamCall.writable` turns false at this many queued bytes. */
  readonly streamQueueBytes: number;
  /**
   * A connection whose streams have more unsent bytes is closed, and so is one with more
   * bytes of requests that no handler has taken.
   */
  readonly connectionQueueBytes: number;
  /** Limits on unsent and on unconsumed bytes of all connections. The largest holder is closed. */
  readonly serverQueueBytes: number;
  readonly serverHeldBytes: number;
  /** Connections at once, HTTP/1.x included; more are closed as they come. */
  readonly connections: number;
  /** Open calls on all connections. At the limit the busiest connection loses calls to others. */
  readonly calls: number;
  /** Time allowed for a new connection to identify its protocol, and to finish its preface. */
  readonly handshakeMs: number;
  /** grpc-keepalive-min-time: pings that come faster are answered by GOAWAY ENHANCE_YOUR_CALM. */
  readonly pingMinIntervalMs: number;
  /** grpc-keepalive-interval and -timeout: a silent client is pinged, then dropped; 0: never. */
  readonly keepAliveIntervalMs: number;
  readonly keepAliveTimeoutMs: number;
}

const KiB = 1024;
const MiB = 1024 * KiB;

/**
 * etcd's defaults where it has them (server/embed/config.go), else grpc-go's, else ours. etcd bounds
 * neither streams nor connections nor memory.
 */
export const defaultLimits: RpcLimits = {
  receiveMessageBytes: 1.5 * MiB + 512 * KiB,
  concurrentStreams: 32 * 1024,
  headerListBytes: 64 * KiB,
  streamWindowBytes: 1 * MiB,
  connectionWindowBytes: 4 * MiB,
  streamQueueBytes: 1 * MiB,
  connectionQueueBytes: 256 * MiB,
  serverQueueBytes: 1024 * MiB,
  serverHeldBytes: 512 * MiB,
  connections: 16 * 1024,
  calls: 256 * 1024,
  handshakeMs: 120_000,
  pingMinIntervalMs: 5_000,
  keepAliveIntervalMs: 2 * 3600_000,
  keepAliveTimeoutMs: 20_000,
};
