/** The v2 command `cluster-health`. */
import { setTimeout as sleep } from "node:timers/promises";
import { CommandError, type Output } from "../../cli/index.ts";
import { jsonOf, type V2Client, V2ClientError, type V2Member } from "../../client/v2/index.ts";
import { flag, succeedOnInterrupt, type V2Command, v2ExitCode } from "./command.ts";
import { openClient, withExitCode } from "./connect.ts";

const pauseSeconds = 10;

export const clusterHealth: V2Command = {
  name: "cluster-health",
  short: "Asks every member whether it is healthy",
  streams: true,
  flags: [flag("bool", "forever f", `repeat every ${pauseSeconds} s until interrupted`)],
  run: async (invocation) => {
    const { flags, out } = invocation;
    if (flags.bool("forever")) succeedOnInterrupt();
    using client = await openClient(invocation);
    const members = await client.members().catch((error) => {
      out.text("cluster may be unhealthy: failed to list members\n");
      throw withExitCode(error, v2ExitCode.serverError);
    });
    while (flags.bool("forever")) {
      await checkCluster(client, members, out);
      out.text(`\nnext check after ${pauseSeconds} second...\n\n`);
      await sleep(pauseSeconds * 1000);
    }
    if (await checkCluster(client, members, out)) return;
    throw new CommandError(v2ExitCode.clusterNotHealthy, "cluster is not healthy", {
      printsMessage: false,
    });
  },
};

async function checkCluster(client: V2Client, members: V2Member[], out: Output): Promise<boolean> {
  let healthy = 0;
  for (const member of members) if (await checkMember(client, member, out)) healthy++;
  const state = healthy === members.length ? "healthy" : healthy > 0 ? "degraded" : "unavailable";
  out.text(`cluster is ${state}\n`);
  return state === "healthy";
}

/** The first of the member's URLs that answers decides. */
async function checkMember(client: V2Client, member: V2Member, out: Output): Promise<boolean> {
  const { id, clientURLs } = member;
  for (const url of clientURLs) {
    try {
      const response = await client.sendTo(url, { method: "GET", path: "/health" });
      const isHealthy = String(jsonOf<{ health?: unknown }>(response).health) === "true";
      const state = isHealthy ? "healthy" : "unhealthy";
      out.text(`member ${id} is ${state}: got ${state} result from ${url}\n`);
      return isHealthy;
    } catch (error) {
      if (!(error instanceof V2ClientError)) throw error;
      const reason = `Get "${url}/health": ${error.message}`;
      out.text(`failed to check the health of member ${id} on ${url}: ${reason}\n`);
    }
  }
  const reason =
    clientURLs.length === 0
      ? "no available published client urls"
      : `[${clientURLs.join(" ")}] are all unreachable`;
  out.text(`member ${id} is unreachable: ${reason}\n`);
  return false;
}
