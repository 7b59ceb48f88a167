// Puts many keys, each with its own request and revision. Several are sent at once, so that they share a sync.

import type { mvccpb } from "../../../proto/client/index.ts";

const groupKeysMax = 32;
/** Each put has its own timeout, which the others must not use up on a slow link. */
const groupBytesMax = 64 << 10;

function* groupsOf(kvs: readonly mvccpb.KeyValue[]): Generator<mvccpb.KeyValue[]> {
  let group: mvccpb.KeyValue[] = [];
  let groupBytes = 0;
  for (const kv of kvs) {
    const bytes = kv.key.length + kv.value.length;
    if (group.length === groupKeysMax || (group.length > 0 && groupBytes + bytes > groupBytesMax)) {
      yield group;
      group = [];
      groupBytes = 0;
    }
    group.push(kv);
    groupBytes += bytes;
  }
  if (group.length > 0) yield group;
}

/** Rejects with the error of the first key that fails. All keys before that one are written by then. */
export async function putAll(
  kvs: readonly mvccpb.KeyValue[],
  put: (kv: mvccpb.KeyValue) => Promise<void>,
): Promise<void> {
  for (const group of groupsOf(kvs)) {
    for (const result of await Promise.allSettled(group.map(put)))
      if (result.status === "rejected") throw result.reason;
  }
}
