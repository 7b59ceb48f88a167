// Writes one key without a transaction, for a write that leaves no room for a comparison.

import type { Client, rpcpb } from "../../client/index.ts";
import { isDeletion } from "../past/types.ts";
import type { Write } from "./plan.ts";

/** What a writer reads of a transaction's response. */
export interface Outcome {
  readonly succeeded: boolean;
  readonly header?: rpcpb.ResponseHeader | undefined;
  readonly responses: readonly { readonly responseRange?: rpcpb.RangeResponse | undefined }[];
}

/** Compares by a read. Another client can write between the two requests, so the caller must look for that. */
export async function writeAlone({ kv }: Client, write: Write): Promise<Outcome> {
  const { key, value, lease, modRevision } = write;
  const found = await kv.get(key, { keysOnly: true });
  if ((found.kvs[0]?.modRevision ?? 0) !== modRevision) {
    return { succeeded: false, responses: [{ responseRange: found }] };
  }
  if (!isDeletion(write)) {
    return { succeeded: true, header: (await kv.put(key, value, { lease })).header, responses: [] };
  }
  // Without a deletion there is no revision of its own.
  const { header, deleted } = await kv.delete(key);
  return { succeeded: deleted > 0, header, responses: [] };
}
