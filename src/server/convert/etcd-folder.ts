/** Reads a data folder that etcd wrote, without changing it (DESIGN.md#what-is-taken-from-where). */
import {
  Cluster,
  clusterFromRows,
  decodeV2Store,
  emptyCluster,
  isBelow,
  type MembershipRow,
  parseVersion,
  serverVersion,
} from "../../core/membership/index.ts";
import { type Entry, EntryType } from "../../core/raft/index.ts";
import { type ClusterId, hexId, type Index } from "../../core/types.ts";
import { emptyBytes, toLatin1 } from "../../lib/bytes.ts";
import type { Disk, Logger, Row } from "../../ports/index.ts";
import { metaOfBucket } from "../../storage/backend/index.ts";
import { SnapshotRevisions, Snapshotter } from "../../storage/snapshot/index.ts";
import { readLog, type WalContents, type WalSnapshot } from "../../storage/wal/index.ts";
import { applyToMembers } from "../boot/data-dir.ts";
import { firstTerm } from "../boot/restored.ts";
import { BootError } from "../errors.ts";
import { writesV2Data } from "../kv/v2-entries.ts";
import { snapDirOf, walDirOf } from "../paths.ts";
import { decodeLogged } from "../requests.ts";
import { replayV2 } from "./v2-replay.ts";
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
  readonly log: WalContents;
  readonly applied: Index;
  readonly unapplied: readonly Entry[];
  /** The members at `applied`. */
  readonly cluster: Cluster;
  readonly hasAlarms: boolean;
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
}

const startEtcd = "start etcd on it again";

export const cannotConvert = ({ dataDir }: Pick<FolderPaths, "dataDir">, why: string): BootError =>
  new BootError(
    "unsupported",
    `cannot convert etcd's data in ${dataDir}: ${why}. Nothing was changed`,
  );

/** Rejects with BootError if the folder cannot be converted, and with WalError or SnapshotError if it is damaged. */
export async function readEtcdFolder(o: FolderPaths, p: FolderPorts): Promise<EtcdFolder> {
  const snapDir = snapDirOf(o.dataDir);
  const { contents: log } = await readLog(p.disk, walDirOf(o), (valid) => newest(o, valid));
  const { snapshot: marker, entries, hardState, metadata } = log;
  const snapshotter = new Snapshotter(p.disk, p.logger, snapDir);
  let database = await readDatabase(p.disk, `${snapDir}/db`, metadata.clusterId);
  if (database.applied < marker.index) {
    const received = await snapshotter.databasePath(marker.index);
    if (received === undefined) throw isBehind(database, marker);
    database = await readDatabase(p.disk, received, metadata.clusterId);
  }
  // A file that etcd 3.5 has sent may name an earlier index than it has.
  const applied = Math.max(database.applied, marker.index) as Index;
  const last = entries.at(-1)?.index ?? marker.index;
  if (applied > last) {
    const problem = `its database has applied entry ${applied}, but the log ends at ${last}`;
    throw cannotConvert(o, `${problem}; check --wal-dir, or ${startEtcd} until it has caught up`);
  }
  const store = marker.index === 0 ? emptyBytes : await snapshotter.dataOf(marker);
  const stored = store && decodeV2Store(store);
  const { clusterId } = metadata;
  const base =
    marker.index === 0
      ? emptyCluster()
      : stored && new Cluster({ ...stored, clusterId, clusterVersion: undefined });
  const isOld = database.storageVersion === undefined;
  if (isOld && store === undefined) {
    throw new BootError("corrupt", `${snapDir} lacks the .snap file of entry ${marker.index}`);
  }
  const logged = base && membersAt(applied, base, log);
  if (logged && areStrangers(logged, database.cluster)) {
    throw cannotConvert(o, `the log in ${walDirOf(o)} is of another cluster; check --wal-dir`);
  }
  const cluster = isOld && logged ? logged : database.cluster;
  const isRestored = marker.term === firstTerm && hardState.term === firstTerm && last === applied;
  checkVersions(o, database, isRestored);
  if (cluster.isRemoved(metadata.nodeId)) {
    throw cannotConvert(o, `member ${hexId(metadata.nodeId)} was removed from its cluster`);
  }
  const { path, bytes, hasAlarms } = database;
  const usesV2 = stored?.hasData || entries.some(({ data }) => writesV2Data(data));
  const v2 = usesV2 ? store && base && replayV2(o, store, base, entries) : undefined;
  const unapplied = entries.filter(({ index }) => index > applied);
  const folder = {
    database: path,
    databaseBytes: bytes,
    log,
    applied,
    unapplied,
    cluster,
    hasAlarms,
  };
  if (v2 !== undefined) checkV2(o, folder);
  return { ...folder, isRestored, v2 };
}

function newest(o: FolderPaths, valid: readonly WalSnapshot[]): WalSnapshot {
  const marker = valid.at(-1);
  if (marker !== undefined) return marker;
  throw new BootError("corrupt", `the log in ${walDirOf(o)} has no snapshot to start from`);
}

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
  const membership: MembershipRow[] = [];
  for (const bucket of ["members", "members_removed", "cluster"] as const) {
    for (const [key, value] of await rowsOf(bucket)) membership.push({ bucket, key, value });
  }
  const state = clusterFromRows(clusterId, membership);
  if (!state.ok) throw new BootError("corrupt", `${path} is damaged: ${state.error}`);
  const meta = await rowsOf("meta");
  const version = meta.find(([key]) => toLatin1(key) === "storageVersion")?.[1];
  return {
    path,
    bytes: file.sizeBytes,
    applied: metaOfBucket(meta).appliedIndex,
    storageVersion: version && toLatin1(version),
    cluster: new Cluster(state.value),
    hasAlarms: (await rowsOf("alarm")).length > 0,
  };
}

function membersAt(index: Index, atMarker: Cluster, { entries }: WalContents): Cluster {
  const cluster = new Cluster(atMarker.state());
  for (const entry of entries) if (entry.index <= index) applyToMembers(cluster, entry);
  return cluster;
}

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
function checkV2(o: FolderPaths, folder: Omit<EtcdFolder, "isRestored" | "v2">): void {
  const { cluster, unapplied, hasAlarms } = folder;
  if (cluster.members().length > 1 || unapplied.some(({ type }) => type !== EntryType.Normal)) {
    throw cannotConvert(
      o,
      "it has data of the v2 API, which converts only in a cluster of one; " +
        `${startEtcd}, and remove the other members or delete the v2 data`,
    );
  }
  if (hasAlarms || unapplied.some(({ data }) => decodeLogged(data).alarm !== undefined)) {
    const advice = `${startEtcd}, disarm any alarm, and stop it cleanly`;
    throw cannotConvert(o, `an alarm could refuse its data of the v2 API; ${advice}`);
  }
}
