// Connects etcdutl's commands to the storage and boot code.

import { createHash, randomBytes } from "node:crypto";
import { parseInitialCluster } from "../../core/membership/index.ts";
import type { NewMember, UtilWork } from "../../ctl/index.ts";
import {
  createClock,
  createDisk,
  createLogger,
  createRandom,
  noFaults,
  openFaults,
} from "../../io/index.ts";
import {
  checkConversion,
  forceNew,
  initDataDir,
  inspectDataDir,
  Passwords,
} from "../../server/index.ts";
import { cloneRocksEngine, loadRocksEngine, openRocksEngine } from "../../storage/backend/index.ts";
import { snapshotHash } from "../../storage/snapshot/index.ts";
import { crc32c } from "../../storage/wal/index.ts";
import { refuseCopiedSnapshot } from "../disk/copied-snapshot.ts";
import { fileLocks } from "../disk/file-lock.ts";
import { listedPeerUrls } from "../network/peer-urls.ts";
import { readMemberTls, readServerConfig, tryMemberTls } from "../network/tls-trial.ts";
import { defragDataDir } from "./defrag.ts";
import { readingSnapshot, snapshotFileWork } from "./snapshot-work.ts";

const notTried =
  "The certificates were not tried. If the member has TLS, add -- and then etcd's flags or its --config-file.";

export function utilWork(env: NodeJS.ProcessEnv): UtilWork {
  const disk = createDisk();
  const logger = createLogger();
  const random = createRandom();
  const sha1 = (bytes: Uint8Array) => createHash("sha1").update(bytes).digest();
  const openEngineReadOnly = (dir: string) => openRocksEngine(dir, { readOnly: true });
  const readOnly = { disk, logger, faults: noFaults, clock: createClock(), openEngineReadOnly };
  return {
    inspect: (dataDir) => inspectDataDir(dataDir, readOnly),
    defrag: (dataDir) => defragDataDir(dataDir, readOnly),
    checkConversion: async ({ dataDir, walDir }, serverFlags) => {
      const given = serverFlags && readServerConfig(serverFlags, env);
      const tryCertificates = async () => {
        if (given === undefined) return { differences: [], notes: [notTried] };
        const { differences, notes } = await tryMemberTls(readMemberTls(given.config, logger));
        return { differences, notes: [...given.notes, ...notes] };
      };
      await refuseCopiedSnapshot(disk, dataDir);
      return await checkConversion(
        { dataDir, walDir: walDir ?? given?.config.walDir },
        { disk, logger, locks: fileLocks, tryCertificates },
      );
    },
    forceNew: async (options) =>
      forceNew(options, {
        ...readOnly,
        random,
        faults: await openFaults({ env, random, logger }),
        openEngine: openRocksEngine,
        loadEngine: loadRocksEngine(disk),
        cloneEngine: cloneRocksEngine,
        sha1,
        crc32c,
      }),
    ...snapshotFileWork(),
    hash: (path, revision, onProgress) =>
      readingSnapshot(path, onProgress, (from, progress) =>
        snapshotHash(from, path, { revision, progress }),
      ),
    init: async (member: NewMember, auth) => {
      const cluster = parseInitialCluster(member.initialCluster);
      if (!cluster.ok) throw new Error(cluster.error);
      const urls = (cluster.value.get(member.name) ?? []).map((url) => url.text);
      const given = (await listedPeerUrls(member)).toSorted();
      if (urls.join(",") !== given.join(",")) {
        throw new Error(
          `--initial-cluster has ${member.name}=${urls.join(",")} but --initial-advertise-peer-urls is ${given.join(",")}; make them equal`,
        );
      }
      const login = auth?.login && {
        name: auth.login.name,
        passwordHash: await new Passwords().hash(auth.login.password),
      };
      await initDataDir(
        {
          name: member.name,
          dataDir: member.dataDir,
          initialCluster: cluster.value,
          initialClusterToken: member.initialClusterToken,
          maxLearners: 1,
        },
        {
          disk,
          logger,
          faults: noFaults,
          clock: createClock(),
          sha1,
        },
        auth && { rootUsers: auth.rootUsers, login, requestId: randomBytes(8).readBigUInt64BE() },
      );
    },
  };
}
