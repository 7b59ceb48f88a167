/** Adds up the figures of several servers. */

import type { MethodStats, ServerStats } from "../types.ts";
import { ClientVersions } from "./client-versions.ts";

/** Both servers must have the same methods, in the same order. */
export function addStats(a: ServerStats, b: ServerStats): ServerStats {
  const versions = new ClientVersions();
  for (const calls of [...a.versions, ...b.versions]) versions.add(calls);
  return {
    connections: a.connections + b.connections,
    activeCalls: a.activeCalls + b.activeCalls,
    queuedBytes: a.queuedBytes + b.queuedBytes,
    heldBytes: a.heldBytes + b.heldBytes,
    bytesReceived: a.bytesReceived + b.bytesReceived,
    bytesSent: a.bytesSent + b.bytesSent,
    methods: a.methods.map((method, i) => addMethod(method, b.methods[i] as MethodStats)),
    versions: versions.all(),
  };
}

const addMethod = (a: MethodStats, b: MethodStats): MethodStats => ({
  path: a.path,
  type: a.type,
  started: a.started + b.started,
  handled: a.handled.map((calls, code) => calls + (b.handled[code] ?? 0)),
  messagesReceived: a.messagesReceived + b.messagesReceived,
  messagesSent: a.messagesSent + b.messagesSent,
});
