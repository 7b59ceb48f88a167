// Builds a member's data folder from a snapshot, like `etcdutl snapshot restore`.

import { createHash } from "node:crypto";
import {
  bootstrapCluster,
  Cluster,
  encodeMemberContext,
  hasDuplicateUrl,
  type Member,
  parseInitialCluster,
  parseUrls,
  type Result,
} from "../../core/membership/index.ts";
import type { ConfState, Entry, HardState } from "../../core/raft/types.ts";
import type { Index, MemberId, Revision, Term } from "../../core/types.ts";
import { emptyBytes } from "../../lib/bytes.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Row } from "../../ports/index.ts";
import { raftpb } from "../../proto/index.ts";
import { type BackendMeta, encodeRevisionKey, loadRocksEngine } from "../backend/index.ts";
import { Wal } from "../wal/index.ts";
import { withAccess } from "./access.ts";
import type { ImportChanges } from "./import.ts";
import { RestoredIndex } from "./restored-index.ts";
import { writeRestoredNote } from "./restored-note.ts";
import { Snapshotter } from "./snap-files.ts";
import { importChecked } from "./source.ts";
import { isOutOfSpace } from "./space.ts";
import { RestoreTarget } from "./target.ts";
import { type RestoreResult, SnapshotError, type SnapshotRestoreOptions } from "./types.ts";
import { V2IndexFinder } from "./v2-index.ts";

/** The term in which the members of a restored cluster were added. */
const firstTerm = 1 as Term;

/**
 * Imports the rows, replaces the membership, and writes a `.snap` file and a WAL with one conf
 * change per member (etcdutl/snapshot/v3_snapshot.go). The restore is atomic (target.ts). Apart
 * from the key index, it uses bounded memory. Rejects with SnapshotError or the signal's reason.
 */
export async function restoreSnapshot(options: SnapshotRestoreOptions): Promise<RestoreResult> {
  const { disk, dataDir } = options;
  checkBump(options);
  const cluster = planCluster(options);
  const target = await RestoreTarget.prepare(disk, dataDir, options.walDir);
  try {
    await disk.mkdir(target.building);
    const imported = await build(options, cluster, target);
    options.signal?.throwIfAborted();
    await target.publish();
    const memberId = cluster.local.id;
    const { clusterId } = cluster.cluster;
    const appliedIndex = cluster.members.length as Index;
    return { memberId, clusterId, appliedIndex, revision: imported.revision };
  } catch (error) {
    const isFull = await isOutOfSpace(error, disk, target.building);
    const stuck = await target.discard();
    throw explain(error, isFull, options, stuck);
  }
}

function explain(
  error: unknown,
  isFull: boolean,
  options: SnapshotRestoreOptions,
  stuck: readonly string[],
): unknown {
  const left =
    stuck.length === 0
      ? "Nothing was left behind"
      : `Remove ${stuck.join(" and ")}, which could not be removed`;
  if (isFull) {
    const where = options.walDir === undefined ? "" : ` and ${options.walDir}`;
    return new SnapshotError(
      "full",
      `no space left on device: ${options.dataDir}${where} cannot hold what ${options.path} ` +
        "restores to, which is about as large as the file. A packed file needs twice its unpacked " +
        `size. ${left}. Free space or use a larger volume, and run the restore again`,
    );
  }
  if (stuck.length === 0) return error;
  const message = messageOf(error);
  return new Error(`${message}. ${left}`, { cause: error });
}

interface NewCluster {
  readonly cluster: Cluster;
  /** Ascending by id. */
  readonly members: readonly Member[];
  readonly local: Member;
}

function checkBump({ revisionBump = 0, markCompacted = false }: SnapshotRestoreOptions): void {
  if (revisionBump > 0 === markCompacted) return;
  throw new SnapshotError("bump", "--mark-compacted required if --revision-bump > 0");
}

/** Checks as etcd's config.VerifyBootstrap does, without resolving host names. */
function planCluster(options: SnapshotRestoreOptions): NewCluster {
  const { name } = options;
  const advertised = orThrow(parseUrls(options.peerUrls)).map((url) => url.text);
  const initial = orThrow(parseInitialCluster(options.initialCluster));
  const own = initial.get(name)?.map((url) => url.text);
  if (own === undefined) {
    throw new SnapshotError(
      "cluster",
      `couldn't find local name ${JSON.stringify(name)} in the initial cluster configuration: ` +
        `--initial-cluster=${options.initialCluster} names ${[...initial.keys()].join(", ")}. Give ` +
        "--name one of these, or add name=peer-url to --initial-cluster",
    );
  }
  const missing = own.filter((url) => !advertised.includes(url));
  if (missing.length > 0) {
    const pairs = missing.map((url) => `${name}=${url}`).join(",");
    const urls = advertised.join(",");
    throw new SnapshotError(
      "cluster",
      `--initial-cluster has ${pairs} but missing from --initial-advertise-peer-urls=${urls}`,
    );
  }
  const surplus = advertised.filter((url) => !own.includes(url));
  if (surplus.length > 0) {
    const pairs = advertised.map((url) => `${name}=${url}`).join(",");
    throw new SnapshotError(
      "cluster",
      `--initial-advertise-peer-urls has ${surplus.join(",")} but missing from --initial-cluster=${pairs}`,
    );
  }
  if (hasDuplicateUrl(initial)) {
    throw new SnapshotError(
      "cluster",
      `initial cluster ${options.initialCluster.split(",").sort().join(",")} has duplicate url`,
    );
  }
  const sha1 = (bytes: Uint8Array): Uint8Array => createHash("sha1").update(bytes).digest();
  const expected = orThrow(bootstrapCluster(sha1, options.initialClusterToken, initial));
  const cluster = new Cluster(expected.state());
  return { cluster, members: cluster.members(), local: cluster.memberByName(name) as Member };
}

