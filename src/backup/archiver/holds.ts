/**
 * Makes the members keep the log of a history, and learns from their answers whether the history
 * continues.
 *
 * Keep is the RPC that creates, renews or releases a hold. A member that "holds a history" has a
 * hold for it.
 *
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { type quoinpb, refusalOf } from "../../client/archive/index.ts";
import type { HistoryEnd } from "../archive/index.ts";
import { askTimeoutMs } from "../cluster/log.ts";
import type { ClusterSurvey, Members, SeenMember } from "./members.ts";

/**
 * No member has this entry, so none can verify it. A Keep with it renews an existing hold, and
 * confirms no new one.
 */
const unreachable: quoinpb.Position = {
  index: Number.MAX_SAFE_INTEGER,
  term: 0,
  checksum: 0,
  prior: 0,
};
/** A member forgets a hold after this time (src/server/archive/DESIGN.md#holds). */
const holdLifeMs = 6 * 3_600_000;

export interface HoldsSeen {
  /** The members that had a hold for the history before this renewal. */
  readonly holders: readonly SeenMember[];
  /** By member ID. */
  readonly answers: ReadonlyMap<bigint, quoinpb.KeepResponse>;
  /** The leader's answer. */
  readonly ofLeader: quoinpb.KeepResponse | undefined;
  /** Whether every member that was asked has answered. */
  readonly haveAllAnswered: boolean;
}

/**
 * Renews the existing holds, and gives one to the members that lack it, if that is safe. Rejects if
 * no member answers.
 *
 * The hold is the evidence that the members still run the archived cluster. The log alone is not
 * enough. For example, the archive ends at entry 100 with revision 50, and the cluster is then
 * recovered with a revision bump. Its log may still have the very same entry 100, but its next
 * write has a far higher revision than 51. If the history continued, a replay would give wrong
 * revisions. A restore or a recovery leaves no hold, and only that shows the difference.
 *
 * So the first request only renews existing holds, and confirms no new one. A member without it,
 * such as a replacement, gets one only while a member in the leader's term still has it.
 */
export async function renewHolds(
  members: Members,
  survey: ClusterSurvey,
  history: string,
  { last }: HistoryEnd,
): Promise<HoldsSeen> {
  const { index } = last;
  const answers = await askAll(members, survey.members, { history, index, verify: unreachable });
  const failures = answers.flatMap((it) => (it.status === "rejected" ? [it.reason] : []));
  if (failures.length === answers.length) {
    throw failures.find((it) => refusalOf(it) !== "Unsupported") ?? failures[0];
  }
  members.unsupported = answers.flatMap((answer, at) =>
    answer.status === "rejected" && refusalOf(answer.reason) === "Unsupported"
      ? [(survey.members[at] as SeenMember).endpoint]
      : [],
  );
  const values = answers.map((it) => (it.status === "fulfilled" ? it.value : undefined));
  const holders = survey.members.filter((_, at) => values[at]?.wasHeld);
  if (holders.some(({ term }) => term === survey.leader?.term)) {
    const others = survey.members.filter((_, at) => values[at]?.wasHeld === false);
    await askAll(members, others, { history, index, verify: last });
  }
  return {
    holders,
    answers: new Map(
      survey.members.flatMap(({ memberId }, at) => (values[at] ? [[memberId, values[at]]] : [])),
    ),
    ofLeader: survey.leader && values[0],
    haveAllAnswered: failures.every((it) => refusalOf(it) === "Unsupported"),
  };
}

/** Makes the leader keep its log from now on, and returns its last applied entry. */
export async function firstHold(
  members: Members,
  leader: SeenMember,
  history: string,
): Promise<quoinpb.Position> {
  const options = { timeoutMs: askTimeoutMs };
  const { applied } = await members.archive.keep(leader.endpoint, { history, index: 0 }, options);
  return applied as quoinpb.Position;
}

/** A member that misses this request forgets the hold after `holdLifeMs`. */
export async function releaseHolds(
  members: Members,
  survey: ClusterSurvey,
  history: string,
): Promise<void> {
  await askAll(members, survey.members, { history, release: true });
}

/** Call it only while a stream shows that this member's log is still the history's. */
export async function confirmHold(
  members: Members,
  member: SeenMember,
  history: string,
  last: quoinpb.Position,
): Promise<void> {
  await askAll(members, [member], { history, index: last.index, verify: last });
}

const askAll = (
  { archive, clocks }: Members,
  asked: readonly SeenMember[],
  request: Partial<quoinpb.KeepRequest>,
): Promise<PromiseSettledResult<quoinpb.KeepResponse>[]> =>
  Promise.allSettled(
    asked.map(async ({ endpoint }) => {
      const askedAt = performance.now();
      const answer = await archive.keep(endpoint, request, { timeoutMs: askTimeoutMs });
      clocks.noteMember(endpoint, answer.wallMs, askedAt);
      return answer;
    }),
  );

/**
 * The members in the order in which to follow them. A member that has restarted lacks the times of earlier
 * entries, so one that has the times of the backlog comes before the leader.
 */
export function inOrderOfUse(
  { members, leader }: ClusterSurvey,
  { holders, answers }: HoldsSeen,
  receivedIndex: number,
): SeenMember[] {
  // How many entries of the backlog the member has no times for.
  const untimed = ({ memberId }: SeenMember): number =>
    Math.max(0, (answers.get(memberId)?.timedAfter ?? 0) - receivedIndex);
  // A member with the alarm CORRUPT would give wrong revisions.
  const candidates = (leader === undefined ? holders : members).filter(
    (it) => !it.alarms.has("CORRUPT"),
  );
  const [first] = candidates;
  const better = candidates
    .filter(
      (member) =>
        first &&
        holders.includes(member) &&
        member.applied > receivedIndex &&
        untimed(member) < untimed(first),
    )
    .sort((a, b) => untimed(a) - untimed(b));
  return [...new Set([...better, ...candidates])];
}

/**
 * Why no member has a hold any more. Members give up a hold that is too large or too old, which is
 * `FellBehind`. An entry raises the revision by one at most. So if the revision has fallen, or has
 * grown by more than the number of entries, the cluster was restored.
 */
export function causeOfLostHold(
  leader: SeenMember,
  { oldestIndex, wallMs }: quoinpb.KeepResponse,
  end: HistoryEnd,
): "FellBehind" | "Replaced" {
  const entries = leader.applied - end.last.index;
  const revisions = end.revision === 0 ? 0 : leader.revision - end.revision;
  const isOld = end.endMs > 0 && (wallMs || Date.now()) - end.endMs > holdLifeMs;
  const isGivenUp = oldestIndex > end.last.index || isOld;
  return isGivenUp && revisions >= 0 && revisions <= entries ? "FellBehind" : "Replaced";
}
