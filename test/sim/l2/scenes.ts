/**
 * Scripted faults for a cluster at rest. Each needs so many coincidences that random faults produce
 * it only once in hundreds of seeds. The usual checkers judge what the members do.
 */
import { fromLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import type { Member } from "../../../src/server/index.ts";
import { askLeader, type Wait, type World2 } from "./cluster.ts";
import type { Host } from "./host.ts";
import type { TokenClients } from "./token-clients.ts";

const put = rpcpb.newPutRequest({ key: fromLatin1("scene"), value: Buffer.alloc(100, "x") });
const newPassword = { name: "root", password: "", hashedPassword: btoa("password of the scene") };

/** A follower that knows a token learns of its user's new password only from a snapshot. */
export async function missNewPassword(w: World2, wait: Wait, tokens: TokenClients): Promise<void> {
  const host = follower(w);
  if (host === undefined) return;
  await tokens.logInAsRoot(host, wait);
  w.isolate(host);
  await propose(w, wait, (leader, reply) =>
    leader.proposals.auth({ authUserChangePassword: newPassword }, reply, rootAt(leader)),
  );
  const changedAt = w.witness.lastIndex;
  const { snapshotCount, catchupEntries } = w.swarm;
  for (let i = 0; i < 2 * (snapshotCount + catchupEntries); i++) await propose(w, wait, write);
  await wait("cut of the leader's log", () => (w.leader()?.log?.marker ?? 0) > changedAt);
  w.network.heal();
  await wait("catching up after the isolation", () => w.slowestIndex() >= w.witness.lastIndex);
  await tokens.readAt(host, wait);
}

/**
 * A follower crashes while a cut waits for its engine, and cuts at a replayed entry after the start.
 * Too few entries follow to cause another cut.
 */
export async function crashBeforeCut(w: World2, wait: Wait): Promise<void> {
  const host = follower(w);
  if (host === undefined) return;
  const { faults } = host.engines;
  faults.writesStallUntilUs = w.world.nowUs + 10_000_000;
  const { snapshotCount, catchupEntries } = w.swarm;
  for (let i = 0; i < snapshotCount + catchupEntries; i++) await propose(w, wait, write);
  // It does not learn that its last entry is committed, so the replay ends below that entry.
  const last = (w.leader()?.log?.index ?? 0) + 1;
  await propose(w, wait, write, () => (host.log?.index ?? 0) >= last);
  host.crash("crash before a cut", false);
  faults.writesStallUntilUs = 0;
  host.start();
  await wait(`start of ${host.name}`, () => host.up);
  // Raft drops the replayed entries from its memory while the cut waits.
  faults.writesStallUntilUs = w.world.nowUs + 1_000_000;
  await wait("catching up after the crash", () => w.slowestIndex() > last);
}

const follower = (w: World2): Host | undefined => w.serving.find((h) => h !== w.leader());

const rootAt = ({ state }: Member) => ({ username: "root", revision: state.auth.store.revision });

function write(leader: Member, reply: () => void): void {
  leader.proposals.put(put, rpcpb.encodePutRequest(put), reply, rootAt(leader));
}

/** Sends a request to the leader, and waits for its answer or for `isEnough`. */
async function propose(
  w: World2,
  wait: Wait,
  request: (leader: Member, reply: () => void) => void,
  isEnough = (): boolean => false,
): Promise<void> {
  const isAnswered = await askLeader(w, wait, request);
  if (isAnswered !== undefined) await wait("answer in a scene", () => isAnswered() || isEnough());
}