function orThrow<T>(result: Result<T>): T {
  if (result.ok) return result.value;
  throw new SnapshotError("cluster", result.error);
}

/** Writes the member's files durably into the target's temporary folders. */
async function build(
  options: SnapshotRestoreOptions,
  cluster: NewCluster,
  { building, walBuilding }: RestoreTarget,
): Promise<BackendMeta> {
  const { disk, openEngine, logger, signal } = options;
  const snapDir = `${building}/snap`;
  await disk.mkdir(snapDir);
  const engine = { dir: `${snapDir}/db`, loadEngine: loadRocksEngine(disk), openEngine };
  const index = new RestoredIndex(options.memoryBytes);
  const imported = await importChecked(
    options,
    building,
    engine,
    changesOf(options, cluster, index),
  );
  if (!(await index.save(disk, engine.dir, imported, signal))) {
    logger.warn("the key index does not fit into the restore's memory; the first start builds it");
  }
  await saveLog(options, cluster, walBuilding, snapDir);
  await disk.syncDir(snapDir);
  await writeRestoredNote(disk, building, options.walDir ?? `${options.dataDir}/member/wal`);
  return imported;
}

function changesOf(
  options: SnapshotRestoreOptions,
  cluster: NewCluster,
  index: RestoredIndex,
): ImportChanges {
  const members = cluster.cluster
    .rows()
    .filter((row) => row.bucket === "members")
    .map((row): Row => [row.key, row.value as Uint8Array])
    .sort((a, b) => Buffer.compare(a[0], b[0]));
  const bump = options.revisionBump ?? 0;
  const applied = {
    appliedIndex: cluster.members.length as Index,
    appliedTerm: firstTerm,
    confState: confStateOf(cluster),
  };
  const compacted = (meta: BackendMeta): Partial<BackendMeta> =>
    bump > 0 ? { scheduledCompactRevision: meta.revision as Revision } : {};
  const v2Index = new V2IndexFinder();
  const bumpRows = (revision: number): Row[] =>
    // etcdutl marks the bumped revision by a row without a value.
    [emptyBytes, v2Index.raised(revision, bump)]
      .filter((value) => value !== undefined)
      .map((value, sub) => [encodeRevisionKey(revision, sub, false), value]);
  const { access } = options;
  return {
    members,
    auth: access && ((stored) => withAccess(stored, access)),
    moreRevisions: (last, current) =>
      bump > 0 ? bumpRows((options.bumpsFromCurrent ? current : last) + bump) : [],
    meta: (meta) => ({ ...meta, ...applied, ...compacted(meta) }),
    history: {
      add: (main, sub, tombstone, value) => {
        index.add(main, sub, tombstone, value);
        if (bump > 0) v2Index.add(value);
      },
    },
    nextTurn: async () => options.signal?.throwIfAborted(),
    onProgress: (done, total) => {
      options.signal?.throwIfAborted();
      options.progress?.("reading", done, total);
    },
  };
}

async function saveLog(
  options: SnapshotRestoreOptions,
  cluster: NewCluster,
  walDir: string,
  snapDir: string,
): Promise<void> {
  const { disk, faults, logger } = options;
  const metadata = { nodeId: cluster.local.id, clusterId: cluster.cluster.clusterId };
  const wal = await Wal.create({ disk, faults, logger, nowMs: () => 0 }, walDir, metadata);
  try {
    const entries = cluster.members.map((member, i): Entry => {
      const context = encodeMemberContext(member);
      const data = raftpb.encodeConfChange({ id: 0n, type: 0, nodeId: member.id, context });
      return { type: 1, term: firstTerm, index: (i + 1) as Index, data };
    });
    const index = entries.length as Index;
    const vote = (cluster.members[0] as Member).id;
    const hardState: HardState = { term: firstTerm, vote, commit: index };
    await wal.save(hardState, entries);
    const confState = confStateOf(cluster);
    const snapshot = { data: emptyBytes, metadata: { confState, index, term: firstTerm } };
    await new Snapshotter(disk, logger, snapDir).save(snapshot);
    await wal.saveSnapshot({ index, term: firstTerm, confState });
  } finally {
    await wal.close();
  }
}

function confStateOf(cluster: NewCluster): ConfState {
  const voters = cluster.members.map((member): MemberId => member.id);
  return { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
}
