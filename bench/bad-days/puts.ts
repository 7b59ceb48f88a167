// Large puts that fill a store, or that overwrite it.

import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import type { Member } from "../../rigs/members/member.ts";
import type { Puts } from "./rows.ts";

/** Sends the puts one after another, spread over `durationMs`, until a request fails. Returns how many succeeded. */
export async function putAll(
  member: Member,
  { count, valueBytes, keys, compactEvery = Infinity }: Puts,
  durationMs = 0,
): Promise<number> {
  using client = member.client();
  const value = randomBytes(valueBytes);
  const fromMs = Date.now();
  let done = 0;
  try {
    while (done < count) {
      await delay(Math.max(0, fromMs + (durationMs * done) / count - Date.now()));
      const { header } = await client.kv.put(`/large/${done % keys}`, value, { timeoutMs: 10_000 });
      done++;
      // The steady clients' watches may be a few revisions behind.
      if (done % compactEvery === 0) await client.kv.compact(header!.revision - 5);
    }
  } catch {
    // The trouble goes on, so that it is as long for a store that fails as for one that does not.
    await delay(Math.max(0, fromMs + durationMs - Date.now()));
  }
  return done;
}
