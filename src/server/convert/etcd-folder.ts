/** Reads a data directory that etcd wrote, without changing it (DESIGN.md#what-is-taken-from-where). */
import { dirname } from "node:path";
import { shownName } from "../../core/auth/index.ts";
import {
  Cluster,
  clusterFromRows,
  decodeV2Store,
  isBelow,
  type MembershipRow,
  parseVersion,
  serverVersion,
} from "../../core/membership/index.ts";
import { type ConfState, type Entry, EntryType, emptyBoot } from "../../core/raft/index.ts";
import { type ClusterId, hexId, type Index } from "../../core/types.ts";
import { emptyBytes, toLatin1 } from "../../lib/bytes/bytes.ts";
import type { Disk, Logger, Row } from "../../ports/index.ts";
import { metaOfBucket, quotasInBucket } from "../../storage/backend/index.ts";
import {
  checkQuotas,
  checkRows,
  SnapshotRevisions,
  Snapshotter,
  stateBuckets,
  userOfRow,
} from "../../storage/snapshot/index.ts";
import {
  readLog,
  readMetadata,
  type WalContents,
  type WalSnapshot,
} from "../../storage/wal/index.ts";
import { firstTerm } from "../boot/restored.ts";
import { BootError } from "../errors.ts";
import { snapDirOf, walDirOf } from "../paths.ts";
import { decodeLogged } from "../requests.ts";
import { decodeV2Entry, writesV2Data } from "../v2-entries.ts";
import { membersOfLog } from "./members.ts";
import { replayV2, someV2Data } from "./v2-replay.ts";
import type { V2Tree } from "./v2-tree.ts";

export interface FolderPaths {
  readonly dataDir: string;
  readonly walDir: string | undefined;
}

export interface FolderPorts {
  readonly disk: Disk;
  readonly logger: Logger;
}

export interface EtcdFolder {
  /** The bbolt file that has the state. */
  readonly database: string;
  readonly databaseBytes: number;
  /** Applied entries have their data only if they change the members or the v2 store. */
  readonly log: WalContents;
  readonly applied: Index;
  readonly unapplied: readonly Entry[];
  /** The members at `applied`. */
  readonly cluster: Cluster;
  /** Whether the database's rows have other members or roles than `cluster`. */
  readonly hasOutdatedMembers: boolean;
  readonly hasAlarms: boolean;
  /** The rules that came with a snapshot of Quoin. etcd keeps their row, and ignores it. */
  readonly quotas: Uint8Array | undefined;
  /** The users whose names are not UTF-8, as clients see them. */
  readonly lockedOutUsers: readonly string[];
  /** True if no member has led the cluster since a restore wrote the folder. */
  readonly isRestored: boolean;
  /** The v2 store after the last entry. Undefined if it has no data. */
  readonly v2: V2Tree | undefined;
}

/** What the small buckets of a database say. */
interface Database {
  readonly path: string;
  readonly bytes: number;
  readonly applied: Index;
  readonly storageVersion: string | undefined;
  readonly cluster: Cluster;
  readonly hasAlarms: boolean;
  readonly quotas: Uint8Array | undefined;
  readonly lockedOutUsers: readonly string[];
}

const startEtcd = "start etcd on it again";
const strangersAdvice =
  "check --wal-dir; if etcdctl 3.4 has restored this folder and it has never served, move it aside " +
  "and use Quoin's `etcdutl snapshot restore`";

export const cannotConvert = ({ dataDir }: Pick<FolderPaths, "dataDir">, why: string): BootError =>
  new BootError(
    "unsupported",
    `cannot convert etcd's data in ${dataDir}: ${why}. Nothing was changed`,
  );

