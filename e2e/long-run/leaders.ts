import { Client } from "../../src/client/index.ts";
import { freeze, processOf, until } from "../rig/index.ts";
import { cluster } from "./site.ts";

/** Neither way ends a process, because a restart would hide a leak. */
export async function changeLeader(way: "transfer" | "election"): Promise<void> {
  const pods = await cluster.pods();
  const leader = await cluster.leader();
  const at = pods.findIndex((it) => it.metadata.uid === leader.metadata.uid);
  const next = await cluster.accessToPod(pods[(at + 1) % pods.length] ?? leader);
  using follower = new Client(next);
  const status = () => follower.maintenance.status(next.endpoints[0] ?? "");
  const { leader: before, header } = await status();
  const pid = processOf(leader, ["quoin", "server"]);
  try {
    if (way === "election") freeze(pid);
    else {
      using client = new Client(await cluster.accessToPod(leader));
      await client.maintenance.moveLeader(header?.memberId ?? before);
    }
    await until("another leader", async () => ![0n, before].includes((await status()).leader));
  } finally {
    process.kill(pid, "SIGCONT");
  }
}
