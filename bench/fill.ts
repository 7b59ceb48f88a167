// Fills a member with keys.

import { randomBytes } from "node:crypto";
import type { Member } from "../rigs/members/member.ts";
import { op } from "../src/client/index.ts";

/** Writes keys, by default of 39 bytes, with values that do not compress. Resolves to the size that the quota counts. */
export async function fill(
  member: Member,
  keys: number,
  valueBytes: number,
  prefix = "/registry/pods/",
): Promise<number> {
  using client = member.client();
  const perTxn = 50;
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keys) {
      const bytes = randomBytes(perTxn * valueBytes);
      const success = Array.from({ length: perTxn }, (_, i) => {
        const key = `${prefix}${String(next++).padStart(24, "0")}`;
        return op.put(key, bytes.subarray(i * valueBytes, (i + 1) * valueBytes));
      });
      await client.kv.txn({ success });
    }
  };
  await Promise.all(Array.from({ length: 8 }, write));
  return Number((await client.maintenance.status(member.endpoint)).dbSize);
}