/** Rejects with BootError if the folder cannot be converted, and with WalError or SnapshotError if it is damaged. */
export async function readEtcdFolder(o: FolderPaths, p: FolderPorts): Promise<EtcdFolder> {
  const snapDir = snapDirOf(o.dataDir);
  const { clusterId, nodeId } = await readMetadata(p.disk, walDirOf(o));
  let database = await readDatabase(p.disk, `${snapDir}/db`, clusterId);
  const log = await readEtcdLog(o, p.disk, database.applied);
  const { snapshot: marker, entries, hardState } = log;
  const snapshotter = new Snapshotter(p.disk, p.logger, snapDir);
  if (database.applied < marker.index) {
    const received = await snapshotter.databasePath(marker.index);
    if (received === undefined) throw isBehind(database, marker);
    database = await readDatabase(p.disk, received, clusterId);
  }
  // A file that etcd 3.5 has sent may name an earlier index than it has.
  const applied = Math.max(database.applied, marker.index) as Index;
  const last = entries.at(-1)?.index ?? marker.index;
  if (applied > last) {
    const problem = `its database has applied entry ${applied}, but the log ends at ${last}`;
    throw cannotConvert(o, `${problem}; check --wal-dir, or ${startEtcd} until it has caught up`);
  }
  const isRestored = marker.term === firstTerm && hardState.term === firstTerm && last === applied;
  checkVersions(o, database, isRestored);
  const { confState, data } = await snapshotAt(marker, snapshotter, database);
  const store = decodeV2Store(data);
  const { cluster, contradiction } = membersOfLog({
    confState,
    store,
    entries,
    applied,
    database: database.cluster,
  });
  // etcdctl 3.4 leaves the former members in the database that it restores.
  if (!isRestored && areStrangers(cluster, database.cluster)) {
    throw cannotConvert(o, `the log in ${walDirOf(o)} is of another cluster; ${strangersAdvice}`);
  }
  if (contradiction !== undefined) throw hasUnclearVoters(o, database, contradiction);
  if (cluster.isRemoved(nodeId)) {
    throw cannotConvert(o, `member ${hexId(nodeId)} was removed from its cluster`);
  }
  const { path, bytes, hasAlarms, quotas, lockedOutUsers } = database;
  if (isRestored) checkQuotas(path, quotas);
  const usesV2 = store?.hasData || entries.some(({ data }) => writesV2Data(data));
  const atMarker = { members: [], removed: [], ...store, clusterId, clusterVersion: undefined };
  const folder: EtcdFolder = {
    log,
    applied,
    cluster,
    hasAlarms,
    quotas,
    lockedOutUsers,
    isRestored,
    database: path,
    databaseBytes: bytes,
    unapplied: entries.filter(({ index }) => index > applied),
    hasOutdatedMembers: rolesOf(cluster) !== rolesOf(database.cluster),
    v2: usesV2 ? replayV2(o, data, new Cluster(atMarker), entries) : undefined,
  };
  checkV2(o, folder);
  return folder;
}

/** etcd 3.5 writes a marker only every 100,000 entries, whose values may exceed the memory. */
async function readEtcdLog(o: FolderPaths, disk: Disk, applied: Index): Promise<WalContents> {
  const shrink = (entry: Entry): Entry => {
    if (entry.index > applied) return entry;
    // A view would retain a whole read of the file.
    return { ...entry, data: isReplayed(entry) ? new Uint8Array(entry.data) : emptyBytes };
  };
  return (await readLog(disk, walDirOf(o), (valid) => newest(o, valid), applied, { shrink }))
    .contents;
}

/** Whether the members or the v2 store depend on the entry. */
function isReplayed({ type, data }: Entry): boolean {
  if (type !== EntryType.Normal || decodeV2Entry(data) !== undefined) return true;
  const { clusterMemberAttrSet, clusterVersionSet } = decodeLogged(data);
  return clusterMemberAttrSet !== undefined || clusterVersionSet !== undefined;
}

/** Raft's configuration and the v2 store at the marker. etcd 3.4 writes both only into the `.snap` file. */
async function snapshotAt(
  marker: WalSnapshot,
  snapshotter: Snapshotter,
  { path, cluster }: Database,
): Promise<{ readonly confState: ConfState; readonly data: Uint8Array }> {
  if (marker.index === 0) return { confState: emptyBoot.confState, data: emptyBytes };
  const snapshot = await snapshotter.loadAt(marker);
  if (snapshot) return { confState: snapshot.metadata.confState, data: snapshot.data };
  const mayHaveV2Data = cluster.clusterVersion === undefined || isBelow(cluster.clusterVersion, 6);
  if (marker.confState && !mayHaveV2Data) return { confState: marker.confState, data: emptyBytes };
  throw new BootError("corrupt", `${dirname(path)} lacks the .snap file of entry ${marker.index}`);
}

function newest(o: FolderPaths, valid: readonly WalSnapshot[]): WalSnapshot {
  const marker = valid.at(-1);
  if (marker !== undefined) return marker;
  throw new BootError("corrupt", `the log in ${walDirOf(o)} has no snapshot to start from`);
}

