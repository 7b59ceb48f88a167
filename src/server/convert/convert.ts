/** Turns a data folder of etcd into one of Quoin (DESIGN.md#steps). */
import { join } from "node:path";
import { type ConfState, type Entry, EntryType } from "../../core/raft/index.ts";
import { hexId, index } from "../../core/types.ts";
import { emptyBytes } from "../../lib/bytes.ts";
import { binarySize } from "../../lib/sizes.ts";
import type { Disk, Row } from "../../ports/index.ts";
import { encodeLogEntry, rpcpb } from "../../proto/index.ts";
import {
  importSnapshot,
  isEtcdSnapDir,
  isOutOfSpace,
  RestoredIndex,
  SnapshotRevisions,
  writeRestoredNote,
} from "../../storage/snapshot/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import { asBootError, refuseForeign } from "../boot/damage.ts";
import { walOptions } from "../boot/form-cluster.ts";
import { BootError } from "../errors.ts";
import { writesV2Data } from "../kv/v2-entries.ts";
import type { MemberOptions, MemberPorts } from "../options.ts";
import { snapDirOf } from "../paths.ts";
import { cannotConvert, type EtcdFolder, type FolderPaths, readEtcdFolder } from "./etcd-folder.ts";
import { beginSwitch, finishSwitch, placesOf, unfinishedSwitch } from "./switch.ts";

/** Takes flock's exclusive lock on a file or folder. Undefined if another process has a lock. */
export type LockFile = (path: string) => Disposable | undefined;

type Options = FolderPaths &
  Pick<MemberOptions, "clusterId"> & { readonly convertDataDir: boolean };
type Ports = MemberPorts & { readonly lockFile: LockFile };

const progressMs = 5000;
/** For the engine's and the log's files of a running member. */
const marginBytes = 32 * 2 ** 20;
const entriesOfSave = 1000;

/** Call it before `boot`. Does nothing unless the folder is etcd's. Rejects with BootError. */
export async function convertEtcdFolder(o: Options, p: Ports): Promise<void> {
  const { disk, logger } = p;
  const isDue = async (): Promise<boolean> =>
    (await unfinishedSwitch(o.dataDir, disk)) !== undefined ||
    (await isEtcdSnapDir(disk, snapDirOf(o.dataDir)));
  if (!(await isDue())) return;
  using folderLock = p.lockFile(o.dataDir);
  if (!folderLock) throw new BootError("config", `another process is converting ${o.dataDir}`);
  if (!(await isDue())) return;
  const switchedLog = await unfinishedSwitch(o.dataDir, disk);
  const paths = { dataDir: o.dataDir, walDir: switchedLog ?? o.walDir };
  using locks = new DisposableStack();
  if (switchedLog === undefined) {
    if (!locks.use(p.lockFile(join(snapDirOf(o.dataDir), "db")))) {
      throw new BootError("config", `etcd is running on ${o.dataDir}; stop it first`);
    }
    await prepare(o, p).catch((error: unknown) => Promise.reject(asBootError(error, o.dataDir)));
  }
  await finishSwitch(paths, p);
  const { aside, logAside } = placesOf(paths);
  logger.info("converted etcd's data; remove its old files once the cluster is healthy", {
    "old-files": logAside.startsWith(aside) ? [aside] : [aside, logAside],
  });
}

/** Builds the new files and begins the switch, or leaves the folder as it was. */
async function prepare(o: Options, p: Ports): Promise<void> {
  const { disk } = p;
  const { building, log, logBuilding } = placesOf(o);
  if (!(await Wal.exists(disk, log))) {
    const advice =
      "give etcd's --wal-dir; to start from a snapshot file, use `etcdutl snapshot restore`";
    throw new BootError("half", `${o.dataDir} holds etcd's data but no log in ${log}; ${advice}`);
  }
  await refuseForeign(o, p, log);
  const folder = await readEtcdFolder(o, p).catch((error: unknown) => {
    throw o.convertDataDir ? error : needsFlag(o);
  });
  if (!folder.isRestored && !o.convertDataDir) throw needsFlag(o);
  const discard = async (): Promise<void> => {
    for (const dir of [logBuilding, building]) await disk.removeAll(dir);
  };
  await discard();
  await checkRoom(o, disk, folder);
  try {
    await build(o, p, folder);
  } catch (error) {
    const isFull = await isOutOfSpace(error, disk, building);
    await discard();
    throw isFull ? noSpace(o, "the disk has filled up") : error;
  }
  await beginSwitch(o, disk);
}

const needsFlag = ({ dataDir }: FolderPaths): BootError =>
  new BootError(
    "foreign",
    `etcd has written ${dataDir}; nothing was changed. To convert it, start with --quoin-convert-data-dir ` +
      "or ETCD_QUOIN_CONVERT_DATA_DIR=true. etcd cannot open it afterwards. " +
      `\`etcdutl check-conversion --data-dir ${dataDir}\` tells whether it would convert`,
  );

const noSpace = ({ dataDir }: FolderPaths, why: string): BootError =>
  new BootError(
    "config",
    `no space to convert etcd's data in ${dataDir}: ${why}. Nothing was changed. Free space or enlarge the volume`,
  );

