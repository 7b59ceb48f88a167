/** Raises the revision of a single-member cluster, so that clients notice that history was lost. */
import type { Index, Revision } from "../../core/types.ts";
import { Backend, type BackendMeta, childOf } from "../../storage/backend/index.ts";
import { findEngineDir, V2IndexFinder } from "../../storage/snapshot/index.ts";
import { boot } from "../boot/boot.ts";
import { Member } from "../member.ts";
import type { MemberOptions, MemberPorts } from "../options.ts";
import { snapDirOf } from "../paths.ts";

/** The only member of its cluster. */
type AloneMember = Pick<
  MemberOptions,
  "name" | "dataDir" | "initialClusterToken" | "initialAdvertisePeerUrls"
>;

export type AlonePorts = Omit<
  MemberPorts,
  "createTransport" | "askPeer" | "fetchMembers" | "lookAt" | "onFatal" | "onRemoved"
>;

/**
 * Applies the whole log by running the member without a network. Then adds `bump` to the revision
 * and to v2's index, and marks the history as compacted, like a restore with --mark-compacted.
 * Otherwise a watcher that saw lost revisions would confuse new revisions with them.
 *
 * Rejects unless the engine holds the entry at `lastIndex`. An entry that is applied after the bump
 * would compare other revisions than its client saw, and an acknowledged write would fail.
 */
export async function bumpRevision(
  o: AloneMember,
  p: AlonePorts,
  { bump, lastIndex }: { readonly bump: number; readonly lastIndex: Index },
): Promise<BackendMeta> {
  await applyAll(o, p);
  const dir = await findEngineDir(p.disk, snapDirOf(o.dataDir));
  if (dir === undefined) throw new Error(`${o.dataDir} has no engine after its log was applied`);
  const engine = await p.openEngine(dir);
  let failure: Error | undefined;
  const onFatal = (error: Error): void => {
    failure ??= error;
  };
  const backend = await Backend.open({ ...p, engine, onFatal });
  try {
    const { appliedIndex } = backend.meta;
    if (appliedIndex < lastIndex) {
      throw new Error(
        `cannot bump the revision: the log ends at entry ${lastIndex}, but only ${appliedIndex} ` +
          "is applied; the survivor's data is unchanged, so run the command again",
      );
    }
    const revision = (backend.meta.revision + bump) as Revision;
    const v2Index = new V2IndexFinder();
    for await (const rows of backend.scanRev({ main: 0, sub: 0 })) {
      for (const { value } of rows) v2Index.add(value);
    }
    for (const [sub, value] of v2Index.bumpRows(revision, bump).entries()) {
      backend.put(revision, sub, false, value);
    }
    backend.setMeta({ identity: childOf(backend.meta.identity, backend.meta.revision) });
    backend.setMeta({ revision, scheduledCompactRevision: revision });
    backend.commit();
    await backend.fence();
    if (failure !== undefined) throw failure;
    return backend.meta;
  } finally {
    await backend.close();
  }
}

async function applyAll(o: AloneMember, p: AlonePorts): Promise<void> {
  const options: MemberOptions = { ...defaults, ...o };
  let fail: (error: Error) => void = () => undefined;
  const failed = new Promise<never>((_, reject) => {
    fail = reject;
  });
  failed.catch(() => undefined);
  const noNetwork = (): Promise<never> => Promise.reject(new Error("there is no network"));
  const ports: MemberPorts = {
    ...p,
    createTransport: () => ({
      addPeer: () => undefined,
      updatePeer: () => undefined,
      removePeer: () => undefined,
      addRemote: () => undefined,
      send: () => undefined,
      activeSince: () => undefined,
    }),
    askPeer: noNetwork,
    fetchMembers: () => ReadableStream.from([]),
    lookAt: noNetwork,
    onFatal: (error) => fail(error),
    onRemoved: () => fail(new Error("the member is not part of its own cluster")),
  };
  const member = new Member(options, ports, await boot(options, ports));
  const ready = new Promise<void>((resolve) => member.whenReady(resolve));
  member.start();
  try {
    await Promise.race([ready, failed]);
  } finally {
    await member.stop();
  }
}

/** etcd's defaults. The election timeout matters, because it sets the minimum lease TTL. */
const defaults: Omit<MemberOptions, keyof AloneMember> = {
  walDir: undefined,
  initialCluster: new Map(),
  initialClusterState: "existing",
  advertiseClientUrls: [],
  heartbeatMs: 100,
  electionMs: 1000,
  preVote: true,
  snapshotCount: 10_000,
  snapshotCatchupEntries: 5_000,
  maxLearners: 1,
  strictReconfigCheck: true,
  maxRequestBytes: 1_572_864,
  maxTxnOps: 128,
  quotaBytes: Number.MAX_SAFE_INTEGER,
  tierBytes: undefined,
};
