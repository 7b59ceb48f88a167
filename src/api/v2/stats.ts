/** /v2/stats/self, /v2/stats/leader and /v2/stats/store. All figures are this member's, since its start. */
import { hexId, noMember } from "../../core/types.ts";
import { formatMs } from "../../lib/text/duration.ts";
import { adminRoute, exactly, HttpError, ok } from "./admin-route.ts";
import { AppendStats } from "./stats-appends.ts";
import type { V2Context, V2Route } from "./types.ts";

export function statsRoutes(context: V2Context): Record<string, V2Route> {
  const { member, clock } = context;
  const appends = new AppendStats(clock, (id) => member.isRemoved(id));
  member.measures.traffic = appends;
  const now = () => ({ time: new Date(clock.wallMs()), ms: clock.nowMs() });
  const started = now();
  let leaderSince = started;
  member.leadership.onChange(() => {
    leaderSince = now();
    appends.leaderChanged();
  });

  const self = (): object => ({
    name: member.options.name,
    id: hexId(member.id),
    state: member.isLeader ? "StateLeader" : "StateFollower",
    startTime: started.time,
    leaderInfo: {
      leader: member.leader === noMember ? "" : hexId(member.leader),
      uptime: formatMs(clock.nowMs() - leaderSince.ms),
      startTime: leaderSince.time,
    },
    ...appends.totals(),
  });
  const leader = (): object => {
    if (!member.isLeader) throw new HttpError(403, "not current leader");
    const others = member.members().filter(({ id }) => id !== member.id);
    const followers = others.map(({ id }) => [hexId(id), appends.ofFollower(id)]);
    return { leader: hexId(member.id), followers: Object.fromEntries(followers) };
  };
  const page = (json: () => object) =>
    exactly(adminRoute(context, { GET: async () => ok(json()) }));
  return {
    "/v2/stats/self": page(self),
    "/v2/stats/leader": page(leader),
    "/v2/stats/store": page(() => member.v2.stats),
  };
}