/** Throws if an earlier conversion is in the way, or space is short. Returns the bytes that the data folder needs. */
export async function checkRoom(o: FolderPaths, disk: Disk, folder: EtcdFolder): Promise<number> {
  const { aside, logAside, log } = placesOf(o);
  for (const path of [aside, logAside]) {
    if (!(await disk.exists(path))) continue;
    throw cannotConvert(o, `${path} is left from an earlier conversion; move it away or remove it`);
  }
  const logBytes = folder.log.entries.reduce(
    (sum, { data }) => sum + data.length + 64,
    marginBytes,
  );
  const free = await disk.freeBytes(o.dataDir);
  // The file's size is enough, but it may be mostly free pages.
  const fits = free >= folder.databaseBytes + logBytes;
  const bytes = logBytes + (fits ? folder.databaseBytes : await usedBytes(disk, folder.database));
  for (const [dir, needed] of [
    [o.dataDir, bytes],
    [log, logBytes],
  ] as const) {
    const left = await disk.freeBytes(dir);
    if (left >= needed) continue;
    throw noSpace(o, `${dir} needs ${binarySize(needed)} and has ${binarySize(left)} free`);
  }
  return bytes;
}

async function usedBytes(disk: Disk, path: string): Promise<number> {
  await using file = await SnapshotRevisions.open(disk, path, path);
  for await (const _ of file.rows("key"));
  return file.bytesRead;
}

async function build(o: FolderPaths, p: Ports, folder: EtcdFolder): Promise<void> {
  const { disk, logger, faults } = p;
  const { building, log, logBuilding } = placesOf(o);
  logger.info("converting etcd's data", {
    "data-dir": o.dataDir,
    "local-member-id": hexId(folder.log.metadata.nodeId),
    "database-bytes": folder.databaseBytes,
    "applied-index": folder.applied,
    "log-entries": folder.log.entries.length,
  });
  const snapDir = join(building, "snap");
  await disk.mkdir(snapDir);
  await faults.hit("convertStep");
  await buildEngine(join(snapDir, "db"), p, folder);
  await disk.syncDir(snapDir);
  await faults.hit("convertStep");
  await buildLog(logBuilding, p, folder);
  if (folder.isRestored) await writeRestoredNote(disk, building, log);
  await faults.hit("convertStep");
}

async function buildEngine(dir: string, p: Ports, folder: EtcdFolder): Promise<void> {
  const { disk, clock, logger, stopping } = p;
  const { applied: appliedIndex, cluster, log } = folder;
  const { term: appliedTerm } = log.entries.find((it) => it.index === appliedIndex) ?? log.snapshot;
  const rowsOf = (name: string): Row[] =>
    cluster
      .rows()
      .flatMap(({ bucket, key, value }): Row[] => (bucket === name && value ? [[key, value]] : []));
  const ids = (isLearner: boolean) =>
    cluster.members().flatMap((member) => (member.isLearner === isLearner ? [member.id] : []));
  const joint = { votersOutgoing: [], learnersNext: [], autoLeave: false };
  const confState: ConfState = { voters: ids(false), learners: ids(true), ...joint };
  const history = new RestoredIndex();
  let reportMs = clock.nowMs() + progressMs;
  const meta = await importSnapshot(
    disk,
    folder.database,
    { ...p, dir },
    {
      members: rowsOf("members"),
      removedMembers: rowsOf("members_removed"),
      meta: (stored) => ({ ...stored, appliedIndex, appliedTerm, confState }),
      history,
      onProgress: (doneBytes, totalBytes) => {
        stopping?.throwIfAborted();
        if (clock.nowMs() < reportMs) return;
        reportMs = clock.nowMs() + progressMs;
        logger.info("converting etcd's data", {
          "done-bytes": doneBytes,
          "database-bytes": totalBytes,
        });
      },
    },
  );
  await history.save(disk, dir, meta, stopping);
}

async function buildLog(dir: string, p: Ports, folder: EtcdFolder): Promise<void> {
  const { metadata, snapshot, hardState } = folder.log;
  const entries = folder.v2 ? withV2Rows(folder) : folder.log.entries;
  const wal = await Wal.create(walOptions(p), dir, metadata);
  try {
    if (snapshot.index > 0) await wal.saveSnapshot(snapshot, true);
    for (let at = 0; at < entries.length; at += entriesOfSave) {
      await wal.save(undefined, entries.slice(at, at + entriesOfSave));
    }
    await wal.save({ ...hardState, commit: index(Math.max(hardState.commit, snapshot.index)) }, []);
  } finally {
    await wal.close();
  }
}

/** See DESIGN.md#v2-data. */
function withV2Rows({ log, v2 }: EtcdFolder): Entry[] {
  const entries = log.entries.map((it) =>
    writesV2Data(it.data) ? { ...it, data: emptyBytes } : it,
  );
  // Only an older revision of the users is refused.
  const header = { id: 0n, username: "root", authRevision: Number.MAX_SAFE_INTEGER };
  for (const txn of v2?.txns() ?? []) {
    const last = entries.at(-1) ?? log.snapshot;
    const data = encodeLogEntry(rpcpb.newInternalRaftRequest({ header, txn }));
    entries.push({ type: EntryType.Normal, term: last.term, index: index(last.index + 1), data });
  }
  return entries;
}
