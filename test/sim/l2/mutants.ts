// Deliberate bugs that the full-member simulation must detect.

import { type CoreMutant, mutatedCopy } from "../mutants.ts";
import type { ServerModule } from "./cluster.ts";
import { familyMutants } from "./family-mutants.ts";

/** `file` is relative to src. `seed` is known to detect the bug. */
export interface ServerMutant extends Omit<CoreMutant, "seed"> {
  readonly seed: string;
  /** If set, only a failure with this message counts. */
  readonly diesOf?: RegExp;
}

export const serverMutants: readonly ServerMutant[] = [
  {
    name: "reply-before-fsync",
    seed: "bare/mutant/0",
    // See src/core/raft/DESIGN.md#durability.
    breaks: "what is acknowledged survives a crash",
    file: "server/raft/raft-loop.ts",
    find: "    const saved = this.#deps.wal.save(rd.hardState, rd.entries, alone);",
    put: "    this.#deps.wal.save(rd.hardState, rd.entries, false).catch(() => {});\n    const saved = Promise.resolve();",
  },
  {
    name: "failed-fsync-is-good-enough",
    seed: "bare/disk/mutant/1",
    // See src/core/raft/DESIGN.md#durability.
    breaks: "a member whose log's sync fails stops, and acknowledges nothing more",
    file: "server/raft/raft-loop.ts",
    find: "        this.#stopped = true;\n        this.#deps.onFatal(errorOf(error));\n      },\n    );",
    put: "        this.#saved(saving);\n        this.pump();\n      },\n    );",
  },
  {
    name: "ready-without-an-entry",
    seed: "bare/mutant/0",
    breaks: "a restarted member serves clients only after it has caught up",
    file: "server/cluster/publish.ts",
    find: "    const { name, advertiseClientUrls } = options;\n",
    put: `    const { name, advertiseClientUrls } = options;
    if (this.#deps.cluster.member(self)?.clientURLs.length) return this.#ready();\n`,
    diesOf: /is ready at entry/,
  },
  {
    name: "apply-above-local-log",
    seed: "bare/mutant/3",
    // See src/core/raft/DESIGN.md#durability.
    breaks: "only what is durable here is applied",
    file: "core/raft/log.ts",
    find: "return asIndex(Math.min(this.#committed, Math.max(this.#stable, this.#writing)));",
    put: "return this.#committed;",
  },
  {
    name: "applied-index-a-batch-late",
    seed: "bare/mutant/0",
    // See src/storage/backend/DESIGN.md#write-order.
    breaks: "the applied index is in the batch of the rows it stands for",
    file: "storage/backend/write-behind.ts",
    find: "of encodeMeta(unit.meta)) {",
    put: "of encodeMeta(this.#writtenMeta)) {",
  },
  {
    name: "cut-log-above-fence",
    seed: "bare/mutant/0",
    // See src/storage/backend/DESIGN.md#the-fence.
    breaks: "the log is cut only below what the engine has flushed",
    file: "server/snapshots/snapshots.ts",
    find: "const fence = await state.backend.fence();",
    put: "const fence = state.backend.meta.appliedIndex;",
  },
  {
    name: "install-without-rows",
    seed: "bare/mutant/4",
    // See src/storage/snapshot/DESIGN.md#installing-a-received-snapshot.
    breaks: "an installed snapshot brings its rows",
    file: "server/snapshots/install.ts",
    find: "() => p.cloneEngine(path, dir)",
    put: "async () => undefined",
  },
  {
    name: "installed-index-without-a-row",
    seed: "bare/behind/mutant/1",
    // See src/storage/snapshot/DESIGN.md#installing-a-received-snapshot.
    breaks: "the index of an installed state has every row of its engine",
    file: "storage/snapshot/import.ts",
    find: "        this.#changes.history?.add(",
    put: "        if (id.main % 8 !== 0) this.#changes.history?.add(",
  },
  {
    name: "compaction-newest-row-first",
    seed: "bare/slices/mutant/18",
    breaks: "what is left of a key in the midst of a compaction means the same",
    file: "core/mvcc/key-index/compaction.ts",
    find: "        this.#newestFirst = next;",
    put: "        this.#oldestFirst = next;",
  },
  {
    name: "read-without-read-index",
    seed: "bare/mutant/0",
    breaks: "a linearizable read asks a quorum (thesis 6.4)",
    file: "server/kv/read-turns.ts",
    find: "if (serializable) reading.start();",
    put: "if (serializable || !serializable) reading.start();",
  },
  {
    name: "catch-up-drops-an-event",
    seed: "bare/mutant/4",
    breaks: "a watch is reliable: no event is left out",
    file: "core/mvcc/watch/hub.ts",
    find: "      events.push(event);",
    put: "      if (events.length !== 1) events.push(event);",
  },
  {
    name: "half-of-a-revision-counts",
    seed: "bare/turns/mutant/151",
    // See src/storage/backend/DESIGN.md#write-order.
    breaks: "a write in many turns takes effect as a whole, after a crash too",
    file: "server/apply/state-machine.ts",
    find: "    backend.beginParts((kv.revision + 1) as Revision);\n",
    put: "",
  },
  {
    name: "early-watchers-miss-a-write-in-turns",
    seed: "bare/turns/mutant/4",
    breaks: "a watch is reliable: no event is left out",
    file: "core/mvcc/watch/hub.ts",
    find: "    this.#touched?.add([watcher]);\n",
    put: "",
  },
  {
    name: "renewal-without-effect",
    seed: "bare/mutant/4",
    breaks: "no lease expires early",
    file: "core/lease/lessor.ts",
    find: '    this.#expireAt(lease, nowMs + lease.ttl * secondMs);\n    return { kind: "renewed"',
    put: '    return { kind: "renewed"',
  },
  {
    name: "leases-never-expire",
    seed: "bare/mutant/0",
    breaks: "a lease that is not renewed expires",
    file: "server/leases/leases.ts",
    find: "      this.#expire();\n",
    put: "",
    diesOf: /no expiry of the leases/,
  },
  {
    name: "timeout-claims-no-effect",
    seed: "bare/mutant/40",
    breaks: "only a write that Raft never accepted times out with DeadlineExceeded",
    file: "server/requests.ts",
    find: 'unseen ? "DeadlineExceeded" : "Timeout"',
    put: '"DeadlineExceeded"',
    diesOf: /got DeadlineExceeded and took effect/,
  },
  {
    name: "delete-without-previous-values",
    seed: "bare/mutant/0",
    breaks: "a delete returns the previous values that the client asks for",
    file: "server/apply/state-machine.ts",
    find: "this.kv.deleteRange(deleteRange, options)",
    put: "this.kv.deleteRange({ ...deleteRange, prevKv: false }, options)",
    diesOf: /\(deleteRange\): got \[\]/,
  },
  {
    name: "events-without-previous-values",
    seed: "bare/mutant/2",
    breaks: "an event has the previous value that the watcher asks for",
    file: "core/mvcc/watch/stream.ts",
    find: "this.prevKv = request.prevKv;",
    put: "this.prevKv = false;",
    diesOf: /before \d+: nothing/,
  },
  {
    name: "compacted-revision-is-read",
    seed: "bare/mutant/0",
    breaks: "a read of a compacted revision is refused",
    file: "server/kv/reads.ts",
    find: "      const isShort =",
    put: `      if (request.revision > 0 && request.revision < kv.compactRevision)
        request = { ...request, revision: kv.compactRevision };
      const isShort =`,
    diesOf: /reads a compacted revision/,
  },
  {
    name: "snapshot-size-is-wrong",
    seed: "bare/behind/mutant/0",
    breaks: "a snapshot has the size that its sender announces",
    file: "server/snapshots/sender.ts",
    find: "sizeBytes: file.sizeBytes,\n",
    put: "sizeBytes: file.sizeBytes + 1,\n",
    diesOf: /fails to serve a peer/,
  },
  {
    name: "v2-resend-without-waiting",
    seed: "bare/v2/mutant/0",
    breaks: "a v2 write is sent again only when its first copy can no longer take effect",
    file: "server/wiring.ts",
    find: "  parts.v2.leaderChanged();",
    put: "  parts.v2.leaderChanged();\n  parts.v2.termApplied((parts.node.term + 1) as Term);",
  },
  ...familyMutants,
];

const folders = ["lib", "core", "pool", "proto", "ports", "storage", "server"];

/** Loads a copy of src/server and its dependencies with the mutation applied. */
export async function mutatedServer(
  mutant: ServerMutant,
): Promise<{ module: ServerModule; dispose: () => void }> {
  const isOfPeer = mutant.file.startsWith("peer/");
  const isOfApi = mutant.file.startsWith("api/");
  const edges = [
    ...(isOfPeer || isOfApi ? ["collector", "dns", "trust", "tls", "peer"] : []),
    ...(isOfApi ? ["rpc", "api"] : []),
  ];
  const copy = mutatedCopy(mutant, [...folders, ...edges]);
  const server = await import(copy.urlOf("server/index.ts"));
  const peer = isOfPeer ? await import(copy.urlOf("peer/index.ts")) : {};
  const api = isOfApi ? await import(copy.urlOf("api/v3/index.ts")) : {};
  const module: ServerModule = { ...server, Transport: peer.Transport, v3Methods: api.v3Methods };
  return { module, dispose: copy.dispose };
}
