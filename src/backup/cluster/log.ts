/**
 * Asks a member about its log, and changes nothing there.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { ArchiveClient, type quoinpb, refusalOf } from "../../client/archive/index.ts";
import type { Client } from "../../client/index.ts";
import {
  type ArchivedHistory,
  type ArchiveStore,
  endOf,
  endOfHistory,
  formatMax,
  pollSegments,
  startOfHistory,
} from "../archive/index.ts";
import { BackupError, isOf } from "../errors.ts";
import { readLinearizably } from "./choose-member.ts";

export const askTimeoutMs = 2000;

/**
 * Whether the member's cluster has committed exactly this entry. Undefined if the member does not
 * know.
 * It asks to follow the log after the entry, which a member refuses if its own entry differs.
 */
export async function hasEntry(
  client: Client,
  endpoint: string,
  entry: quoinpb.Position,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  const options = { timeoutMs: askTimeoutMs, signal };
  const ask = async (): Promise<true | ReturnType<typeof refusalOf>> => {
    try {
      for await (const _ of new ArchiveClient(client).follow(
        endpoint,
        { after: entry, format: formatMax },
        options,
      ))
        return true;
    } catch (error) {
      return refusalOf(error);
    }
    return undefined;
  };
  let answer = await ask();
  if (answer === "LogNotApplied") {
    // After a linearizable read it has applied all that this cluster has ever committed.
    const read = readLinearizably(client, { ...options, endpoint });
    answer = await read.then(ask, () => undefined);
  }
  if (answer === "LogDiffers" || answer === "LogNotApplied") return false;
  return answer === true || undefined;
}

/** Whether the member shows that its log lacks the history's last entry. False if either cannot be read. */
export async function hasOtherLog(
  { client, member }: { readonly client: Client; readonly member: { readonly endpoint: string } },
  store: ArchiveStore,
  history: ArchivedHistory,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const segments = await pollSegments(store, history.id, { last: endOf(history).last });
    const end =
      (await endOfHistory(store, { ...history, segments })) ??
      (history.record && startOfHistory(history.record));
    return (
      end !== undefined && (await hasEntry(client, member.endpoint, end.last, signal)) === false
    );
  } catch (error) {
    // It is safe to assume the same log here, because a restore checks its base again.
    if (error instanceof BackupError && !isOf(error, ["Interrupted"])) return false;
    throw error;
  }
}

/**
 * Asks for the member's holds and its clock. The request releases a history that does not exist, so
 * it changes nothing.
 */
export const probe = (client: Client, endpoint: string): Promise<quoinpb.KeepResponse> =>
  new ArchiveClient(client).keep(
    endpoint,
    { history: "probe", release: true },
    { timeoutMs: askTimeoutMs },
  );

export interface JoinedAncestry {
  /** The histories for which any of the members keeps its log. */
  readonly retainedHistories: string[];
  /** What their data descends from, as references (../graph/parents.ts). */
  readonly parentRefs: string[];
}

/**
 * Joins the answers of several members. Undefined if their release does not report its ancestry.
 */
export function joinedAncestry(
  answers: readonly quoinpb.KeepResponse[],
): JoinedAncestry | undefined {
  const known = answers.flatMap(({ ancestry }) => ancestry ?? []);
  if (known.length === 0) return undefined;
  const all = (field: "held" | "past"): string[] => [...new Set(known.flatMap((it) => it[field]))];
  return { retainedHistories: all("held"), parentRefs: all("past") };
}
