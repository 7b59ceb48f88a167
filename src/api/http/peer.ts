/** The client's end of an HTTP request, as gRPC methods and the count of usage see it. */
import { Socket } from "node:net";
import { remoteHostPort } from "../../lib/network/remote-address.ts";
import type { RemoteEnd } from "../../rpc/index.ts";

/** Stands in for the connection: a client's certificate does not count through the gateway (etcd embed/serve.go). */
const noCertificate = new Socket();

/** The member tells connections apart by these objects. */
const peers = new WeakMap<Socket, RemoteEnd>();

export function peerOf(socket: Socket): RemoteEnd {
  const peer = peers.get(socket) ?? { address: remoteHostPort(socket), socket: noCertificate };
  peers.set(socket, peer);
  return peer;
}
