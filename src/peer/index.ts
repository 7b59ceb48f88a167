/**
 * Carries Raft messages and snapshots between members. The protocol is etcd's rafthttp, so etcd and
 * Quoin members can share a cluster (etcd: server/etcdserver/api/rafthttp, etcdhttp/peer.go).
 *
 * `Transport` sends and receives. `PeerListener` serves the peer port. The server passes its own
 * routes in as functions, so this folder does not import it. `askPeer` makes a single request.
 *
 * A member dials every peer twice (GET /raft/stream/msgapp/<id> and /message/<id>) and *reads* from
 * these connections. It sends on the connections that the peer dialled. Without a stream, messages
 * use POST /raft. Snapshots always use POST /raft/snapshot.
 */
export { PeerListener } from "./listener.ts";
export { askPeer, fetchMembers, PeerAgents } from "./requests.ts";
export { lookAt } from "./sight.ts";
export { Transport } from "./transport.ts";
export type {
  PeerHandler,
  PeerRequest,
  PeerRoutes,
  SnapshotToSend,
  TransportOptions,
} from "./types.ts";
