// Finds out which leases still live.

import type { Client, LeaseId } from "../../client/index.ts";

const askedAtOnce = 64;

/** The answer for "no lease" is that it lives. */
export async function livingLeases(
  client: Client,
  ids: readonly LeaseId[],
  signal?: AbortSignal,
): Promise<Set<bigint>> {
  const living = new Set([0n]);
  const unknown = [...new Set(ids)].filter((id) => id !== 0n);
  const ask = async (id: LeaseId): Promise<void> => {
    const { ttl } = await client.lease.timeToLive(id, signal && { signal });
    if (ttl >= 0) living.add(id);
  };
  while (unknown.length > 0) await Promise.all(unknown.splice(-askedAtOnce).map(ask));
  return living;
}
