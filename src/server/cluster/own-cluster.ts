/**
 * Checks that a peer's answer comes from this cluster, since another cluster may have taken over
 * the peer's address. Source of the header: etcd server/etcdserver/corrupt.go, rafthttp.
 */
import { type ClusterId, hexId } from "../../core/types.ts";
import type { AskPeer } from "../transport.ts";

const clusterHeader = "x-etcd-cluster-id";

/**
 * Wraps `ask` so that it rejects answers from another cluster. Each request also carries this
 * cluster's ID, so that a member of another cluster can refuse it.
 */
export function askOwnCluster(clusterId: ClusterId, ask: AskPeer): AskPeer {
  const own = hexId(clusterId);
  return async (url, question) => {
    const headers = { ...question.headers, [clusterHeader]: own };
    const answer = await ask(url, { ...question, headers });
    let from = answer.headers[clusterHeader];
    if (from === undefined) {
      // etcd sends its cluster ID for /members, but not for versions and leases. A successful lease
      // request needs no check, because another cluster would not know the lease.
      if (question.path.startsWith("/leases") && answer.status === 200) return answer;
      const { timeoutMs } = question;
      const members = await ask(url, { method: "GET", path: "/members", headers, timeoutMs });
      from = members.headers[clusterHeader];
    }
    if (from === own) return answer;
    throw new Error(`cluster ID mismatch: ${url} answers for ${from ?? "no cluster"}, not ${own}`);
  };
}
