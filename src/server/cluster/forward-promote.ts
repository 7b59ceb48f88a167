/** Forwards the promotion of a learner to the leader, which alone knows whether it has caught up. */
import type { Member as MemberRecord } from "../../core/membership/index.ts";
import type { MemberId } from "../../core/types.ts";
import { EtcdError, type EtcdErrorCode, etcdErrorByText } from "../../proto/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { PeerAnswer } from "../transport.ts";

type Ask = (url: string, path: string) => Promise<Pick<PeerAnswer, "status" | "body">>;

/** Rethrows the leader's rejection as an EtcdError. */
export async function forwardPromote(
  member: { readonly state: StateMachine; readonly leader: MemberId },
  leader: MemberRecord,
  id: MemberId,
  ask: Ask,
): Promise<void> {
  const wasLearner = member.state.cluster.member(id)?.isLearner === true;
  let isLost = false;
  for (const url of leader.peerURLs) {
    let answer: Pick<PeerAnswer, "status" | "body">;
    try {
      answer = await ask(url, `/members/promote/${id}`);
    } catch {
      isLost = true;
      continue;
    }
    if (answer.status === 200) return;
    const code = refusalOf(answer) ?? (member.leader === leader.id ? "Unhealthy" : "LeaderChanged");
    // An earlier attempt whose answer was lost may have promoted the learner.
    if (code === "MemberNotLearner" && isLost && wasLearner) return;
    throw new EtcdError(code);
  }
  throw new EtcdError("Timeout");
}

function refusalOf({
  status,
  body,
}: Pick<PeerAnswer, "status" | "body">): EtcdErrorCode | undefined {
  const said = Buffer.from(body).toString().trim();
  if (status === 404) return "MemberNotFound";
  if (status === 408) return "Timeout";
  if (status === 412) return said.includes("in sync") ? "LearnerNotReady" : "MemberNotLearner";
  const code = etcdErrorByText(said);
  // The client is identified only by its certificate, which cannot be forwarded.
  if (code === "UserEmpty") return "NotLeader";
  return code === "NotLeader" ? "LeaderChanged" : code;
}
