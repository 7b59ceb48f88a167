/** The identity that the tests give a replay, and what a member holds that starts from it. */
import { mock } from "node:test";
import { until } from "../../../rigs/until.ts";
import type { Member } from "../../../src/server/index.ts";
import { V2Store } from "../../../src/server/v2/index.ts";
import { memberOptions, memberPorts, startMember } from "../rig.ts";
import { momentOf, RowCounter } from "./rig.ts";

const url = "http://127.0.0.1:1";
export const identity = {
  name: "m1",
  initialCluster: `m1=${url}`,
  peerUrls: [url],
  token: "restored",
};
const access = {
  rootUsers: ["operator"],
  enable: true,
  login: { name: "ann", passwordHash: Buffer.from("new") },
};
export const changes = { revisionBump: 1000, access };

/** Starts the member, and lets its compaction finish. Its long election timeout keeps leases alive. */
export async function booted(dataDir: string) {
  // After half a second the leader would write v2's clock, so a slow start would give another state.
  const tick = mock.method(V2Store.prototype, "tick", () => undefined).mock;
  using _ = { [Symbol.dispose]: () => tick.restore() };
  const counter = new RowCounter();
  const options = memberOptions(dataDir, { heartbeatMs: 1000, electionMs: 100_000 });
  const member = await startMember(options, memberPorts({ openEngine: counter.openEngine }));
  const rowsRead = counter.rows;
  return { rowsRead, ...(await stateOf(member).finally(() => member.stop())) };
}

async function stateOf(member: Member) {
  const { backend, lessor, kv } = member.state;
  await until("the compaction", () => backend.meta.finishedCompactRevision >= kv.compactRevision);
  const { snapshot: _, ...moment } = await momentOf(member);
  const leased = lessor.records().map(({ id }) => [id, [...lessor.attached(id)].sort()]);
  const removed = (await Array.fromAsync(backend.scan("members_removed"))).flat();
  return {
    ...moment,
    leased,
    removed,
    // The first request and the ID are there to tell two restores apart.
    meta: {
      ...backend.meta,
      firstState: backend.meta.firstState?.split("&entry-")[0],
      identity: { ...backend.meta.identity, id: "" },
    },
    members: member.members(),
    cluster: member.clusterId,
  };
}