/** The advice needs no start of etcd, which may replay the change in another way and lose its quorum. */
const hasUnclearVoters = (o: FolderPaths, { path }: Database, why: string): BootError =>
  cannotConvert(
    o,
    `${why}; if the other members serve, remove this one, move its data aside and add it as a new member; ` +
      "otherwise restore a snapshot into a new cluster. If etcd was stopped cleanly, its database will do: " +
      `\`etcdutl snapshot restore ${path} --skip-hash-check\``,
  );

const isBehind = ({ path, applied }: Database, marker: WalSnapshot): BootError =>
  new BootError(
    "behind",
    `${path} has applied entry ${applied}, but the log begins above it at ${marker.index}; ` +
      "if you have copied a snapshot there, use `etcdutl snapshot restore` instead",
  );

async function readDatabase(disk: Disk, path: string, clusterId: ClusterId): Promise<Database> {
  await using file = await SnapshotRevisions.open(disk, path, path);
  const rowsOf = async (bucket: string): Promise<Row[]> =>
    (await file.has(bucket)) ? (await Array.fromAsync(file.rows(bucket))).flat() : [];
  for (const bucket of stateBuckets) {
    if (!(await file.has(bucket))) continue;
    for await (const rows of file.rows(bucket)) checkRows(path, bucket, rows);
  }
  const membership: MembershipRow[] = [];
  for (const bucket of ["members", "members_removed", "cluster"] as const) {
    for (const [key, value] of await rowsOf(bucket)) membership.push({ bucket, key, value });
  }
  const state = clusterFromRows(clusterId, membership);
  if (!state.ok) throw new BootError("corrupt", `${path} is damaged: ${state.error}`);
  const users = (await rowsOf("authUsers")).map((row) => userOfRow(row).name);
  const meta = await rowsOf("meta");
  const version = meta.find(([key]) => toLatin1(key) === "storageVersion")?.[1];
  return {
    path,
    bytes: file.sizeBytes,
    applied: metaOfBucket(meta).appliedIndex,
    storageVersion: version && toLatin1(version),
    cluster: new Cluster(state.value),
    hasAlarms: (await rowsOf("alarm")).length > 0,
    quotas: quotasInBucket(meta),
    lockedOutUsers: users.filter((name) => !name.isWellFormed()).map(shownName),
  };
}

const rolesOf = (cluster: Cluster): string =>
  String(cluster.members().map(({ id, isLearner }) => [id, isLearner]));

/** The database does not name its cluster. Its members may be outdated, but not all of them. */
function areStrangers(a: Cluster, b: Cluster): boolean {
  const haveMembers = a.members().length > 0 && b.members().length > 0;
  return haveMembers && !a.members().some(({ id }) => b.member(id) !== undefined);
}

function checkVersions(o: FolderPaths, database: Database, isRestored: boolean): void {
  const { cluster, storageVersion } = database;
  if (!isRestored && isBelow(cluster.clusterVersion, 5)) {
    // etcd gives a new cluster this version until it has heard from every member.
    const advice =
      cluster.clusterVersion === "3.0.0"
        ? "start or remove the members that have never started"
        : "upgrade all members to etcd 3.5 first, or restore a snapshot";
    throw cannotConvert(o, `the cluster has version ${cluster.clusterVersion}; ${advice}`);
  }
  const known = parseVersion(serverVersion)!.minor;
  for (const version of [storageVersion, cluster.clusterVersion]) {
    if (version === undefined || isBelow(version, known + 1)) continue;
    throw cannotConvert(o, `it has version ${version}, and this Quoin knows ${serverVersion}`);
  }
}

/** The v2 rows are appended to the log. That needs a member that alone decides, and takes puts. */
function checkV2(o: FolderPaths, { v2, cluster, unapplied, hasAlarms }: EtcdFolder): void {
  if (v2 === undefined) return;
  if (cluster.members().length > 1 || unapplied.some(({ type }) => type !== EntryType.Normal)) {
    throw cannotConvert(
      o,
      "it has data of the v2 API, which converts only in a cluster of one; " +
        `${startEtcd}, and remove the other members or delete the v2 data, such as ` +
        `${someV2Data(v2, 3).join(", ")}. \`ls\` hides names that begin with _`,
    );
  }
  if (hasAlarms || unapplied.some(({ data }) => decodeLogged(data).alarm !== undefined)) {
    const advice = `${startEtcd}, disarm any alarm, and stop it cleanly`;
    throw cannotConvert(o, `an alarm could refuse its data of the v2 API; ${advice}`);
  }
}
