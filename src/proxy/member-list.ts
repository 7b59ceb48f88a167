// The member list: what clients see of it, and endpoints that follow it.

import { hostname } from "node:os";
import { methods } from "../client/index.ts";
import { messageOf } from "../lib/caught.ts";
import { rpcpb } from "../proto/index.ts";
import type { ProxyHost } from "./host.ts";
import { rewrite } from "./namespace.ts";
import { ask, type Translation, type Upstream } from "./upstream.ts";

const { memberList } = methods;
const askMs = 5000;

/** Lists only the proxy, so that clients that follow the list do not go around it. */
export const advertised = (url: string): [string, Translation] => [
  memberList.path,
  {
    response: rewrite(rpcpb.decodeMemberListResponse, rpcpb.encodeMemberListResponse, (list) => {
      list.members = [rpcpb.newMember({ name: hostname(), clientURLs: [url] })];
    }),
  },
];

/** Passes the client URLs of the voting members to `use`, after each interval. It may reject. */
export function followMembers(
  upstream: Upstream,
  intervalMs: number,
  { clock, logger }: ProxyHost,
  use: (urls: string[]) => Promise<void>,
): void {
  const sync = async (): Promise<void> => {
    try {
      const request = memberList.encode({ linearizable: true });
      const { members } = memberList.decode(await ask(upstream, memberList.path, request, askMs));
      await use(members.flatMap(({ isLearner, clientURLs }) => (isLearner ? [] : clientURLs)));
    } catch (error) {
      logger.warn("cannot follow the member list; the endpoints stay", { error: messageOf(error) });
    }
  };
  const wait = (): void => void clock.after(intervalMs, () => void sync().then(wait));
  wait();
}
