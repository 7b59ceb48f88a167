// Connects `snapshot status` and `snapshot restore` of etcdutl and etcdctl to the storage code.

import { tmpdir } from "node:os";
import { basename } from "node:path";
import type { OnProgress, SnapshotFileWork } from "../../ctl/index.ts";
import { createDisk, createLogger, noFaults } from "../../io/index.ts";
import { isDiskFull } from "../../lib/caught.ts";
import type { Disk } from "../../ports/index.ts";
import { openRocksEngine } from "../../storage/backend/index.ts";
import {
  restoreSnapshot,
  type SnapshotProgress,
  snapshotStatus,
  withUnpacked,
} from "../../storage/snapshot/index.ts";
import { listedPeerUrls } from "../network/peer-urls.ts";

export function snapshotFileWork(): SnapshotFileWork {
  const disk = createDisk();
  const logger = createLogger({ format: "console" });
  return {
    status: (path, onProgress) =>
      readingSnapshot(path, onProgress, (from, progress) =>
        snapshotStatus(from, path, { progress }),
      ),
    restore: async ({ walDir, ...rest }, onProgress, signal) => {
      const { path } = rest;
      const { revision } = await restoreSnapshot({
        disk,
        logger,
        faults: noFaults,
        openEngine: openRocksEngine,
        // Members that etcd's own tool restores from the same file must get the same state.
        keepsAlarms: true,
        ...rest,
        peerUrls: await listedPeerUrls(rest),
        ...(walDir === undefined ? {} : { walDir }),
        signal,
        progress: (phase, done, total) => {
          onProgress(`${phase === "reading" ? "restoring" : phase} ${basename(path)}`, done, total);
        },
      });
      return revision;
    },
  };
}

/** Runs `work` on the snapshot at `path`. A packed file is first unpacked in TMPDIR. */
export async function readingSnapshot<T>(
  path: string,
  onProgress: OnProgress,
  work: (disk: Disk, progress: SnapshotProgress) => Promise<T>,
): Promise<T> {
  const progress: SnapshotProgress = (phase, done, total) =>
    onProgress(`${phase} ${basename(path)}`, done, total);
  const scratchDir = tmpdir();
  try {
    return await withUnpacked(createDisk(), path, { scratchDir, progress }, (disk) =>
      work(disk, progress),
    );
  } catch (error) {
    const { path: failed, message } = error as NodeJS.ErrnoException;
    const isOfCopy = isDiskFull(error) || (failed !== undefined && failed !== path);
    if (!isOfCopy) throw error;
    const advice = "Set TMPDIR to a writable folder with room for the unpacked snapshot";
    throw new Error(`cannot unpack ${path} in ${scratchDir}: ${message}. ${advice}`, {
      cause: error,
    });
  }
}
