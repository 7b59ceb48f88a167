/** The v2 command `member`. */
import type { V2Member } from "../../client/v2/index.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import { failure, requireArgs, type V2Command, type V2Invocation } from "./command.ts";
import { connect } from "./connect.ts";

const path = "/v2/members";

async function list(it: V2Invocation): Promise<void> {
  requireArgs(it, 0);
  using client = await connect(it);
  const members = await client.members();
  const leader = await client
    .call<V2Member>({ method: "GET", path: `${path}/leader` })
    .catch((error: Error) => {
      throw failure(`Failed to get leader:  ${error.message}`);
    });
  for (const { id, name, peerURLs, clientURLs } of members) {
    const peers = `peerURLs=${peerURLs.join(",")}`;
    const clients = `clientURLs=${clientURLs.join(",")}`;
    if (name === "") it.out.text(`${id}[unstarted]: ${peers}\n`);
    else it.out.text(`${id}: name=${name} ${peers} ${clients} isLeader=${id === leader.id}\n`);
  }
}

async function add(it: V2Invocation): Promise<void> {
  const [name, url] = requireArgs(it, 2, "Provide a name and a single member peerURL");
  using client = await connect(it);
  const { id } = await client.call<V2Member>({ method: "POST", path, json: { peerURLs: [url] } });
  it.out.text(`Added member named ${name} with ID ${id} to cluster\n`);
  const initialCluster = (await client.members()).flatMap((member) =>
    member.peerURLs.map((peer) => `${member.id === id ? name : member.name}=${peer}`),
  );
  it.out.text(`\nETCD_NAME=${goQuote(name)}\n`);
  it.out.text(`ETCD_INITIAL_CLUSTER=${goQuote(initialCluster.join(","))}\n`);
  it.out.text('ETCD_INITIAL_CLUSTER_STATE="existing"\n');
}

async function remove(it: V2Invocation): Promise<void> {
  const [id] = requireArgs(it, 1, "Provide a single member ID");
  using client = await connect(it);
  const members = await client.members();
  if (!members.some((member) => member.id === id)) {
    const named = members.find((member) => member.name === id);
    const hint = named ? `\nThe member with that name has the ID ${named.id}.` : "";
    throw failure(`Couldn't find a member in the cluster with an ID of ${id}.${hint}`);
  }
  await client.call({ method: "DELETE", path: `${path}/${id}` }).catch((error: Error) => {
    throw failure(`Received an error trying to remove member ${id}: ${error.message}`);
  });
  it.out.text(`Removed member ${id} from cluster\n`);
}

async function update(it: V2Invocation): Promise<void> {
  const [id, urls] = requireArgs(it, 2, "Provide an ID and a list of comma separated peerURL");
  using client = await connect(it);
  await client.call({ method: "PUT", path: `${path}/${id}`, json: { peerURLs: urls.split(",") } });
  it.out.text(`Updated member with ID ${id} in cluster\n`);
}

export const member: V2Command = {
  name: "member",
  short: "The cluster's members",
  commands: [
    { name: "list", short: "Lists the members", run: list },
    { name: "add", short: "Adds a voting member", args: "<name> <peerURL>", run: add },
    { name: "remove", short: "Removes a member", args: "<memberID>", run: remove },
    { name: "update", short: "Changes peer URLs", args: "<memberID> <peerURLs>", run: update },
  ],
};
