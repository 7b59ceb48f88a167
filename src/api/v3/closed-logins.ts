/** Marks the tokens of a closed cluster, so that its successor knows them (src/api/DESIGN.md#clients-that-list-both-sides). */

import type { StreamCall } from "../../rpc/index.ts";
import { tokenOf } from "./access.ts";
import type { ApiContext } from "./types.ts";

/** The random part of a token has only letters. The mark grants nothing. */
const mark = "closed-";

/** The part of a new simple token that goes into the log. An empty one makes no token. */
export function newTokenPrefix({ member }: ApiContext): string {
  const secret = member.state.auth.tokens.prefix();
  return member.isClosed && secret !== "" ? mark + secret : secret;
}

/**
 * Whether etcd's Go client has logged in to a closed cluster for this stream. That client logs in for
 * each stream. Other clients keep their token until they get etcd's refusal.
 */
export const hasClosedLogin = (call: StreamCall): boolean =>
  tokenOf(call)?.startsWith(mark) === true && call.metadata.get("client-api-version") !== undefined;
